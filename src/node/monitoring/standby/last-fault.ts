/**
 * In standby mode, the mesh normally lets the miner software send its proof first. That is unsafe after a fault that
 * could make the software skip sectors, because the chain keeps only the first proof. So each chain node publishes when
 * it last saw such a fault. This file computes that record, and soundness.ts combines it with what the probes know of
 * each machine.
 *
 * A machine's stop is not recorded here, because another member that still reaches it can refute that. These faults
 * count if any chain node has seen them.
 *
 * Invariant: a fault ends in the epoch in which this node sees it gone. The record is stored, so that also holds for a
 * fault that was repaired while the node was down.
 *
 * Example: lotus-miner has an open skip. The next deadline is challenged at epoch 1040, and at 1045 the operator repairs
 * the disk and runs `sectors forget`. The fault ends at 1045, so standby still sends that deadline first.
 */
import { z } from 'zod';
import { sectorsToProve } from '../../../domain/chain/chain.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Interruptions } from '../observations/miner-software/deadlines/interruptions.ts';
import type { ProvingSoftware } from '../observations/miner-software/find-software.ts';
import { noteType } from '../observations/miner-software/miner-notes.ts';
import { type SoftwareMachine, storeKey } from '../observations/miner-software/probes/machines.ts';
import type { ProbedOutage } from '../observations/miner-software/probes/outages.ts';
import { keyOfStore, type MinerSkip } from '../observations/miner-software/skips/skipped-stores.ts';
import { placeText } from '../observations/sectors/alarms/text.ts';
import type { Health, MinerSummary, Stores } from '../observations/sectors/api.ts';
import { dueSectors } from '../observations/sectors/chain/due-sectors.ts';

const LastFault = z.object({
	/**
	 * - `outage`: the program could make no proof at all.
	 * - `unreadable`: it ran, but lacked a machine or an index entry for sectors that the mesh can read.
	 * - `skip`: an unexplained skip was open. Its unknown cause may affect every store.
	 * - `disk`: a storage path failed or returned. The mesh and the program read at different times, so only the mesh
	 *   may have got its sectors. A path that stays dead is no fault here, because neither can read it.
	 */
	cause: z.enum(['outage', 'unreadable', 'skip', 'disk']),
	/** The last epoch of the fault, or null while it lasts. */
	endEpoch: z.int().nullable(),
	/**
	 * Set if paths have only failed since this epoch, or returned with a few due sectors. The fault before them ended in
	 * it. -1 if there was none.
	 */
	earlierEpoch: z.int().optional(),
	/** The paths had only a few due sectors when they were last away. After their return, nothing else shows that. */
	costsFewSectors: z.boolean().optional(),
	/**
	 * Short hashes of the paths that their storage nodes could not read when they last answered. A path keeps its state
	 * while its node is down, so a restart beside a dead disk is no change.
	 */
	failedPaths: z.array(z.string()),
});
export type LastFault = z.infer<typeof LastFault>;

export const LAST_FAULTS = noteType('software-fault', LastFault);

/** What the members know about a miner and its software right now. */
export interface Observed extends ProvingSoftware {
	readonly miner: ActorId;
	readonly summary: MinerSummary | undefined;
	readonly machines: readonly SoftwareMachine[];
	readonly outage: ProbedOutage | undefined;
	readonly skips: readonly MinerSkip[];
}

export interface FaultSources extends Needs<'core'> {
	readonly health: Pick<Health, 'state'> & Stores;
	readonly interruptions: Pick<Interruptions, 'last'>;
}

