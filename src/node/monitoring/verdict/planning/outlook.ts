/**
 * Finds what would go wrong in each coming deadline if the parts that are broken now, and those that the forecast takes
 * away, never came back. `plan` prints the result. `maintenance` and the warning before a change compare two results.
 *
 * `outlooksOf` asks four questions about each window, which is one occurrence of a deadline:
 *
 *     Are its sectors read and proven in time?                           `timingOf`
 *     Does each sector still have a copy?                                `missingSectors`
 *     Are a chain node, a submitter and an adapter there, if needed?     `shortageOf`
 *     If the mesh cannot do it alone, does the miner software work?      `softwareProblems`
 *
 * Example: a deadline has 36 minutes from its challenge to the safety margin. Its one proof takes 5 minutes. If its
 * sectors are read after 20 minutes, 11 are to spare. If reading takes 33, it has the problem `slow-storage`.
 */
import type { Fit } from '../../../../core/reader.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Member } from '../../observations/members/members.ts';
import type { DeadlineSummary, MinerSummary } from '../../observations/sectors/api.ts';
import { dueSectors } from '../../observations/sectors/chain/due-sectors.ts';
import {
	holdersOf,
	sectorsLostWith,
	sectorsLostWithMachine,
	sharedSectors,
	soleSectors,
} from '../../observations/sectors/reports/holders.ts';
import { memoize } from '../path/memoize.ts';
import { isSubmitting } from '../path/situation.ts';
import { signersOf } from '../signers.ts';
import type { Forecast } from './forecast.ts';
import type { PlannedPath } from './planned-path.ts';
import type { Misfit, Problem } from './problems.ts';
import { type Reading, ReadSchedule } from './reading.ts';
import type { Window } from './windows.ts';

/** The prediction for one window. It refers to `window` and `proving`, because copying thousands of them is slow. */
export interface WindowOutlook extends Misfit {
	readonly window: Window;
	readonly proving: Fit;
	/** When the mesh's last proof ends, from now. It includes the wait for slow storage. Null without a slot. */
	readonly endMs: number | null;
	/** The time between the last proof and the safety margin before the close. */
	readonly spareMs: number | null;
	/** Those of `lostSectors` that may be lost because of the absence. */
	readonly absentSectors: number;
	/** The mesh would land the proofs without the miner software. */
	readonly landsWithoutSoftware: boolean;
}

/** What a miner lacks in all its windows alike. */
interface Shortage {
	/** The names of the storage nodes that have its sectors but cannot serve them. */
	readonly lostHolders: readonly string[];
	/** The chain node, submitter or adapter that it needs and lacks. */
	readonly roleProblems: readonly Problem[];
	/** Its mode lets the mesh send, and its sender works. */
	readonly canSend: boolean;
}

/** A request yields to the event loop after this many windows. Each miner has 48 in a day. */
const WINDOWS_PER_TURN = 16;

/** The results are ordered by close, and computed as the iterator advances. */
export function* outlooksOf(forecast: Forecast): Generator<WindowOutlook, void> {
	const { situation, absence, pathOf } = forecast;
	const present = situation.members.filter((member) => member.state === 'up' && !absence.members.includes(member));
	const reads = new ReadSchedule(present.map(({ name }) => name));
	const shortageOfMiner = memoize((miner: ActorId) => shortageOf(pathOf(miner)));
	for (const window of forecast.windows) {
		const path = pathOf(window.miner);
		const { lostHolders, roleProblems, canSend } = shortageOfMiner(window.miner);
		const { proving, endMs, spareMs, slowStorage, problems } = timingOf(forecast, reads, window);
		const { lostSectors, absentSectors } = missingSectors(path, window, lostHolders);
		if (lostSectors > 0) problems.push('sectors-lost');
		if (window.partitions > 0) problems.push(...roleProblems);
		const landsWithoutSoftware = canSend && problems.length === 0;
		if (window.partitions > 0 && !landsWithoutSoftware) problems.push(...softwareProblems(path));
		yield { window, proving, endMs, spareMs, slowStorage, lostSectors, absentSectors, landsWithoutSoftware, problems };
	}
}

