/**
 * Builds the alarms for sectors that are at risk or faulty: which, where, why, how much power and how much time is
 * left. miner-watch.ts decides when to raise them, and sector-advice.ts chooses the fix.
 *
 * Invariant: an alarm's subject names the miner and the place, never the sectors. So it stays the same alarm when more
 * sectors fail in that place.
 *
 * Example: sectors 7 and 8 of f01000, of 32 GiB each, vanish from a:/disk1. The alarm has the subject `f01000
 * a:/disk1`, puts 64 GiB at risk, explains sector 7, and counts the epochs until the first of their deadlines closes.
 */

import type { Bitfield } from '../../../../../domain/bitfield.ts';
import { limits } from '../../../../../domain/limits.ts';
import { softwareProves } from '../../../../../domain/modes/mode.ts';
import type { Alarm, Diagnosis } from '../../../../../domain/monitoring/alarms.ts';
import { coarseDuration, countOf, powerText } from '../../../../../text/format.ts';
import type { Coverage, DeadlineSummary, MinerState, MinerSummary } from '../api.ts';
import type { Faults } from '../chain/fault-watch.ts';
import { PAUSE_SHARE } from '../checks/read-pause.ts';
import type { Place } from '../copies/copies.ts';
import type { Risk } from '../copies/coverage.ts';
import type { UnindexedRisk } from '../copies/unindexed.ts';
import { droppedPathFix, explainSector, fixFor, fixForAll, type SectorLocations } from './sector-advice.ts';
import type { Shared } from './shared-alarms.ts';
import { placeText, rangesText } from './text.ts';

const MINUTE_MS = 60_000;

export type ReportedAlarm = Alarm & { readonly facts: Diagnosis };

type TimeLeft = { readonly deadline: number; readonly epochsLeft: number };

export interface MinerSectors extends SectorLocations {
	readonly mode: string;
	readonly epochMs: number;
}

/** Such as `f01000 a:/disk1`, or only the miner for sectors that no node has ever listed. */
export function riskSubject({ summary: { miner } }: MinerSectors, place: Place | null): string {
	return place === null ? miner : `${miner} ${placeText(place)}`;
}

/**
 * True if miner-watch.ts raises the alarm without a delay. It is false if a restart or a move of files would look the
 * same, or if another node may still read the sectors through a mount or proxy storage.
 */
export function isCertain({ copies }: MinerSectors, { place, first, viewed }: Risk): boolean {
	const sector = Math.min(...first);
	const isListed = copies.listed(sector).some(({ node, path }) => node === place?.node && path === place.path);
	return isListed && place?.path !== null && !viewed && !copies.lastFailure(sector)?.arriving;
}

export function riskAlarm(situation: MinerSectors, risk: Shared<Risk>): Alarm<'sectors-at-risk'> {
	const { place, count, first, deadlines, shared } = risk;
	const { summary } = situation;
	const { miner, sectorSize } = summary;
	const { deadline, epochsLeft } = nextProof(summary, ({ index }) => deadlines.has(index));
	const firstSector = Math.min(...first);
	const { cause, ...where } = explainSector(situation, firstSector);
	const sectors = rangesText(first, count);
	const isNodeDown = place !== null && place.path === null;
	const paths = summary.paths.filter(({ node }) => node === place?.node).flatMap(({ path }) => path ?? []);
	const fullStop = /[.?!]$/.test(cause) ? '' : '.';
	// A storage node with a full list forgets its oldest failures, and those sectors then look usable.
	const { failed = [] } = situation.copies.inventories.find(({ member }) => member.name === place?.node) ?? {};
	const isPartial = failed.reduce((sum, group) => sum + group.sectors.size, 0) >= limits.failedSectors;
	const caveat = isPartial
		? ` ${place?.node} remembers no more failures, so test each deadline, starting with \`poster-node check --miner ${miner} --deadline ${deadline}\`.`
		: '';
	return {
		code: 'sectors-at-risk',
		subject: shared?.subject ?? riskSubject(situation, place),
		facts: {
			reason: `${isPartial ? 'At least ' : ''}${countOf(count, 'sector')} of ${miner} (${sectors}) cannot be proven.${caveat} Sector ${firstSector}: ${cause}${fullStop} ${powerText(count * sectorSize)} of power is at risk, first in deadline ${deadline}.`,
			...(droppedPathFix(situation, firstSector) ?? fixFor(situation, first, count)),
			miner,
			sectors,
			count,
			...where,
			...(isNodeDown && { code: 'stream-not-connected' }),
			...(isNodeDown && paths.length > 0 && { path: paths.slice(0, limits.sectorsNamed).join(',') }),
			...(shared?.omitted && { omitted: shared.omitted }),
			powerBytes: count * sectorSize,
			deadline,
			deadlines: [...deadlines].join(),
			epochsLeft,
		},
	};
}