/** Returns the record that replaces `before`. Call it several times per epoch, so that a short fault is noticed. */
export function lastFault(sources: FaultSources, seen: Observed, before: LastFault | undefined): LastFault | undefined {
	const failed = new Set(before?.failedPaths);
	for (const path of sources.health.runningPaths(seen.miner)) {
		if (path.problem !== null) failed.add(storeKey(placeText(path)));
		else if (failed.size > 0) failed.delete(storeKey(placeText(path)));
	}
	const failedPaths = fitStatement([...failed]);
	const cause = presentFault(sources, seen);
	if (cause !== undefined) return { cause, endEpoch: null, failedPaths };
	const endEpoch = sources.core.epoch();
	const havePathsChanged = failedPaths.join() !== (before?.failedPaths ?? []).join();
	if (havePathsChanged) {
		const hasReturned = before?.failedPaths.some((path) => !failed.has(path));
		const earlierEpoch = before === undefined ? -1 : (before.earlierEpoch ?? before.endEpoch ?? endEpoch);
		const isMinor = hasReturned && before?.costsFewSectors === true;
		const since = hasReturned ? isMinor && { earlierEpoch, costsFewSectors: true } : { earlierEpoch };
		return { cause: 'disk', endEpoch, failedPaths, ...since };
	}
	// The recorded fault lasted until now.
	if (before?.endEpoch === null) return { ...before, endEpoch };
	// The probes miss some interruptions, such as announced work on a program without a record.
	const interruptedUntil = sources.interruptions.last(seen.miner)?.until ?? -1;
	if (interruptedUntil > (before?.endEpoch ?? -1)) return { cause: 'outage', endEpoch: interruptedUntil, failedPaths };
	const isBeforeFailure = before?.earlierEpoch !== undefined && interruptedUntil > before.earlierEpoch;
	if (isBeforeFailure) return { ...before, earlierEpoch: interruptedUntil };
	const hasFailedPath = before?.earlierEpoch !== undefined && failed.size > 0;
	return hasFailedPath ? { ...before, costsFewSectors: lacksFewSectors(seen) } : before;
}

/** True if no challenged deadline has more unreadable sectors than a few for each of its partitions. */
export function lacksFewSectors({ summary }: Observed): boolean {
	const challenged = summary?.deadlines.filter(({ challenge }) => challenge <= summary.epoch) ?? [];
	// If the mesh has another copy of every sector, it has not counted those on the failed path.
	if (challenged.every(({ atRisk }) => atRisk === 0)) return false;
	return challenged.every((deadline) => {
		const share = (dueSectors(deadline) * limits.manySkipsPermille) / 1_000;
		return deadline.atRisk <= Math.min(share, limits.manySkips * deadline.duePartitions);
	});
}

function presentFault(sources: FaultSources, seen: Observed): LastFault['cause'] | undefined {
	if (seen.outage?.isDown) return 'outage';
	if (seen.outage?.certain.size || mayLackStore(seen) || lacksIndexEntry(sources, seen)) return 'unreadable';
	return seen.skips.length > 0 ? 'skip' : undefined;
}

/**
 * We cannot always list the sectors of a dead machine, and it may never have named its stores. Then any path counts that
 * the mesh can read and no running machine serves. A server that is dead for the mesh too leaves no such path.
 */
function mayLackStore({ machines, outage, summary }: Observed): boolean {
	const running = machines.filter(({ isUp }) => isUp);
	const reached = new Set(running.map(({ address }) => address));
	if (outage === undefined && machines.every(({ address, stores }) => reached.has(address) || stores !== null))
		return false;
	// A running machine that has not named its stores may serve any path.
	if (running.some(({ stores }) => stores === null)) return false;
	const served = new Set(running.flatMap(({ stores }) => stores ?? []));
	const readablePaths = (summary?.paths ?? []).filter(({ problem, sectors }) => problem === null && sectors > 0);
	return readablePaths.some(({ id }) => !served.has(keyOfStore(id)));
}

/**
 * True if a sector that is being proven is on a disk, but missing from the program's index. Only the challenged
 * deadlines count, because stray files of other sectors can stay on a disk for years.
 */
function lacksIndexEntry({ core, health }: FaultSources, { miner, setup: { unindexed } }: Observed): boolean {
	if (unindexed.size === 0) return false;
	const challenged = (health.state(miner)?.deadlines ?? []).filter(({ challenge }) => challenge <= core.epoch());
	const partitions = challenged.flatMap((deadline) => deadline.partitions);
	return partitions.some((partition) => sectorsToProve(partition).intersect(unindexed).size > 0);
}
