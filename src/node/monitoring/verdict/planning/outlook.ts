/**
 * Finds what would go wrong in each deadline if the broken and absent parts never came back.
 *
 * Example: a deadline has 36 minutes from its challenge to the safety margin. Its one proof takes 5 minutes. If its
 * sectors are read after 20 minutes, 11 are to spare. If reading takes 33, it has the problem `slow-storage`.
 */
import type { Fit } from '../../../../core/reader.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { DeadlineSummary, MinerSummary } from '../../observations/sectors/api.ts';
import { dueSectors } from '../../observations/sectors/due-sectors.ts';
import {
	holdersOf,
	sectorsLostWith,
	sectorsLostWithMachine,
	sharedSectors,
	soleSectors,
} from '../../observations/sectors/holders.ts';
import { memoize } from '../path/memoize.ts';
import { isSubmitting } from '../path/situation.ts';
import { signersOf } from '../signers.ts';
import type { Forecast } from './forecast.ts';
import type { PlannedPath } from './planned-path.ts';
import type { Misfit, Problem } from './problems.ts';
import { type Reading, ReadSchedule } from './reading.ts';
import type { Window } from './windows.ts';

/** `window` and `proving` are references, because copying thousands of them is slow. */
export interface Outlook extends Misfit {
	readonly window: Window;
	readonly proving: Fit;
	/** When the mesh's last proof ends, from now. It includes the wait for slow storage. Null without a slot. */
	readonly endMs: number | null;
	/** The time between the last proof and the safety margin before the close. */
	readonly spareMs: number | null;
	/** Those of `lostSectors` that may be lost because of the absence. */
	readonly absentSectors: number;
	/** The mesh would land the proofs without the miner software. */
	readonly isCovered: boolean;
}

/** What is the same for all windows of a miner. */
interface Shortage {
	/** The names of the storage nodes that have its sectors but cannot serve them. */
	readonly holders: readonly string[];
	/** The chain node, submitter or adapter that it needs and lacks. */
	readonly services: readonly Problem[];
	/** Its mode lets the mesh send, and its sender works. */
	readonly sends: boolean;
}

/** A request yields to the event loop after this many windows. Each miner has 48 in a day. */
const WINDOWS_PER_TURN = 16;

/** The results are ordered by close, and computed as the iterator advances. */
export function* outlooksOf(forecast: Forecast): Generator<Outlook, void> {
	const { situation, absence, pathOf } = forecast;
	const present = situation.members.filter((member) => member.state === 'up' && member !== absence.member);
	const reads = new ReadSchedule(present.map(({ name }) => name));
	const shortages = memoize((miner: ActorId) => shortageOf(pathOf(miner)));
	for (const window of forecast.windows) {
		const path = pathOf(window.miner);
		const { holders, services, sends } = shortages(window.miner);
		const { proving, endMs, spareMs, slowStorage, problems } = timingOf(forecast, reads, window);
		const { lostSectors, absentSectors } = missingSectors(path, window, holders);
		if (lostSectors > 0) problems.push('sectors-lost');
		if (window.partitions > 0) problems.push(...services);
		const isCovered = sends && problems.length === 0;
		if (window.partitions > 0 && !isCovered) problems.push(...softwareProblems(path));
		yield { window, proving, endMs, spareMs, slowStorage, lostSectors, absentSectors, isCovered, problems };
	}
}

/** Collects one result for each window, without blocking the node for a whole fleet's. */
export async function inTurns<T>(clock: Pick<Clock, 'nextTurn'>, results: Iterable<T>): Promise<readonly T[]> {
	const all: T[] = [];
	for (const one of results) {
		if (all.length % WINDOWS_PER_TURN === 0) await clock.nextTurn();
		all.push(one);
	}
	return all;
}

/** What goes wrong for a miner that no chain node follows. Any of its storage nodes may hold a sector's only copy. */
export function attachedProblems(path: PlannedPath): readonly Problem[] {
	const problems: Problem[] = [];
	const lacksStorage = path.members('storage').some((member) => !path.can(member, 'storage'));
	if (path.bestSlot() === 'none') problems.push('no-prover');
	if (lacksStorage || skippedSectors(path) > 0) problems.push('sectors-lost');
	if (path.lacksAdapter()) problems.push('no-adapter');
	return [...problems, ...softwareProblems(path)];
}

