/** Describes sectors that are at risk or faulty: which, where, why, how much power and how much time is left. */

import type { Alarm, Diagnosis } from '../../../../domain/alarms.ts';
import { limits } from '../../../../domain/limits.ts';
import { coarseDuration, countOf, powerText } from '../../../../text/format.ts';
import { permissionAdvice } from '../../../proving/storage/path-alarms.ts';
import type { DeadlineSummary, MinerState, MinerSummary, SectorProblem } from './api.ts';
import { type Copies, type Copy, copyAt, isProxied, type Place } from './copies.ts';
import type { Risk } from './coverage.ts';
import type { Faults } from './fault-watch.ts';
import { PAUSE_SHARE } from './read-pause.ts';
import { placeText, rangesText } from './text.ts';
import type { UnindexedRisk } from './unindexed.ts';

const MINUTE_MS = 60_000;

export type ReportedAlarm = Alarm & { readonly facts: Diagnosis };

type Fix = Omit<Diagnosis, 'reason'>;

export interface MinerSectors {
	readonly summary: MinerSummary;
	readonly copies: Copies;
	readonly lotusPaths: readonly string[];
	readonly mode: string;
	readonly epochMs: number;
}

const UNSEEN_FAULT: Fix = {
	advice:
		"No storage node has the files. If they still exist, add their directory to a storage node's paths. Otherwise terminate the sectors in your miner software, or wait until the chain does.",
};

export function riskSubject({ summary: { miner } }: MinerSectors, place: Place | null): string {
	return place === null ? miner : `${miner} ${placeText(place)}`;
}

/** `isCertain` is false if a restart or a move of files would look the same. */
export function riskAlarm(
	situation: MinerSectors,
	{ place, count, first, deadlines }: Risk,
): Alarm<'sectors-at-risk'> & { isCertain: boolean } {
	const { summary, copies } = situation;
	const { miner, provingPeriod, sectorSize } = summary;
	const { deadline, epochsLeft } = soonest(
		summary,
		({ index }) => deadlines.has(index),
		({ close, provenPartitions, duePartitions }) => close + (provenPartitions < duePartitions ? 0 : provingPeriod),
	);
	const { cause, ...where } = explain(situation, Math.min(...first));
	const sectors = rangesText(first, count);
	const isDown = place !== null && place.path === null;
	const paths = summary.paths.filter(({ node }) => node === place?.node).flatMap(({ path }) => path ?? []);
	const isListed = copies
		.listed(Math.min(...first))
		.some(({ node, path }) => node === place?.node && path === place.path);
	return {
		code: 'sectors-at-risk',
		subject: riskSubject(situation, place),
		isCertain: isListed && !isDown && !copies.lastFailure(Math.min(...first))?.arriving,
		facts: {
			reason: `${countOf(count, 'sector')} of ${miner} (${sectors}) cannot be proven. Sector ${Math.min(...first)}: ${cause}${/[.?!]$/.test(cause) ? '' : '.'} ${powerText(count * sectorSize)} of power is at risk, first in deadline ${deadline}.`,
			...(droppedPathFix(situation, Math.min(...first)) ?? fixFor(situation, first, count)),
			miner,
			sectors,
			count,
			...where,
			...(isDown && { code: 'stream-not-connected' }),
			...(isDown && paths.length > 0 && { path: paths.slice(0, limits.sectorsNamed).join(',') }),
			powerBytes: count * sectorSize,
			deadline,
			epochsLeft,
		},
	};
}

/** One alarm for the risks beyond the limit, oldest first. It counts them all, and describes the newest. */
export function overflowAlarm(situation: MinerSectors, risks: readonly Risk[]): Alarm<'sectors-at-risk'> {
	const { code, facts } = riskAlarm(situation, {
		...(risks.at(-1) as Risk),
		count: risks.reduce((sum, { count }) => sum + count, 0),
		deadlines: new Set(risks.flatMap(({ deadlines }) => [...deadlines])),
	});
	return { code, subject: `${facts.miner} (other places)`, facts: { ...facts, omitted: risks.length } };
}

