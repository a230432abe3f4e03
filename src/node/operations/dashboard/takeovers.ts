/** Remembers takeovers, because a lease names the holder that it replaces only while it lasts. */
import type { State } from '../../../core/poster.ts';
import type { WorkId } from '../../../domain/ids.ts';

/** Updates `takeovers`, which maps each of the core's partitions to the name of its replaced holder. */
export function noteTakeovers(
	state: Pick<State, 'heartbeat' | 'peers' | 'partitions' | 'roster'>,
	takeovers: Map<WorkId, string>,
): void {
	for (const record of [state.heartbeat.own, ...state.peers.values().map((peer) => peer.record)]) {
		for (const { work, replaces, backup } of record?.envelope.body.leases ?? []) {
			if (replaces !== null && !backup) takeovers.set(work, state.roster.byId.get(replaces)?.name ?? replaces);
		}
	}
	for (const work of takeovers.keys()) if (!state.partitions.has(work)) takeovers.delete(work);
}
