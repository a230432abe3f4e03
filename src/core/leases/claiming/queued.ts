/**
 * Finds partitions that wait for a slot at a peer, and that an idle local slot would finish sooner.
 *
 * Example: a proof takes 10 minutes on both nodes, and the peer's running proof is 40% done. The peer would finish the
 * queued partition in 6 + 10 minutes. This node needs 10 and the time to gather, so hedge.ts takes the partition over.
 */

import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Partition } from '../../deadlines/index.ts';
import { publishedTimes, slotProofMs } from '../../slots/index.ts';
import type { LiveLease } from '../peers/expiry.ts';
import type { Load } from '../planning/load.ts';
import { pickSlot } from '../proving/assign-slots.ts';
import { claimOf, type LeasesContext } from '../state.ts';

const PERMILLE = 1_000;

/**
 * The peer to take the partition from, or null. Its lease must be the only one, and wait behind a running proof. The
 * gain must pay for a second gather. A node that has failed at the partition leaves it alone.
 */
export function peerToRelieve(
	state: LeasesContext,
	partition: Partition,
	load: Load,
	leases: readonly LiveLease[],
): NodeId | null {
	const [peerLease] = leases;
	if (peerLease?.lease.phase !== 'ready' || leases.length > 1) return null;
	const { failures, incomplete } = claimOf(state, partition);
	const record = state.peers.get(peerLease.node)?.record?.envelope.body;
	const running = record?.leases.filter(({ phase }) => phase === 'prove') ?? [];
	const slot = pickSlot(state, partition, load);
	if (failures + incomplete > 0 || running.length === 0 || slot === undefined) return null;
	const ownMs = slotProofMs(state, partition, slot);
	const [peerMs = ownMs] = publishedTimes(record?.estimates ?? [], partition.item.proofType);
	const furthestPermille = Math.max(...running.map(({ permille }) => permille));
	const waitMs = (peerMs * (PERMILLE - furthestPermille)) / PERMILLE;
	return ownMs + limits.gatherShareMs < waitMs + peerMs ? peerLease.node : null;
}
