/** The miners' modes, as `mode` and `status` print them. */
import { type ModeRow, modeText } from '../../node/entry/reports.ts';
import { safeText } from '../../text/safe-text.ts';
import { firstLines, groupRows, namesOf } from './fleet.ts';

/** The lines of a summary, apart from the one that counts the modes. */
const SUMMARY_LINES = 3;

/** One line for each group of miners in the same state, such as "f01000, f01001: active. The mesh sends every proof." */
export function modeLines(rows: readonly ModeRow[]): string[] {
	return groupRows(rows, describe).map((all) => `${all.map(({ miner }) => miner).join(', ')}: ${describe(all[0])}`);
}

/** For many miners. If their states differ, it counts the modes, and describes only the states that have a note. */
export function modeSummary(rows: readonly ModeRow[]): string[] {
	const groups = groupRows(rows, describe);
	const lineOf = (all: readonly [ModeRow, ...ModeRow[]]): string => `${namesOf(all)}: ${describe(all[0])}`;
	if (groups.length <= 1) return groups.map(lineOf);
	const counts = groupRows(rows, (row) => modeText(row).name).map((all) => `${all.length} ${modeText(all[0]).name}`);
	const urgency = ([row]: readonly [ModeRow, ...ModeRow[]]): number => Number(modeText(row).needsAction === true);
	const unusual = groups.filter(([row]) => modeText(row).note !== undefined).sort((a, b) => urgency(b) - urgency(a));
	return [counts.join(', '), ...firstLines(unusual.map(lineOf), SUMMARY_LINES)];
}

function describe(row: ModeRow): string {
	const { name, note, text } = modeText(row);
	return safeText(`${name}${note === undefined ? '' : `, ${note}`}. ${text}`);
}