/**
 * The alarm for sectors that the mesh can read, but that the miner software will skip because it cannot find them. With
 * `isPartial`, the list of such sectors has reached its limit, so there may be more.
 */
export function unindexedAlarm(
	situation: MinerSectors,
	risk: Shared<UnindexedRisk>,
	isPartial: boolean,
): Alarm<'sectors-at-risk'> {
	const { code, subject, facts } = riskAlarm(situation, risk);
	// Only the figures of an ordinary risk apply. Its cause and its fix are replaced below.
	const { step: _step, code: _error, ...figures } = facts;
	const { node = '', path } = risk.place ?? {};
	const store = `${path ?? 'a storage path'} on ${node}`;
	const sectors = `${isPartial ? 'at least ' : ''}${countOf(risk.count, 'sector')} of ${facts.miner} (${facts.sectors})`;
	const unlisted = {
		reason: `Your miner software no longer lists ${store}, so it will skip ${sectors} that are still there.`,
		advice: `If your miner software reads the path through another machine now, run \`poster-node reload\` on ${node}. Otherwise give it the path again.`,
		step: 'attach',
		target: path ?? 'PATH',
	} as const;
	const reason = `Your miner software will skip ${sectors}, because its index does not lead it to the files in ${store}.`;
	const { ignores, redeclaring } = risk;
	const ignored = ignores && {
		reason: `${ignores.reason}. That affects ${sectors} in ${store}.`,
		advice: ignores.advice,
	};
	const diagnosis = ignored ?? (redeclaring === undefined ? unlisted : { reason, advice: redeclaring });
	return {
		code,
		subject: `${subject} (unlisted)`,
		facts: { ...figures, node, path: path ?? 'unknown', ...diagnosis, graceEpochs: limits.restartEpochs },
	};
}

const DISPUTE_ADVICE =
	'Before the next deadline, test the prover that made the invalid proof: its GPU, memory and parameter files. `poster-node history` shows whether the mesh or another program sent it.';
const OLDER_LOSSES = 'The faults without a usable copy are older, and `poster-node sectors --no-holder` lists them.';

/**
 * The alarm for a miner's faulty sectors. It counts all faults, but names and explains the latest ones. Once every
 * fault is declared recovered, it is only a warning.
 */
