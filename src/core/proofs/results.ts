/**
 * A result is a prover's published proof of a partition, with the sectors that it skips. It is a candidate until this
 * node has verified it, and only then is it stored, served or submitted. Each partition keeps its best result. A peer
 * that publishes an invalid one is distrusted: its results are ignored for about a day.
 *
 * A peer's result passes through `onResult`, `verifyCandidates` and `onCandidateVerified`, and ends in `acceptResult`
 * or `rejectResult`. This node's own proof is verified by its job, and goes straight to `acceptResult`.
 */

import { resultHash } from '../../codec/mesh/work-id.ts';
import { type Epoch, type Hex32, type NodeId, epoch as toEpoch } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { EventOf } from '../api.ts';
import {
	isClosed,
	isOnlyWatched,
	isRejected,
	manifestOf,
	type Partition,
	raisePartitionAlarm,
} from '../deadlines/index.ts';
import { acknowledge, creditPeer, distrustPeer, hasRole, isDistrusted } from '../membership/index.ts';
import {
	clearAlarm,
	currentEpoch,
	emit,
	ignore,
	isReached,
	keys,
	logDecision,
	put,
	type Runtime,
	raiseAlarm,
	type StatementOf,
	writeStatement,
} from '../runtime/index.ts';
import { replicasOf } from './replication.ts';
import { reportSkips } from './skips.ts';
import { type BestResult, bestResult, type Candidate, type ProofsContext, resultsOf, type Uses } from './state.ts';

/** Invalid results remembered per partition. An older one is verified again if it is repeated. */
const MAX_BAD_RESULTS = 256;
/** Results of closed deadlines are verified last. */
const LOWEST_PRIORITY = toEpoch(Number.MAX_SAFE_INTEGER);

/** Negative if `a` is better: fewer skipped sectors, then the lower hash. */
export function compareResults(a: Pick<BestResult, 'result' | 'hash'>, b: Pick<BestResult, 'result' | 'hash'>): number {
	const skips = a.result.skipped.size - b.result.skipped.size;
	return skips !== 0 ? skips : a.hash < b.hash ? -1 : a.hash > b.hash ? 1 : 0;
}

/** Queues a result for verification. `stored` means that it was restored from this node's store. */
export function onResult(
	state: Uses<'roster' | 'peers' | 'partitions' | 'results' | 'unverified'>,
	statement: StatementOf<'res'>,
	stored = false,
): void {
	const { from, body } = statement.envelope;
	const partition = state.partitions.get(body.work);
	if (partition === undefined) {
		ignore(state, 'result-of-unknown-work');
		return;
	}
	if (!hasRole(state, from, 'prover', partition.item.miner)) {
		ignore(state, 'result-without-role');
		return;
	}
	const hash = resultHash(body.proof, body.skipped);
	const { best, invalid, candidates } = resultsOf(state, partition);
	if (invalid.includes(hash)) {
		ignore(state, 'result-known-bad');
		return;
	}
	// A stored result passed verification here before, so verify it again even if its author is now distrusted.
	if (!stored && isDistrusted(state, from) && !isVouchedFor(state, partition)) {
		ignore(state, 'result-of-distrusted');
		return;
	}
	if (candidates.has(hash)) return;
	if (best !== null && compareResults({ result: body, hash }, best) >= 0) {
		ignore(state, 'result-not-better');
		return;
	}
	if (candidates.size >= limits.candidates) {
		ignore(state, 'too-many-candidates');
		return;
	}
	candidates.set(hash, { statement, result: body, stored, verifying: false, retryAt: state.now });
	state.unverified.set(body.work, true);
	state.dirty = true;
}

/**
 * True if a trusted peer has verified a result that this node lacks. That result may come from an author whom only this
 * node distrusts. Nobody would prove the partition again, so this node must consider it after all.
 */
function isVouchedFor(state: Uses<'peers' | 'results'>, partition: Partition): boolean {
	return bestResult(state, partition) === null && replicasOf(state, partition).some((id) => !isDistrusted(state, id));
}

/**
 * Starts verifications, most urgent first, since a restarted node has a day of results to verify. Each author gets one
 * at a time, so a flood delays only its sender.
 */
export function verifyCandidates(
	state: Uses<'peers' | 'partitions' | 'manifests' | 'results' | 'unverified' | 'watchedMiners'>,
): void {
	const busyAuthors = new Set<NodeId>();
	const waiting: {
		readonly partition: Partition;
		readonly priority: Epoch;
		readonly hash: Hex32;
		readonly candidate: Candidate;
	}[] = [];
	let running = 0;
	for (const id of state.unverified.keys()) {
		const partition = state.partitions.get(id);
		if (partition === undefined || resultsOf(state, partition).candidates.size === 0) {
			state.unverified.delete(id);
			continue;
		}
		const priority = isClosed(state, partition) ? LOWEST_PRIORITY : partition.item.close;
		for (const [hash, candidate] of resultsOf(state, partition).candidates) {
			if (candidate.verifying) {
				running++;
				busyAuthors.add(candidate.statement.envelope.from);
			} else waiting.push({ partition, priority, hash, candidate });
		}
	}
	if (running + waiting.length === 0) clearNeedlessVerifierAlarm(state);
	if (state.config.keys === null) return;
	waiting.sort((a, b) => a.priority - b.priority);
	for (const { partition, hash, candidate } of waiting) {
		const { from } = candidate.statement.envelope;
		if (running >= limits.verifications) return;
		const sectors = manifestOf(state, partition);
		if (busyAuthors.has(from) || sectors === null || !isReached(state, candidate.retryAt)) continue;
		const { skipped, proof } = candidate.result;
		if (!skipped.isSubsetOf(sectors) || skipped.size === sectors.size) {
			rejectResult(state, partition, hash, from);
			continue;
		}
		candidate.verifying = true;
		running++;
		busyAuthors.add(from);
		emit(state, { type: 'verify', work: partition.item, hash, proof, skipped });
	}
}

