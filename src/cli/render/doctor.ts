/** The text of `doctor`: failures first, each fault once, and the healthy miners and paths of a check in one line. */
import { minersText } from '../../domain/miner-list.ts';
import { safeText } from '../../domain/safe-text.ts';
import { countOf } from '../../domain/text.ts';
import type { CheckResult } from '../../node/operations/doctor/finding.ts';

export interface DoctorView {
	/** Shows these miners in full, and omits the findings about other miners. */
	readonly miners?: readonly string[];
	/** One statement for each finding. */
	readonly all?: boolean;
}

interface Statement extends Pick<CheckResult, 'status' | 'check' | 'fix'> {
	readonly lines: readonly string[];
}

const STATUS_WIDTH = 6;
const CHECK_WIDTH = 12;
const INDENT = ' '.repeat(STATUS_WIDTH + CHECK_WIDTH);
const ORDER: readonly CheckResult['status'][] = ['fail', 'warn', 'skip', 'ok'];
/** The messages of one statement, and the statements of one check about single miners. */
const SHOWN = 4;

/** What several healthy miners or paths have in common, by status and check. */
const SUMMARIES: Readonly<Record<string, (count: number) => string>> = {
	'ok miner': (count) => `${count} miners have no fee debt`,
	'ok sender': (count) => `the senders of ${count} miners can send`,
	'skip sender': (count) => `this node has no key for ${count} miners, so others must send for them`,
	'ok storage': (count) => `${count} paths are readable`,
	'ok coverage': (count) => `all live sectors of ${count} miners are stored`,
	'skip coverage': (count) => `start this node to compare the sectors of ${count} miners with the chain`,
	'ok verdict': (count) => `${count} miners are safe`,
	'ready verdict': (count) => `the mesh is ready to prove on request for ${count} miners`,
	'skip verdict': (count) => `${count} miners have no sectors`,
};

export function renderDoctor(results: readonly CheckResult[], { miners = [], all = false }: DoctorView = {}): string {
	const shown = results.filter(({ miner }) => miner === undefined || miners.length === 0 || miners.includes(miner));
	const groups = Map.groupBy(shown, (result, index) => {
		const { status, check, fix, incident, miner, verdict } = result;
		if (all || (miner !== undefined && miners.length > 0)) return index;
		if (fix !== null || incident !== undefined) return incident ?? `${status} ${check} ${fix} ${verdict?.reason}`;
		return `${status === 'ok' && verdict?.requestsOnly ? 'ready' : status} ${check}${(miner ?? result.path) ? '' : ' other'}`;
	});
	const statements = [...groups]
		.map(([key, group]) => ({ ...statementOf(group, SUMMARIES[key]), onlyMiner: onlyMinerOf(key, group) }))
		.sort((a, b) => ORDER.indexOf(a.status) - ORDER.indexOf(b.status));
	const count = (wanted: string): number => statements.filter(({ status }) => status === wanted).length;
	const omitted = new Set(results.flatMap((one) => (one.status === 'fail' && !shown.includes(one) && one.miner) || []));
	return [
		...capped(statements).map(statementText),
		`\nFailures: ${count('fail')}. Warnings: ${count('warn')}.`,
		...(omitted.size > 0 ? [`Checks also fail for ${minersText([...omitted])}.`] : []),
		...(groups.values().some((group) => group.length > SHOWN) ? ['For every finding, add --all or --miner.'] : []),
	].join('\n');
}

/** The miner of a problem that concerns no other, unless it is shown in full anyway. */
function onlyMinerOf(key: string | number, group: readonly CheckResult[]): string | undefined {
	const [miner, ...others] = minersIn(group);
	return typeof key === 'string' && others.length === 0 && group.some(({ fix }) => fix) ? miner : undefined;
}

function minersIn(group: readonly CheckResult[]): string[] {
	return [...new Set(group.flatMap(({ miner }) => miner ?? []))];
}

/** Many miners can each have a fault of their own, such as an empty sender. */
function capped(statements: readonly (Statement & { readonly onlyMiner: string | undefined })[]): Statement[] {
	const singles = Map.groupBy(
		statements.filter(({ onlyMiner }) => onlyMiner),
		({ status, check }) => `${status} ${check}`,
	);
	return statements.flatMap((statement) => {
		const { status, check } = statement;
		const rest = singles.get(`${status} ${check}`)?.slice(SHOWN) ?? [];
		if (rest.length < 2 || !rest.includes(statement)) return statement;
		if (statement !== rest[0]) return [];
		const miners = minersText([...new Set(rest.flatMap(({ onlyMiner }) => onlyMiner ?? []))]);
		return { status, check, lines: [`${rest.length} more for ${miners}`], fix: 'Add --all or --miner to see them.' };
	});
}

function statementOf(group: readonly CheckResult[], summary: ((count: number) => string) | undefined): Statement {
	// An alarm or an absent member is the cause of the other findings of its incident.
	const lead =
		group.find(({ check }) => check === 'alarms') ?? group.find(({ check }) => check === 'peers') ?? group[0];
	const { check, fix } = lead as CheckResult;
	const status = ORDER.find((wanted) => group.some((one) => one.status === wanted)) ?? 'ok';
	if (summary !== undefined && group.length > 1) return { status, check, fix, lines: [summary(group.length)] };
	const verdicts = group.filter(({ verdict }) => verdict !== undefined);
	const others = group.filter((one) => one !== lead && !verdicts.includes(one));
	const ordered = [
		...(lead?.verdict ? [] : [lead as CheckResult]),
		...others.sort((a, b) => Number('miner' in a) - Number('miner' in b)),
	];
	const messages = [...new Set(ordered.map(({ message }) => message))];
	const more = messages.length - SHOWN;
	const lines = more > 1 ? [...messages.slice(0, SHOWN), `and ${countOf(more, 'more finding')}`] : messages;
	return { status, check, fix, lines: [...lines, ...verdictLines(verdicts, lines.length === 0)] };
}

function verdictLines(results: readonly CheckResult[], needsReason: boolean): string[] {
	const verdict = results[0]?.verdict;
	if (verdict === undefined || results.length === 1) return results.map(({ message }) => message);
	const state = verdict.state === 'at-risk' ? 'AT RISK' : verdict.state;
	return [`${minersText(minersIn(results))}: ${state}.${needsReason ? ` ${verdict.reason}` : ''}`];
}

function statementText({ status, check, lines, fix }: Statement): string {
	const label = status === 'fail' || status === 'warn' ? status.toUpperCase() : status;
	const text = [...lines, ...(fix === null ? [] : [`Fix: ${fix}`])].flatMap((line) => line.split('\n')).map(safeText);
	return label.padEnd(STATUS_WIDTH) + check.padEnd(CHECK_WIDTH) + text.join(`\n${INDENT}`);
}