export function faultAlarm(situation: MinerSectors, state: MinerState, faults: Faults): ReportedAlarm {
	const { summary, copies, epochMs } = situation;
	const hasUndeclared = faults.latest.size > 0;
	const describedFaults = hasUndeclared ? faults.latest : faults.faulty;
	const { miner, faulty, recovering, sectorSize } = summary;
	const areAllDeclared = faulty === recovering;
	const awaiting = byNextCutoff(summary);
	const { deadline, epochsLeft } = awaiting[0] ?? nextRecoveryProof(summary);
	const first = Iterator.from(describedFaults).take(limits.sectorsNamed).toArray();
	const sectors = rangesText(first, faulty);
	const next = areAllDeclared
		? `Deadline ${deadline} closes`
		: `The next cutoff for recoveries, that of deadline ${deadline}, is`;
	const lost = lostIn(summary);
	const isUnusable = (sector: number): boolean => copies.of(sector).every(({ problem }) => problem !== null);
	// The first few faults of each deadline, the nearest cutoff first.
	const sampled = awaiting.flatMap((one) => faultsAmong(state, one.deadline, faults.recent));
	const unusable = sampled.filter(isUnusable);
	const newest = first.filter(isUnusable);
	const copy = copies.of(newest[0] ?? Math.min(...first)).at(-1);
	// The fix starts with the most urgent place, and never leaves out the one that has just failed.
	const toFix = [...new Set([...unusable.slice(0, 1), ...newest, ...unusable])];
	const needsFix = newest.length > 0 && !areAllDeclared && copies.inventories.length > 0;
	const fix = needsFix ? fixForAll(situation, toFix, faults.recent.size <= sampled.length) : undefined;
	const disputed = state.deadlines.filter((one) => one.disputed?.length).map(({ index }) => index);
	const hasLostFile = (index: number): boolean => lostIn(summary.deadlines[index] as DeadlineSummary) > 0;
	const hasLatestFault = (index: number): boolean => faultsAmong(state, index, describedFaults).length > 0;
	// A dispute says nothing against the files.
	const suspects = (areAllDeclared ? [deadline] : awaiting.map((one) => one.deadline)).filter(
		(index) => hasLostFile(index) || !disputed.includes(index),
	);
	const hasOnlyOlderLosses = lost > 0 && !suspects.filter(hasLostFile).some(hasLatestFault);
	// The deadline with the next cutoff may have only good sectors, so that its `check` would find nothing to repair.
	const firstSuspects = suspects.filter(hasOnlyOlderLosses ? hasLatestFault : hasLostFile);
	const checkOrder = [...new Set([...firstSuspects, ...suspects])];
	const declarationAdvice = softwareProves(situation.mode)
		? 'The mesh declares recoveries only in active mode, so make your miner software declare the good ones before the cutoff. If it is late, `poster-node alerts` shows how.'
		: 'The mesh declares the good ones recovered, unless [recovery] is off or the fee limit is too low. `poster-node recover --miner all` does that now.';
	const repairAdvice = fix?.advice ?? (lost === 0 && 'No file needs a repair, as far as the checks show.');
	return {
		code: 'sectors-faulty',
		subject: miner,
		facts: {
			...(disputed.length > 0 && { title: 'Sectors are faulty after a dispute' }),
			reason: `${disputeText(disputed)}${miner} has lost ${powerText(faulty * sectorSize)} of power: ${countOf(faulty, 'sector')} faulty on chain (${sectors}), ${recovering} declared recovered, ${lost} without a usable copy. ${terminationText(faults)} ${next} in ${coarseDuration(epochsLeft * epochMs)}.`,
			...(!hasUndeclared && { severity: 'warning' }),
			...fix,
			advice: areAllDeclared
				? 'Keep the sectors readable. Their next proof restores the power, if the fee limit pays for it.'
				: [disputed.length > 0 && DISPUTE_ADVICE, repairAdvice, declarationAdvice, hasOnlyOlderLosses && OLDER_LOSSES]
						.filter(Boolean)
						.join(' '),
			miner,
			sectors,
			count: faulty,
			recovering,
			deadlineToCheck: checkOrder[0] ?? deadline,
			checkOrder: checkOrder.join(),
			node: copy?.node ?? 'unknown',
			path: copy?.path ?? 'unknown',
			powerBytes: faulty * sectorSize,
			deadline,
			epochsLeft,
		},
	};
}

/** A sector without a usable copy that is neither at risk nor arriving needs no proof: it is faulty and undeclared. */
function lostIn({ noHolder, atRisk, arriving = 0 }: Coverage): number {
	return noHolder - atRisk - arriving;
}