/**
 * `verifier-unavailable` normally ends with the next verification that works. Once every open partition has its proof,
 * none may follow, so it is cleared here. If the verifier is still broken, the rehearsal reports that.
 */
function clearNeedlessVerifierAlarm(state: Uses<'partitions' | 'results' | 'watchedMiners'>): void {
	const needsProof = (one: Partition): boolean =>
		!isClosed(state, one) && !isOnlyWatched(state, one) && resultsOf(state, one).best === null;
	if (state.alarms.has(`verifier-unavailable/${state.config.self}`) && !state.partitions.values().some(needsProof))
		clearAlarm(state, 'verifier-unavailable', state.config.self);
}

export function reportVerifierHealth(state: Runtime, { verdict }: EventOf<'verified'>): void {
	if (verdict === 'unavailable') raiseAlarm(state, 'verifier-unavailable', state.config.self, {});
	else clearAlarm(state, 'verifier-unavailable', state.config.self);
}

/** Applies a verification to a candidate. Returns the result if it became the best one. */
export function onCandidateVerified(
	state: ProofsContext,
	partition: Partition,
	{ hash, verdict }: EventOf<'verified'>,
): BestResult | null {
	const { candidates } = resultsOf(state, partition);
	const candidate = candidates.get(hash);
	if (candidate === undefined) return null;
	candidate.verifying = false;
	if (verdict === 'unavailable') {
		candidate.retryAt = state.now + limits.verifyRetryMs;
		return null;
	}
	candidates.delete(hash);
	if (verdict === 'good') return acceptResult(state, partition, candidate.statement, hash, candidate.stored);
	rejectResult(state, partition, hash, candidate.statement.envelope.from);
	return null;
}

/** Stores a verified result and returns it. Returns null if it is no better than the current one. */
export function acceptResult(
	state: ProofsContext,
	partition: Partition,
	statement: StatementOf<'res'>,
	hash: Hex32,
	stored: boolean,
): BestResult | null {
	const { item } = partition;
	const results = resultsOf(state, partition);
	const result = statement.envelope.body;
	if (results.best !== null && compareResults({ result, hash }, results.best) >= 0) return null;
	const before = results.best;
	const hasSameSkips = before?.result.skipped.size === result.skipped.size;
	const storedEpoch = hasSameSkips ? before.storedEpoch : currentEpoch(state.clock, state.now);
	results.best = { statement, result, hash, storedEpoch };
	results.offers = 0;
	results.offeredAt = state.now;
	results.acknowledged = false;
	state.digestRevision++;
	if (!stored) put(state, keys.result(item.id), writeStatement(statement));
	const { from } = statement.envelope;
	acknowledge(state, from);
	const reason = before === null ? 'first' : 'better';
	logDecision(state, 'result-stored', stored ? 'recovered' : reason, {
		work: item.id,
		peer: from,
		facts: { skipped: result.skipped.size, proveMs: result.proveMs },
	});
	creditPeer(state, from);
	reportSkips(state, partition);
	return results.best;
}

function rejectResult(
	state: Uses<'peers' | 'partitions' | 'results'>,
	partition: Partition,
	hash: Hex32,
	from: NodeId,
): void {
	const results = resultsOf(state, partition);
	results.candidates.delete(hash);
	results.invalid = [hash, ...results.invalid].slice(0, MAX_BAD_RESULTS);
	logDecision(state, 'result-refused', 'does-not-verify', { work: partition.item.id, peer: from });
	raisePartitionAlarm(state, 'bad-result', from, { work: partition.item.id });
	// Distrust is counted in epochs, so it would never end in a mesh that only serves requests.
	if (from === state.config.self || partition.item.kind === 'request') return;
	dropCandidatesFrom(state, from);
	distrustPeer(state, from);
}

/** Drops a distrusted author's queued results, so that they cannot crowd out valid ones. */
function dropCandidatesFrom(state: Uses<'results'>, author: NodeId): void {
	for (const results of state.results.values()) {
		for (const [hash, { statement, stored, verifying }] of results.candidates) {
			if (statement.envelope.from === author && !stored && !verifying) results.candidates.delete(hash);
		}
	}
}

/** True while a result is being verified. That takes milliseconds, so it is worth waiting for. */
export function isVerifying(state: Uses<'results'>, partition: Partition): boolean {
	const results = resultsOf(state, partition);
	return results.candidates.size > 0 && results.candidates.values().some(({ verifying }) => verifying);
}

/** True if no proof work is left: the partition is not due, or it has a replicated result without skips. */
export function isSettled(state: Uses<'roster' | 'results'>, partition: Partition): boolean {
	const { best, candidates, acknowledged } = resultsOf(state, partition);
	if (candidates.size > 0) return false;
	if (best === null) return isRejected(state, partition);
	return best.result.skipped.size === 0 && (acknowledged || best.statement.envelope.from !== state.config.self);
}
