/**
 * Each chain node publishes when it last saw a fault that could make a miner's software skip sectors. soundness.ts
 * combines that with what the probes know of each machine.
 *
 * Invariant: a fault ends in the epoch in which this node sees it gone. The record is stored, so that also holds for a
 * fault that was repaired while the node was down.
 *
 * Example: lotus-miner has an open skip. The next deadline is challenged at epoch 1040, and at 1045 the operator repairs
 * the disk and runs `sectors forget`. The fault ends at 1045, so standby still sends that deadline first.
 */
import { z } from 'zod';
import { sectorsToProve } from '../../../domain/chain.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import type { Needs } from '../../base/node-base.ts';
import { setupsIn } from '../../programs/common/setup.ts';
import type { MemberDirectory } from '../observations/members/members.ts';
import type { Interruptions } from '../observations/miner-software/deadlines/interruptions.ts';
import { findSoftware } from '../observations/miner-software/find-software.ts';
import { noteType } from '../observations/miner-software/miner-notes.ts';
import { probedMachines, storeKey } from '../observations/miner-software/probes/machines.ts';
import { hasFailedProbe, isDown } from '../observations/miner-software/probes/outages.ts';
import { keyOfStore, skipsConcerning } from '../observations/miner-software/skips/skipped-stores.ts';
import type { Health, Stores } from '../observations/sectors/api.ts';
import { placeText } from '../observations/sectors/text.ts';

const LastFault = z.object({
	/**
	 * - `outage`: the program could make no proof at all.
	 * - `unreadable`: it ran, but lacked a machine or an index entry for some sectors.
	 * - `skip`: an unexplained skip was open. Its unknown cause may affect every store.
	 * - `disk`: a storage path failed or returned. The mesh and the program read at different times, so only the mesh
	 *   may have got its sectors. A path that stays dead is no fault here, because neither can read it.
	 */
	cause: z.enum(['outage', 'unreadable', 'skip', 'disk']),
	/** The last epoch of the fault, or null while it lasts. */
	endEpoch: z.int().nullable(),
	/**
	 * Short hashes of the paths that their storage nodes could not read when they last answered. A path keeps its state
	 * while its node is down, so a restart beside a dead disk is no change.
	 */
	failedPaths: z.array(z.string()),
});
export type LastFault = z.infer<typeof LastFault>;

export const LAST_FAULTS = noteType('software-fault', LastFault);

export interface FaultSources extends Needs<'core' | 'values'> {
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly health: Pick<Health, 'state' | 'summaries'> & Stores;
	readonly interruptions: Pick<Interruptions, 'last'>;
}

/** Returns the record that replaces `before`. Call it several times per epoch, so that a short fault is noticed. */
export function lastFault(sources: FaultSources, miner: ActorId, before: LastFault | undefined): LastFault | undefined {
	const failed = new Set(before?.failedPaths);
	for (const path of sources.health.runningPaths(miner)) {
		if (path.problem === null) failed.delete(storeKey(placeText(path)));
		else failed.add(storeKey(placeText(path)));
	}
	const failedPaths = fitStatement([...failed]);
	const cause = presentFault(sources, miner);
	if (cause !== undefined) return { cause, endEpoch: null, failedPaths };
	const endEpoch = sources.core.epoch();
	if (failedPaths.join() !== (before?.failedPaths ?? []).join()) return { cause: 'disk', endEpoch, failedPaths };
	if (before?.endEpoch === null) return { ...before, endEpoch };
	// The probes miss some interruptions, such as announced work on a program without a record.
	const until = sources.interruptions.last(miner)?.until ?? -1;
	return until > (before?.endEpoch ?? -1) ? { cause: 'outage', endEpoch: until, failedPaths } : before;
}

function presentFault(sources: FaultSources, miner: ActorId): LastFault['cause'] | undefined {
	const { values, members } = sources;
	if (isDown(values, miner)) return 'outage';
	if (hasFailedProbe(values, miner) || mayLackStore(sources, miner) || lacksIndexEntry(sources, miner))
		return 'unreadable';
	return skipsConcerning(values, members, miner).length > 0 ? 'skip' : undefined;
}

/** A dead machine that has never named its stores may have any that the running ones lack. No alarm rests on that guess. */
function mayLackStore({ values, members, health }: FaultSources, miner: ActorId): boolean {
	const machines = probedMachines(values, members.list(), miner);
	const running = machines.filter(({ isUp }) => isUp);
	if (!machines.some(({ address, stores }) => stores === null && !running.some((one) => one.address === address)))
		return false;
	const paths = health.summaries().find(({ minerId }) => minerId === miner)?.paths ?? [];
	return paths
		.filter(({ problem, sectors }) => problem === null && sectors > 0)
		.some(({ id }) => running.every(({ stores }) => stores?.includes(keyOfStore(id)) === false));
}

/** Only the challenged deadlines count, because stray files of other sectors can lie around for years. */
function lacksIndexEntry({ core, values, members, health }: FaultSources, miner: ActorId): boolean {
	const { unindexed } = findSoftware(members.list(), setupsIn(values), miner).setup;
	const deadlines = (unindexed.size > 0 && health.state(miner)?.deadlines) || [];
	return deadlines
		.flatMap(({ challenge, partitions }) => (challenge <= core.epoch() ? partitions : []))
		.some((partition) => sectorsToProve(partition).intersect(unindexed).size > 0);
}