/** The first few of these sectors that are faulty in the deadline. */
function faultsAmong({ deadlines }: MinerState, index: number, sectors: Bitfield): number[] {
	const partitions = deadlines[index]?.partitions ?? [];
	return partitions
		.values()
		.flatMap(({ faulty }) => faulty.intersect(sectors))
		.take(limits.sectorsNamed)
		.toArray();
}

/** The first affected deadline that needs a proof. If the open one is proven, it is next needed a proving period later. */
export function nextProof(summary: MinerSummary, isAffected: (deadline: DeadlineSummary) => boolean): TimeLeft {
	const nextClose = ({ close, provenPartitions, duePartitions }: DeadlineSummary): number =>
		close + (provenPartitions < duePartitions ? 0 : summary.provingPeriod);
	return soonest(summary, isAffected, nextClose);
}

/** Sectors that are declared recovered wait for their next proof, so their time runs until its close. */
function nextRecoveryProof(summary: MinerSummary): TimeLeft {
	const hasFaults = ({ faulty }: DeadlineSummary): boolean => faulty > 0;
	return soonest(summary, hasFaults, ({ close }) => close);
}

/** The deadlines with faults that are not declared recovered. The one whose cutoff for that is nearest comes first. */
function byNextCutoff({ deadlines, epoch, provingPeriod }: MinerSummary): TimeLeft[] {
	return deadlines
		.filter(({ faulty, recovering }) => faulty > recovering)
		.map(({ index, faultCutoff }) => ({
			deadline: index,
			epochsLeft: faultCutoff - epoch + (epoch < faultCutoff ? 0 : provingPeriod),
		}))
		.sort((a, b) => a.epochsLeft - b.epochsLeft);
}

function disputeText(deadlines: readonly number[]): string {
	if (deadlines.length === 0) return '';
	return `Somebody has disputed an invalid proof of deadline ${deadlines.join(', ')}, and the miner was fined. `;
}

function terminationText({ faulty, termination }: Faults): string {
	// `toJSON` returns null for a time that is out of range.
	const date = termination && new Date(termination.wallMs).toJSON()?.split('T')[0];
	if (!date) return 'The termination date is unknown.';
	return `Without a recovery, the chain terminates ${faulty.size === 1 ? 'it' : 'the first'} on ${date}${termination.isExact ? '' : ' or earlier'}.`;
}

/** The miners share the rate, so the advice needs `allLive`: the live sectors of all that this chain node follows. */
export function precheckAlarms({ summary, epochMs, mode }: MinerSectors, allLive: number): ReportedAlarm[] {
	const { miner, live, precheck, provingPeriod } = summary;
	if (!precheck?.behind) return [];
	const { checked, behind, epochs } = precheck;
	// Outside active mode, pre-checks pause while the miner software reads, so they need a higher rate.
	const usableMs = provingPeriod * epochMs * (softwareProves(mode) ? 1 - PAUSE_SHARE : 1);
	const rate = Math.ceil((allLive * MINUTE_MS) / usableMs);
	const facts = {
		reason: `Pre-checks reached ${checked} of ${countOf(live, 'live sector')} of ${miner} in the last ${coarseDuration(epochs * epochMs)}. Damage to the others is found later, or only by their proof.`,
		advice: `Raise precheck.sectors_per_minute on the chain nodes and run \`poster-node reload\` there: ${countOf(allLive, 'live sector')} in all need more than ${rate}. If the rate is high enough, look for a slow path with \`poster-node sectors --miner ${miner}\`.`,
		miner,
		count: behind,
	};
	return [{ code: 'precheck-behind', subject: miner, facts }];
}

/** Of the affected deadlines, finds the one whose `epochOf` comes first. At least one must be affected. */
function soonest(
	{ deadlines, epoch }: MinerSummary,
	isAffected: (deadline: DeadlineSummary) => boolean,
	epochOf: (deadline: DeadlineSummary) => number,
): TimeLeft {
	const first = deadlines.filter(isAffected).reduce((a, b) => (epochOf(b) < epochOf(a) ? b : a));
	return { deadline: first.index, epochsLeft: epochOf(first) - epoch };
}