/** Combines the times for proving and for reading. */
function timingOf(
	{ situation, mesh, pathOf }: Forecast,
	reads: ReadSchedule,
	window: Window,
): Pick<Outlook, 'proving' | 'endMs' | 'spareMs' | 'slowStorage'> & { readonly problems: Problem[] } {
	const { miner, proofs, summary, close } = window;
	const proving = mesh.fitOf(window);
	const startMs = mesh.startMs(window);
	const limitMs = mesh.limitMs(window);
	const reading = reads.place(pathOf(miner).summary as MinerSummary, {
		summary,
		scale: proofs / Math.max(1, summary.duePartitions),
		startMs: Math.max(0, startMs - situation.gatherMs),
		closeMs: (close - situation.epoch) * situation.epochMs,
	});
	// The last proof starts when the last sector has been read.
	const readEndMs = reading === undefined ? 0 : reading.endMs + proving.proofMs;
	const endMs = proving.endMs === null ? null : Math.max(proving.endMs, readEndMs);
	const spareMs = endMs === null || proofs === 0 ? null : limitMs - endMs;
	const isProvingLate = proofs > 0 && (proving.endMs ?? 0) > limitMs;
	const isReadingLast = reading !== undefined && readEndMs > Math.max(limitMs, proving.endMs ?? 0);
	// If one proof alone takes too long, any read looks late, but faster storage would not help. The storage is then
	// blamed only if the reading itself exceeds the limit.
	const fitsOneProof = Math.max(0, startMs) + proving.proofMs <= limitMs;
	const isProofTooLong = isProvingLate && !fitsOneProof;
	const isReadingLate = isReadingLast && (!isProofTooLong || reading.endMs > limitMs);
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
	const { situation, miner } = path;
	const holders = new Set(holdersOf(path.summary as MinerSummary));
	for (const member of path.members('storage'))
		if (holders.has(member.name) && path.can(member, 'storage')) holders.delete(member.name);
	const services: Problem[] = [];
	if (path.needsChain() && path.inRole('chain').length === 0) services.push('no-chain');
	if (isSubmitting(situation, miner) && path.inRole('submitter').length === 0) services.push('no-submitter');
	if (path.lacksAdapter()) services.push('no-adapter');
	const sends = isSubmitting(situation, miner) && signersOf(path).some(({ key }) => key === 'sender');
	return { holders: [...holders], services, sends };
}

function missingSectors(
	path: PlannedPath,
	{ summary, partitions }: Window,
	holders: readonly string[],
): Pick<Outlook, 'lostSectors' | 'absentSectors'> {
	if (partitions === 0) return { lostSectors: 0, absentSectors: 0 };
	const { member } = path.absence;
	const indirect = indirectlyLostSectors(path, summary);
	const lostSectors = Math.min(summary.live, summary.atRisk + sectorsLostWith(summary, holders) + indirect);
	if (member === undefined || !path.members('storage').includes(member))
		return { lostSectors, absentSectors: indirect };
	// The summary does not say whose sectors are missing already, or which nodes share a sector.
	if (member.state === 'down') return { lostSectors, absentSectors: lostSectors };
	const shared = holders.length > 1 ? sharedSectors(summary) : 0;
	return { lostSectors, absentSectors: soleSectors(summary, member.name) + shared + indirect };
}

/**
 * The sectors that a remaining storage node lists, but that are read through an absent disk or program.
 *
 * Example: main mounts the disk of store-1, so both list its 300 sectors. Without the machine of store-1, main still
 * lists them, but cannot read them.
 */
function indirectlyLostSectors(path: PlannedPath, summary: DeadlineSummary): number {
	const { situation, miner, absence } = path;
	const { member, hasDisks } = absence;
	const mounted =
		member && hasDisks ? sectorsLostWithMachine(summary, member.name) - soleSectors(summary, member.name) : 0;
	const loss = absence.software(miner);
	const losesProxy = isSubmitting(situation, miner) && (loss.losesProver || loss.skippedSectors > 0);
	const proxied = losesProxy ? (summary.onlyProxied ?? 0) : 0;
	// The sectors on the member's own disks are counted already. We do not know in which deadlines the others are.
	const counted = member && hasDisks ? sectorsLostWithMachine(path.summary as MinerSummary, member.name) : 0;
	const skipped = Math.min(dueSectors(summary), skippedSectors(path) - counted);
	return Math.max(mounted + proxied, skipped);
}

/** The sectors that the rest of the miner software would leave out of the proofs that it sends. */
export function skippedSectors({ situation, miner, absence }: PlannedPath): number {
	const loss = absence.software(miner);
	return situation.modeOf(miner) === 'active' || loss.isStopped ? 0 : loss.skippedSectors;
}

function softwareProblems({ situation, miner, absence }: PlannedPath): readonly Problem[] {
	if (situation.modeOf(miner) === 'active') return [];
	const { losesProver, losesFullNode } = absence.software(miner);
	const problems: Problem[] = [];
	if (losesProver) problems.push('no-software');
	if (losesFullNode) problems.push('no-full-node');
	return problems;
}