/** The mesh can read these sectors. The other system checks them in its own index first, and skips them. */
export function unindexedAlarm(situation: MinerSectors, risk: UnindexedRisk): Alarm<'sectors-at-risk'> {
	const { code, subject, facts } = riskAlarm(situation, risk);
	const { step: _step, code: _error, ...figures } = facts;
	const { node = '', path } = risk.place ?? {};
	const store = `${path ?? 'a storage path'} on ${node}`;
	const sectors = `${countOf(risk.count, 'sector')} of ${facts.miner} (${facts.sectors})`;
	const unlisted = {
		reason: `Your miner software no longer lists ${store}, so it will skip ${sectors} that are still there.`,
		advice: `If your miner software reads the path through another machine now, run \`poster-node reload\` on ${node}. Otherwise give it the path again.`,
		step: 'attach',
		target: path ?? 'PATH',
	} as const;
	const reason = `Your miner software will skip ${sectors}, because its index does not lead it to the files in ${store}.`;
	const diagnosis = risk.redeclaring === undefined ? unlisted : { reason, advice: risk.redeclaring };
	return {
		code,
		subject: `${subject} (unlisted)`,
		facts: { ...figures, node, path: path ?? 'unknown', ...diagnosis, graceEpochs: limits.restartEpochs },
	};
}

/** A critical alarm describes the latest loss. The counts are those of all faults. */
export function faultAlarm(situation: MinerSectors, state: MinerState, faults: Faults): ReportedAlarm {
	const { summary, copies, epochMs } = situation;
	const isNew = faults.latest.size > 0;
	const named = isNew ? faults.latest : faults.faulty;
	const hasNamed = (index: number): boolean =>
		state.deadlines[index]?.partitions.some((one) => one.faulty.intersect(named).size > 0) === true;
	const { miner, epoch, faulty, recovering, provingPeriod, sectorSize } = summary;
	const isDeclared = faulty === recovering;
	const { deadline, epochsLeft } = isDeclared
		? soonest(
				summary,
				(one) => one.faulty > 0,
				({ close }) => close,
			)
		: soonest(
				summary,
				(one) => one.faulty > one.recovering && hasNamed(one.index),
				({ faultCutoff }) => faultCutoff + (epoch < faultCutoff ? 0 : provingPeriod),
			);
	const first = Iterator.from(named).take(limits.sectorsNamed).toArray();
	const sectors = rangesText(first, faulty);
	const next = isDeclared ? `Deadline ${deadline} closes` : `The cutoff for recoveries in deadline ${deadline} is`;
	const lost = summary.noHolder - summary.atRisk - (summary.arriving ?? 0);
	const unusable = first.filter((sector) => copies.of(sector).every(({ problem }) => problem !== null));
	// Files that no node has seen may be gone for weeks, so the present state of the paths says nothing about them.
	const copy = copies.of(unusable[0] ?? Math.min(...first)).at(-1);
	const toFix = named.size > first.length ? lost : unusable.length;
	const isFixable = unusable.length > 0 && !isDeclared && copies.inventories.length > 0;
	const fix = isFixable ? (copy === undefined ? UNSEEN_FAULT : fixFor(situation, unusable, toFix)) : undefined;
	const declarer = ['active', 'unknown'].includes(situation.mode)
		? 'The mesh declares the good ones recovered, unless [recovery] is off or the fee limit is too low.'
		: `The mesh declares no recoveries in ${situation.mode} mode, so make your miner software declare the good ones before the cutoff. If it is late, \`poster-node alerts\` shows how.`;
	return {
		code: 'sectors-faulty',
		subject: miner,
		facts: {
			reason: `${miner} has lost ${powerText(faulty * sectorSize)} of power: ${countOf(faulty, 'sector')} faulty on chain (${sectors}), ${recovering} declared recovered, ${lost} without a usable copy. ${terminationText(faults)} ${next} in ${coarseDuration(epochsLeft * epochMs)}.`,
			...(!isNew && { severity: 'warning' }),
			...fix,
			advice: isDeclared
				? 'Keep the sectors readable. Their next proof restores the power, if the fee limit pays for it.'
				: [fix?.advice, declarer].filter(Boolean).join(' '),
			miner,
			sectors,
			count: faulty,
			recovering,
			node: copy?.node ?? 'unknown',
			path: copy?.path ?? 'unknown',
			powerBytes: faulty * sectorSize,
			deadline,
			epochsLeft,
		},
	};
}