/** Collects one result for each window, without blocking the node for a whole fleet's. */
export async function collectInBatches<T>(clock: Pick<Clock, 'nextTurn'>, results: Iterable<T>): Promise<T[]> {
	const all: T[] = [];
	for (const one of results) {
		if (all.length % WINDOWS_PER_TURN === 0) await clock.nextTurn();
		all.push(one);
	}
	return all;
}

/** What goes wrong for a miner that no chain node follows. Any of its storage nodes may hold a sector's only copy. */
export function unfollowedProblems(path: PlannedPath): readonly Problem[] {
	const problems: Problem[] = [];
	const lacksStorage = path.members('storage').some((member) => !path.canPerform(member, 'storage'));
	if (path.bestSlot() === 'none') problems.push('no-prover');
	if (lacksStorage || skippedSectors(path) > 0) problems.push('sectors-lost');
	if (path.lacksAdapter()) problems.push('no-adapter');
	return [...problems, ...softwareProblems(path)];
}

/**
 * The slots and the disks are timed separately, and the later result counts. All times are in milliseconds from now,
 * and `limitMs` is the start of the safety margin.
 */
function timingOf(
	{ situation, mesh, pathOf }: Forecast,
	reads: ReadSchedule,
	window: Window,
): Pick<WindowOutlook, 'proving' | 'endMs' | 'spareMs' | 'slowStorage'> & { readonly problems: Problem[] } {
	const { miner, missingProofs, summary, close } = window;
	const proving = mesh.fitOf(window);
	const startMs = mesh.startMs(window);
	const limitMs = mesh.limitMs(window);
	const reading = reads.place(pathOf(miner).summary as MinerSummary, {
		summary,
		scale: missingProofs / Math.max(1, summary.duePartitions),
		startMs: Math.max(0, startMs - situation.gatherMs),
		closeMs: (close - situation.epoch) * situation.epochMs,
	});
	// The last proof starts when the last sector has been read.
	const endAfterReadMs = reading === undefined ? 0 : reading.endMs + proving.proofMs;
	const endMs = proving.endMs === null ? null : Math.max(proving.endMs, endAfterReadMs);
	const spareMs = endMs === null || missingProofs === 0 ? null : limitMs - endMs;
	const isProvingLate = missingProofs > 0 && (proving.endMs ?? 0) > limitMs;
	const isDelayedByReading = reading !== undefined && endAfterReadMs > Math.max(limitMs, proving.endMs ?? 0);
	// If one proof alone takes too long, any read looks late, but faster storage would not help. The storage is then
	// blamed only if the reading itself exceeds the limit.
	const fitsOneProof = Math.max(0, startMs) + proving.proofMs <= limitMs;
	const isProofTooLong = isProvingLate && !fitsOneProof;
	const isReadingLate = isDelayedByReading && (!isProofTooLong || reading.endMs > limitMs);
	const problems: Problem[] = [];
	if (endMs === null) problems.push('no-prover');
	if (isProvingLate) problems.push('too-slow');
	if (isReadingLate) problems.push('slow-storage');
	return { proving, endMs, spareMs, problems, slowStorage: isReadingLate ? withoutEnd(reading) : null };
}

function withoutEnd({ endMs: _endMs, ...path }: Reading): Misfit['slowStorage'] {
	return path;
}

function shortageOf(path: PlannedPath): Shortage {
	const holders = new Set(holdersOf(path.summary as MinerSummary));
	const serving = path.members('storage').filter((one) => holders.has(one.name) && path.canPerform(one, 'storage'));
	const lostHolders = [...holders.difference(new Set(serving.map(({ name }) => name)))];
	const roleProblems: Problem[] = [];
	if (path.needsChain() && path.workingMembers('chain').length === 0) roleProblems.push('no-chain');
	const mustSend = isSubmitting(path.situation, path.miner);
	if (mustSend && path.workingMembers('submitter').length === 0) roleProblems.push('no-submitter');
	if (path.lacksAdapter()) roleProblems.push('no-adapter');
	const canSend = mustSend && signersOf(path).some(({ key }) => key === 'sender');
	return { lostHolders, roleProblems, canSend };
}

