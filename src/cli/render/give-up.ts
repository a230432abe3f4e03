/** The texts of `sectors give-up`. */

import { limits } from '../../domain/limits.ts';
import { coarseDuration, countOf, powerText } from '../../domain/text.ts';
import type { GiveUpList, GiveUpResult, HeldRow, SectorSet } from '../../node/operations/give-up/api.ts';

type Time = Pick<GiveUpList, 'epoch' | 'epochMs'>;

export function renderGiveUpList(list: GiveUpList): string {
	const givenUp = list.givenUp.map(
		(row) => `Given up: ${setText(row)}, on ${row.by}, for deadlines that close by ${timeText(row.lastClose, list)}.`,
	);
	return [
		...(list.held.length > 0 ? list.held.map((row) => heldText(row, list)) : ['No proof is held.']),
		...(givenUp.length > 0 ? givenUp : ['No sector is given up.']),
	].join('\n');
}

export function renderGiveUp(result: GiveUpResult): string {
	const { dryRun, held, unreached } = result;
	return [
		...(result.undo ? undoLines(result) : giveUpLines(result)),
		...(dryRun ? ['Nothing was changed.'] : held.map((row) => heldText(row, result))),
		...(dryRun || unreached.length === 0 ? [] : [`Submitters that are down learn it later: ${unreached.join(', ')}.`]),
	].join('\n');
}

function giveUpLines(result: GiveUpResult): readonly string[] {
	const { dryRun, readable, miner, sectors } = result;
	// The list of a whole disk would not fit on a line.
	const selection = sectors.split(',').length <= limits.sectorsNamed ? ` ${sectors}` : '';
	return [
		`${dryRun ? 'Would give up' : 'Gave up'} ${setText(result)}.`,
		`Proofs that skip them are sent without a wait, for deadlines that close by ${timeText(result.lastClose, result)}.`,
		'A skipped sector loses its power and pays a fault fee each proving period, until it recovers or is terminated.',
		'If the storage returns, its sectors are proven again, and recovery restores those that became faulty.',
		...(readable > 0
			? [`${readable} of them had a usable copy at the last scan. A readable sector is not skipped.`]
			: []),
		...(dryRun ? [] : [`To undo: poster-node sectors give-up --miner ${miner} --undo${selection}`]),
	];
}

function undoLines(result: GiveUpResult): readonly string[] {
	return [
		`The mesh ${result.dryRun ? 'would wait' : 'waits'} again for ${setText(result)}.`,
		'A proof that is already sent cannot be recalled. Recovery restores its skipped sectors once they are readable.',
	];
}

function heldText(row: HeldRow, time: Time): string {
	const next = row.returning
		? 'Some of them are readable again, so it waits for a better proof.'
		: `To send it now: poster-node sectors give-up --miner ${row.miner} --deadline ${row.deadline}`;
	return `Held until ${timeText(row.sendEpoch, time)}: deadline ${row.deadline} without ${setText(row)}.\n  ${next}`;
}

function setText({ miner, sectors, count, powerBytes }: SectorSet): string {
	const ranges = sectors.split(',');
	const shown = `${ranges.slice(0, limits.sectorsNamed).join(',')}${ranges.length > limits.sectorsNamed ? ',…' : ''}`;
	const power = powerBytes === null ? '' : `, ${powerText(powerBytes)} of raw power`;
	return `${countOf(count, 'sector')} of ${miner} (${shown})${power}`;
}

function timeText(target: number, { epoch, epochMs }: Time): string {
	return `epoch ${target} (in ${coarseDuration(Math.max(0, target - epoch) * epochMs)})`;
}