function terminationText({ faulty, termination }: Faults): string {
	// `toJSON` returns null for a time that is out of range.
	const date = termination && new Date(termination.wallMs).toJSON()?.split('T')[0];
	if (!date) return 'The termination date is unknown.';
	return `Without a recovery, the chain terminates ${faulty.size === 1 ? 'it' : 'the first'} on ${date}${termination.isExact ? '' : ' or earlier'}.`;
}

export function precheckAlarms({
	summary: { miner, live, precheck, provingPeriod },
	epochMs,
	mode,
}: MinerSectors): ReportedAlarm[] {
	if (!precheck?.behind) return [];
	const { checked, behind, epochs } = precheck;
	const usableMs = provingPeriod * epochMs * (['active', 'unknown'].includes(mode) ? 1 : 1 - PAUSE_SHARE);
	const rate = Math.ceil((live * MINUTE_MS) / usableMs);
	const facts = {
		reason: `Pre-checks reached ${checked} of ${countOf(live, 'live sector')} of ${miner} in the last ${coarseDuration(epochs * epochMs)}. Damage to the others is found later, or only by their proof.`,
		advice: `Raise precheck.sectors_per_minute on the chain nodes and run \`poster-node reload\` there: ${miner} alone needs more than ${rate}. If the rate is high enough, look for a slow path with \`poster-node sectors --miner ${miner}\`.`,
		miner,
		count: behind,
	};
	return [{ code: 'precheck-behind', subject: miner, facts }];
}

/** The fix for the first of `count` sectors without a usable copy. */
function fixFor(situation: MinerSectors, sectors: readonly number[], count: number): Fix {
	const { copies } = situation;
	const sector = Math.min(...sectors);
	const copy = copies.of(sector).at(-1);
	if (copy === undefined) return unseenFix(situation);
	const { node, path } = copy;
	const inventory = copies.inventories.find(({ member }) => member.name === node);
	if (inventory === undefined) {
		const grant = `poster-node roster set ${node} --add-roles storage --add-miners ${situation.summary.miner}`;
		const advice = `If the roster still lists ${node}, run \`${grant}\` on the operator's machine. Otherwise add the disks of ${node} to a storage node's paths.`;
		return { advice, step: 'paths' };
	}
	if (inventory.outage !== null)
		return { advice: `Start the node or its service on ${node}. If it is running, run \`poster-node doctor\` there.` };
	const where = `${path ?? 'the storage'} on ${node}`;
	const { cause, blocker } = inventory.failureOf(sector, path, copies.unlisted.get(sector));
	const repair = repairAdvice(situation, sectors, count, copy);
	if (blocker !== undefined)
		return { advice: `Restore the mount or disk of ${blocker} on ${node}. The copy on ${path} also failed. ${repair}` };
	if (cause === 'unavailable' && isProxied(inventory, path)) {
		const advice = `Start or repair your miner software, through which ${node} reads these sectors. A storage node on the machine that has them would not depend on it.`;
		return { advice };
	}
	if (cause === 'denied' && path !== null) return { advice: permissionAdvice(node, path) };
	if (cause === 'unavailable') return { advice: `Restore the mount or disk of ${where}.` };
	if (cause === 'unreadable') return { advice: `Check the disk of ${where} for errors (dmesg).` };
	return { advice: cause === 'mismatch' ? `Restore the files that match the chain's CommR to ${where}.` : repair };
}

function unseenFix(situation: MinerSectors): Fix {
	const listing = situation.copies.inventories.find(({ isListing }) => isListing)?.member.name;
	if (listing !== undefined) {
		const advice = `Wait until ${listing} has listed its storage paths. If its disks are idle, run \`poster-node doctor\` there.`;
		return { advice };
	}
	const { node, path } = explainUnseen(situation);
	const add = node === null ? 'Add' : `Start ${node} or restore its mount${path === null ? '' : ` ${path}`}, or add`;
	return { advice: `${add} the sectors' directory to a storage node's paths.`, step: 'unseen' };
}

