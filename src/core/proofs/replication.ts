/**
 * A finished proof, called a result, must survive the death of its prover and reach a submitter. Each node lists the
 * results that it has stored in the `have` field of its heartbeat record. That list has two readers:
 *
 * 1. The prover takes it as a receipt, and publishes its result again until enough nodes have it (`offerResults`).
 * 2. A node that missed the result learns that it exists, and fetches it instead of proving again
 * (`onAdvertisedResults`).
 */

import type { NodeRecord } from '../../codec/mesh/record.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { ChallengeKey } from '../../domain/work.ts';
import { isClosed, type Partition, partitionsAt } from '../deadlines/index.ts';
import { hasRole, isPeerPresent, publish } from '../membership/index.ts';
import { isReached, logDecision, wakeAtNextTick } from '../runtime/index.ts';
import { bestResult, resultsOf, type Uses } from './state.ts';

/** Interval and maximum count for republishing a result that has too few replicas. */
export const OFFER_MS = 5_000;
export const MAX_OFFERS = 20;
/** Replicas of a result, including one on a submitter, before its prover stops republishing it. */
export const RESULT_REPLICAS = 3;

/** Compares a peer's `have` list with its previous one. Returns true if it adds a result that this node lacks. */
export function onAdvertisedResults(
	state: Uses<'partitions' | 'results'>,
	before: NodeRecord['have'],
	have: NodeRecord['have'],
): boolean {
	if (state.config.keys === null || have.length === 0 || have === before) return false;
	const added = new Map<ChallengeKey, Bitfield>();
	let cursor = 0;
	for (const { key, partitions } of have) {
		// Both lists are sorted by challenge key, so one pass through `before` finds each earlier entry.
		let entry = before[cursor];
		while (entry !== undefined && entry.key !== key && entry.key < key) entry = before[++cursor];
		const listedBefore = entry?.key === key ? entry.partitions : Bitfield.empty;
		if (entry?.key === key) cursor++;
		if (!partitions.equals(listedBefore)) added.set(key, partitions.subtract(listedBefore));
	}
	if (added.size === 0) return false;
	const lacking = [...added]
		.flatMap(([key, partitions]) => partitionsAt(state, key, partitions))
		.filter((partition) => bestResult(state, partition) === null);
	if (lacking.length === 0) return false;
	for (const partition of lacking) resultsOf(state, partition).advertisedAt ??= state.now;
	// Wait for the next tick, because the result may still arrive by gossip.
	wakeAtNextTick(state);
	return true;
}

/** True if a peer advertised a result within the last two sync rounds. Waiting for it is better than proving again. */
export function isResultExpected(state: Uses<'results'>, partition: Partition): boolean {
	const { best, advertisedAt } = resultsOf(state, partition);
	return best === null && advertisedAt !== null && !isReached(state, advertisedAt + 2 * limits.syncMs);
}

/** The present members that have stored a result for the partition, including this node. */
export function replicasOf(state: Uses<'peers' | 'results'>, partition: Partition): readonly NodeId[] {
	const { key, partition: index } = partition.item;
	const holders: NodeId[] = [];
	for (const [id, peer] of state.peers) {
		const have = peer.record?.envelope.body.have;
		const holds = have?.some((entry) => entry.key === key && entry.partitions.has(index));
		if (holds === true && isPeerPresent(state, peer)) holders.push(id);
	}
	return bestResult(state, partition) === null ? holders : [...holders, state.config.self];
}

/** Republishes this node's results until they are acknowledged. */
export function offerResults(
	state: Uses<'identity' | 'roster' | 'peers' | 'results'>,
	partitions: readonly Partition[],
): void {
	for (const partition of partitions) {
		const results = resultsOf(state, partition);
		const { best, offeredAt, offers, acknowledged } = results;
		if (best === null || acknowledged || best.statement.envelope.from !== state.config.self) continue;
		if (isAcknowledged(state, partition)) {
			results.acknowledged = true;
			logDecision(state, 'result-acknowledged', 'enough-copies', { work: partition.item.id });
		} else if (offers < MAX_OFFERS && isReached(state, offeredAt + OFFER_MS) && !isClosed(state, partition)) {
			results.offers++;
			results.offeredAt = state.now;
			publish(state, { kind: 'res', body: best.result });
		}
	}
}

/** True once `RESULT_REPLICAS` nodes including a submitter have the result, or all nodes that can verify it do. */
function isAcknowledged(state: Uses<'roster' | 'peers' | 'results'>, partition: Partition): boolean {
	const replicas = replicasOf(state, partition);
	const verifyingPeers: NodeId[] = [];
	for (const [id, peer] of state.peers) {
		if (peer.record?.envelope.body.keys != null && isPeerPresent(state, peer)) verifyingPeers.push(id);
	}
	if (replicas.length >= verifyingPeers.length + 1) return true;
	const isSubmitter = (id: NodeId): boolean => hasRole(state, id, 'submitter', partition.item.miner);
	return replicas.length >= RESULT_REPLICAS && (replicas.some(isSubmitter) || !verifyingPeers.some(isSubmitter));
}
