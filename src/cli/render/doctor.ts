/**
 * The text of `doctor`: failures first, each fault once, and the healthy miners and paths of a check in one line.
 *
 * With many miners and disks, one fault shows up in dozens of findings. So findings are grouped, and each group is
 * printed as one statement with one fix.
 */
import { minerAddress } from '../../codec/chain/address.ts';
import type { CheckResult } from '../../node/entry/reports.ts';
import { minersText } from '../../text/lists.ts';
import { safeText } from '../../text/safe-text.ts';
import { DETAIL_HINT, firstLines, type Scope } from './fleet.ts';
import { shownVerdicts, verdictText } from './verdict.ts';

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
};

/** With `--miner`, it shows those miners in full, and omits the findings about other miners. */
export function renderDoctor(results: readonly CheckResult[], scope: Scope = {}): string {
	const miners = scope.miner?.map(minerAddress);
	const shown = results.filter(({ miner }) => miner === undefined || !miners?.length || miners.includes(miner));
	// Findings with the same key form a statement. The index is a unique key, so it keeps a finding on its own.
	const groups = Map.groupBy(
		shown,
		({ status, check, message, fix, incident, miner, path, member, verdict }, index) => {
			if (scope.all || (miner !== undefined && miners !== undefined)) return index;
			if (incident !== undefined) return incident;
			// One tunnel breaks many links, and their messages differ only in the member.
			if (member !== undefined) return message.replaceAll(member, '');
			if (verdict !== undefined) return `${status} ${check} ${verdict.cause}`;
			return fix === null && (miner ?? path) ? `${status} ${check}` : `${status} ${check} ${fix}`;
		},
	);
	const statements = [...groups]
		.map(([key, group]) => ({ ...statementOf(group, SUMMARIES[key]), onlyMiner: onlyMinerOf(key, group) }))
		.sort((a, b) => ORDER.indexOf(a.status) - ORDER.indexOf(b.status));
	const count = (wanted: string): number => statements.filter(({ status }) => status === wanted).length;
	const omitted = new Set(results.flatMap((one) => (one.status === 'fail' && !shown.includes(one) && one.miner) || []));
	return [
		...capped(statements).map(statementText),
		`\nFailures: ${count('fail')}. Warnings: ${count('warn')}.`,
		...(omitted.size > 0 ? [`Checks also fail for ${minersText([...omitted])}.`] : []),
		...(groups.values().some((group) => minersIn(group).length > 1) ? [DETAIL_HINT] : []),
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

/**
 * Many miners can each have a fault of their own, such as a sender without funds. For each check, this keeps the first
 * `SHOWN` of those statements, and replaces the rest with one that names their miners.
 */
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
	// One finding gives the statement its check, first line and fix. Prefer the alarm, which is the cause of the others.
	const lead = group.find(({ check }) => check === 'alarms') ?? (group[0] as CheckResult);
	const verdicts = shownVerdicts(
		group.flatMap(({ verdict }) => verdict ?? []),
		{},
	);
	const fix = (lead.verdict && verdicts[0]?.advice) || lead.fix;
	const statement = {
		status: ORDER.find((one) => group.some(({ status }) => status === one)) ?? 'ok',
		check: lead.check,
		fix,
	};
	if (summary !== undefined && group.length > 1) return { ...statement, lines: [summary(group.length)] };
	const ordered = [lead, ...group.toSorted((a, b) => Number('miner' in a) - Number('miner' in b))];
	const messages = [...new Set(ordered.flatMap(({ message, verdict }) => (verdict ? [] : message)))];
	return { ...statement, lines: [...firstLines(messages, SHOWN + 1), ...verdicts.map(verdictText)] };
}

function statementText({ status, check, lines, fix }: Statement): string {
	const label = status === 'fail' || status === 'warn' ? status.toUpperCase() : status;
	const text = [...lines, ...(fix === null ? [] : [`Fix: ${fix}`])].flatMap((line) => line.split('\n')).map(safeText);
	return label.padEnd(STATUS_WIDTH) + check.padEnd(CHECK_WIDTH) + text.join(`\n${INDENT}`);
}