/** Names no miner, so that one fix covers all miners of the path. */
function droppedPathFix({ copies }: MinerSectors, sector: number): Fix | undefined {
	const { node, path } = copies.of(sector).at(-1) ?? {};
	const inventory = copies.inventories.find(({ member }) => member.name === node);
	if (!path || inventory?.outage !== null || inventory.paths.some((one) => one.path === path)) return undefined;
	const advice = `On ${node}, add ${path} again, which is no longer in its list of storage paths, or the directory that has its sectors now. Then run \`poster-node reload\`. If they are gone for good, this alarm ends as they become faulty.`;
	return { advice, step: 'paths' };
}

function repairAdvice(
	{ summary }: MinerSectors,
	sectors: readonly number[],
	count: number,
	{ node, path }: Place,
): string {
	const sector = Math.min(...sectors);
	const numbers = count > sectors.length ? [] : sectors.toSorted((a, b) => a - b);
	const command = ['poster-node sectors repair', ...numbers, '--miner', summary.miner].join(' ');
	return `On ${node}, \`${command}\` rebuilds lost or damaged cache files. If the replica is lost or damaged, restore s-t0${summary.minerId}-${sector} to ${path ?? 'its path'} from a backup, and keep any old file until the sector passes its check.`;
}

function explain(situation: MinerSectors, sector: number): { node: string; path: string; cause: string } {
	const copy = situation.copies.of(sector).at(-1);
	const { node, path, detail } = copy === undefined ? explainUnseen(situation) : { ...copy, detail: copy.problem };
	return { node: node ?? 'unknown', path: path ?? 'unknown', cause: detail ?? 'unknown' };
}

/** For a sector that was never seen, the likely places are paths that are unavailable, empty or known only to Lotus. */
export function explainUnseen({
	summary,
	copies: { inventories },
	lotusPaths,
}: Pick<MinerSectors, 'summary' | 'copies' | 'lotusPaths'>): Pick<SectorProblem, 'node' | 'path' | 'detail'> {
	const node = inventories.find(({ isListing }) => isListing)?.member.name;
	if (node !== undefined) return { node, path: null, detail: `${node} is still listing its storage paths` };
	// Releases up to 0.5 do not report `inUse`.
	const own = new Set(summary.paths.filter(({ sectors }) => sectors > 0).map(placeText));
	const empty = inventories
		.flatMap((inventory) =>
			inventory.paths.flatMap(({ path, inUse }, index, all) =>
				inUse || (path === null && all.length > 1) ? [] : (copyAt(inventory, index) as Copy),
			),
		)
		.filter((copy) => !own.has(placeText(copy)));
	const broken = empty.filter(({ problem }) => problem !== null);
	const suspects = (broken.length > 0 ? broken : empty).slice(0, limits.sectorsNamed);
	const hints = suspects.map((one) => `${placeText(one)} is ${one.problem === null ? 'empty' : 'unavailable'}`);
	const unread = new Set<string | null>(lotusPaths);
	for (const { paths } of inventories) for (const { path } of paths) unread.delete(path);
	const named = [...unread].slice(0, limits.sectorsNamed).join(', ');
	if (unread.size > 0) hints.push(`lotus-miner also has ${named}, which no storage node reads`);
	const names = (key: keyof Place): string | null =>
		[...new Set(suspects.flatMap((one) => one[key] ?? []))].join(',') || null;
	return { node: names('node'), path: names('path'), detail: ['no storage node has the files', ...hints].join('; ') };
}

function soonest(
	{ deadlines, epoch }: MinerSummary,
	isAffected: (deadline: DeadlineSummary) => boolean,
	epochOf: (deadline: DeadlineSummary) => number,
): { deadline: number; epochsLeft: number } {
	const first = deadlines.filter(isAffected).reduce((a, b) => (epochOf(b) < epochOf(a) ? b : a));
	return { deadline: first.index, epochsLeft: epochOf(first) - epoch };
}