/** Counts the window's sectors without a copy, and how many of those the absence is to blame for. */
function missingSectors(
	path: PlannedPath,
	{ summary, partitions }: Window,
	lostHolders: readonly string[],
): Pick<WindowOutlook, 'lostSectors' | 'absentSectors'> {
	if (partitions === 0) return { lostSectors: 0, absentSectors: 0 };
	const absent = path.absence.members.filter((member) => path.members('storage').includes(member));
	const indirect = indirectlyLostSectors(path, summary);
	const lostSectors = Math.min(summary.live, summary.atRisk + sectorsLostWith(summary, lostHolders) + indirect);
	if (absent.length === 0) return { lostSectors, absentSectors: indirect };
	// A storage node is absent. If it is down already, the summary does not say which of the missing sectors
	// are its own, so they all count.
	if (absent.some(({ state }) => state === 'down')) return { lostSectors, absentSectors: lostSectors };
	// Nor does it say which nodes share a sector. If a second node is lost too, any shared sector may have no copy left.
	const shared = lostHolders.length > 1 ? sharedSectors(summary) : 0;
	return { lostSectors, absentSectors: sectorsOf(summary, absent, soleSectors) + shared + indirect };
}

/**
 * The sectors that a remaining storage node lists, but that are read through an absent disk or program.
 *
 * Example: main mounts the disk of store-1, so both list its 300 sectors. Without the machine of store-1, main still
 * lists them, but cannot read them.
 */
function indirectlyLostSectors(path: PlannedPath, summary: DeadlineSummary): number {
	const { situation, miner, absence } = path;
	const owners = absence.hasDisks ? absence.members : [];
	// 1. Other storage nodes mount the absent disks.
	const mounted = sectorsOf(summary, owners, sectorsLostWithMachine) - sectorsOf(summary, owners, soleSectors);

	// 2. The mesh reads some sectors only through the miner software, which loses a machine.
	const loss = absence.software(miner);
	const losesProxy = isSubmitting(situation, miner) && (loss.losesProver || loss.skippedSectors > 0);
	const proxied = losesProxy ? (summary.onlyProxied ?? 0) : 0;

	// 3. The miner software skips sectors. Those on the absent disks are counted already. We do not know in which
	// deadlines the others are, so each deadline may have them all.
	const onAbsentDisks = sectorsOf(path.summary as MinerSummary, owners, sectorsLostWithMachine);
	const skipped = Math.min(dueSectors(summary), skippedSectors(path) - onAbsentDisks);
	return Math.max(mounted + proxied, skipped);
}

/** Adds up a count of sectors over these members. */
export function sectorsOf(
	summary: DeadlineSummary | MinerSummary,
	members: readonly Member[],
	count: typeof sectorsLostWithMachine,
): number {
	return members.reduce((sum, { name }) => sum + count(summary, name), 0);
}

/** The sectors that the rest of the miner software would leave out of the proofs that it sends. */
export function skippedSectors(path: PlannedPath): number {
	const loss = path.absence.software(path.miner);
	return loss.skippedSectors > 0 && !loss.isStopped && path.softwareMaySend() ? loss.skippedSectors : 0;
}

function softwareProblems({ situation, miner, absence }: PlannedPath): readonly Problem[] {
	if (situation.modeOf(miner) === 'active') return [];
	const { losesProver, losesFullNode } = absence.software(miner);
	const problems: Problem[] = [];
	if (losesProver) problems.push('no-software');
	if (losesFullNode) problems.push('no-full-node');
	return problems;
}
