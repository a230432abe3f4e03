/**
 * The text of `doctor`: failures first, each fault once, and the healthy miners and paths of a check in one line.
 *
 * With many miners and disks, one fault shows up in dozens of findings. For example, a dead disk fails the storage
 * check, raises an alarm, and fails the coverage and the verdict of each miner on it. So `groupKey` sorts the findings
 * into groups, `entryOf` turns each group into one entry with one fix, and `limitPerCheck` shortens what is still too
 * long.
 */
import { minerAddress } from '../../codec/chain/address.ts';
import type { CheckResult } from '../../node/entry/reports.ts';
import { minersText } from '../../text/lists.ts';
import { safeText } from '../../text/safe-text.ts';
import { DETAIL_HINT, firstLines, type Scope } from './fleet.ts';
import { shownVerdicts, verdictText } from './verdict.ts';

interface Entry extends Pick<CheckResult, 'status' | 'check' | 'fix'> {
	readonly lines: readonly string[];
}

const STATUS_WIDTH = 6;
const CHECK_WIDTH = 12;
const INDENT = ' '.repeat(STATUS_WIDTH + CHECK_WIDTH);
const WORST_FIRST: readonly CheckResult['status'][] = ['fail', 'warn', 'skip', 'ok'];
/** The messages of one entry, and the entries of one check about single miners. */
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
	const groups = Map.groupBy(shown, (finding, index) => {
		const isShownInFull = scope.all || (finding.miner !== undefined && miners !== undefined);
		// The index is a unique key, so it keeps a finding on its own.
		return isShownInFull ? index : groupKey(finding);
	});
	const entries = [...groups]
		.map(([key, group]) => ({ ...entryOf(group, SUMMARIES[key]), onlyMiner: onlyMinerOf(key, group) }))
		.sort((a, b) => WORST_FIRST.indexOf(a.status) - WORST_FIRST.indexOf(b.status));
	const count = (wanted: string): number => entries.filter(({ status }) => status === wanted).length;
	const omittedFailures = results.filter((finding) => finding.status === 'fail' && !shown.includes(finding));
	const omittedMiners = new Set(omittedFailures.flatMap(({ miner }) => miner || []));
	return [
		...limitPerCheck(entries).map(entryText),
		`\nFailures: ${count('fail')}. Warnings: ${count('warn')}.`,
		...(omittedMiners.size > 0 ? [`Checks also fail for ${minersText([...omittedMiners])}.`] : []),
		...(groups.values().some((group) => minersIn(group).length > 1) ? [DETAIL_HINT] : []),
	].join('\n');
}

/** Findings with the same key are printed as one entry. */
function groupKey({ status, check, message, fix, incident, miner, path, member, verdict }: CheckResult): string {
	if (incident !== undefined) return incident;
	// One broken tunnel cuts the links to many members, and their messages differ only in the member's name.
	if (member !== undefined) return message.replaceAll(member, '');
	if (verdict !== undefined) return `${status} ${check} ${verdict.cause}`;
	// A miner or a path that needs no fix. This is the form of the keys in `SUMMARIES`.
	if (fix === null && (miner ?? path)) return `${status} ${check}`;
	return `${status} ${check} ${fix}`;
}

/** The miner of a problem that concerns no other, unless it is shown in full anyway. */
function onlyMinerOf(key: string | number, group: readonly CheckResult[]): string | undefined {
	const [miner, ...others] = minersIn(group);
	const isShownInFull = typeof key === 'number';
	if (isShownInFull || others.length > 0) return undefined;
	return group.some(({ fix }) => fix) ? miner : undefined;
}

function minersIn(group: readonly CheckResult[]): string[] {
	return [...new Set(group.flatMap(({ miner }) => miner ?? []))];
}

/**
 * Many miners can each have a fault of their own, such as a sender without funds. For each check, this keeps the first
 * `SHOWN` of those entries, and replaces the rest with one that names their miners.
 */
function limitPerCheck(entries: readonly (Entry & { readonly onlyMiner: string | undefined })[]): Entry[] {
	const ofOneMiner = entries.filter(({ onlyMiner }) => onlyMiner);
	const byCheck = Map.groupBy(ofOneMiner, ({ status, check }) => `${status} ${check}`);
	return entries.flatMap((entry) => {
		const { status, check } = entry;
		const excess = byCheck.get(`${status} ${check}`)?.slice(SHOWN) ?? [];
		if (excess.length < 2 || !excess.includes(entry)) return entry;
		// The summary takes the place of the first entry that it replaces.
		if (entry !== excess[0]) return [];
		const miners = minersText([...new Set(excess.flatMap(({ onlyMiner }) => onlyMiner ?? []))]);
		return { status, check, lines: [`${excess.length} more for ${miners}`], fix: 'Add --all or --miner to see them.' };
	});
}

function entryOf(group: readonly CheckResult[], summary: ((count: number) => string) | undefined): Entry {
	// One finding gives the entry its check, first line and fix. Prefer the alarm, which is the cause of the others.
	const lead = group.find(({ check }) => check === 'alarms') ?? (group[0] as CheckResult);
	const minerVerdicts = group.flatMap(({ verdict }) => verdict ?? []);
	const verdicts = shownVerdicts(minerVerdicts, {});
	const fix = (lead.verdict && verdicts[0]?.advice) || lead.fix;
	const worstStatus = WORST_FIRST.find((one) => group.some(({ status }) => status === one)) ?? 'ok';
	const entry = { status: worstStatus, check: lead.check, fix };
	if (summary !== undefined && group.length > 1) return { ...entry, lines: [summary(group.length)] };
	// Findings about a single miner come last, so they are the first to be cut.
	const ordered = [lead, ...group.toSorted((a, b) => Number('miner' in a) - Number('miner' in b))];
	const messages = [...new Set(ordered.flatMap(({ message, verdict }) => (verdict ? [] : message)))];
	return { ...entry, lines: [...firstLines(messages, SHOWN + 1), ...verdicts.map(verdictText)] };
}

function entryText({ status, check, lines, fix }: Entry): string {
	const label = status === 'fail' || status === 'warn' ? status.toUpperCase() : status;
	const text = [...lines, ...(fix === null ? [] : [`Fix: ${fix}`])].flatMap((line) => line.split('\n')).map(safeText);
	return label.padEnd(STATUS_WIDTH) + check.padEnd(CHECK_WIDTH) + text.join(`\n${INDENT}`);
}
