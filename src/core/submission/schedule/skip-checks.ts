/**
 * A skip is unbacked if a holder of the sector has not confirmed that it cannot read it. Before a result with such
 * skips is signed, a submitter requests those sectors from their holders. A holder that can read them may not have
 * objected, for example because it never received the result.
 *
 * Invariant: only a vanilla proof that verifies leads to an objection. Signing never waits for an answer.
 *
 * Example: a result skips 20 sectors, and their holder has said nothing. The submitter requests 16 of them, and the
 * holder delivers one. The submitter objects to that skip, and the partition is proven again.
 */

import type { Objection } from '../../../codec/mesh/record.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { EventOf } from '../../api.ts';
import { isClosed, manifestOf, type Partition } from '../../deadlines/index.ts';
import { isReachable, selfHasRole } from '../../membership/index.ts';
import {
	backedSkips,
	bestResult,
	isReopened,
	objectedSectorsAt,
	raiseObjections,
	resultsOf,
} from '../../proofs/index.ts';
import { emit, epochNow, isReached, logDecision } from '../../runtime/index.ts';
import { holdersOf, holdingsOf, noteFailedAttempt } from '../../sectors/index.ts';
import { liveMessageOf } from '../messages.ts';
import { progressOf, type SubmissionContext, type Uses } from '../state.ts';
import { rankStep } from '../timing.ts';
import { availableSubmitters } from './turns.ts';

/** Skipped sectors that a submitter requests per check (0.4 MB). One delivered sector reopens the partition. */
export const QUESTION_SECTORS = 16;

interface SectorRequest {
	readonly peer: NodeId;
	readonly sectors: Bitfield;
}

/** Starts requests, most urgent partition first, with one in flight per partition. */
export function checkSkips(state: SubmissionContext, partitions: readonly Partition[]): void {
	if (!selfHasRole(state, 'submitter') || state.identity.stopping) return;
	let inFlight = 0;
	const toCheck: Partition[] = [];
	for (const partition of partitions) {
		if (progressOf(state, partition).skipChecks.open !== null) inFlight++;
		else if ((bestResult(state, partition)?.result.skipped.size ?? 0) > 0 && isOwnTurn(state, partition))
			toCheck.push(partition);
	}
	toCheck.sort((a, b) => a.item.close - b.item.close || (a.item.id < b.item.id ? -1 : 1));
	for (const partition of toCheck) {
		if (inFlight >= limits.questions) return;
		const request = nextRequest(state, partition);
		if (request === null) continue;
		inFlight++;
		progressOf(state, partition).skipChecks.open = request;
		const { peer, sectors } = request;
		logDecision(state, 'ask', 'unbacked-skip', { work: partition.item.id, peer, facts: { sectors: sectors.size } });
		emit(state, { type: 'ask-holder', work: partition.item, peer, sectors });
	}
}

export function isCheckingSkips(state: Uses<'submissions'>, { item }: Partition): boolean {
	return state.submissions.get(item.id)?.skipChecks.open != null;
}

/** True if a better result could still be submitted, and the better-ranked submitters have had their turn. */
function isOwnTurn(state: SubmissionContext, partition: Partition): boolean {
	const { item, localView, posted } = partition;
	const results = resultsOf(state, partition);
	if (item.kind !== 'post' || localView !== 'agrees' || posted || isClosed(state, partition)) return false;
	if (!selfHasRole(state, 'submitter', item.miner) || manifestOf(state, partition) === null) return false;
	if (isReopened(state, partition) || liveMessageOf(state, partition) !== undefined) return false;
	const epoch = epochNow(state);
	const rank = availableSubmitters(state, partition).indexOf(state.config.self);
	return epoch - (results.best?.storedEpoch ?? epoch) >= rank * rankStep(epoch, item.close);
}

/** Prefers sectors not yet requested from a holder. Each sector is requested from it at most twice. */
function nextRequest(state: SubmissionContext, partition: Partition): SectorRequest | null {
	const { miner } = partition.item;
	const { attempts } = progressOf(state, partition).skipChecks;
	const skipped = bestResult(state, partition)?.result.skipped ?? Bitfield.empty;
	const unbacked = skipped.subtract(backedSkips(state, partition, skipped));
	let retry: SectorRequest | null = null;
	for (const peer of holdersOf(state, miner, unbacked)) {
		const failed = attempts.get(peer);
		if (peer === state.config.self || !isReachable(state, peer)) continue;
		if (failed !== undefined && !isReached(state, failed.retryAt)) continue;
		const held = (holdingsOf(state, peer, miner) ?? Bitfield.empty).intersect(unbacked);
		const askable = held.subtract(failed?.twice ?? Bitfield.empty).subtract(objectedSectorsAt(state, partition, peer));
		const neverAsked = askable.subtract(failed?.once ?? Bitfield.empty);
		if (neverAsked.size > 0) return { peer, sectors: firstBatch(neverAsked) };
		if (askable.size > 0) retry ??= { peer, sectors: firstBatch(askable) };
	}
	return retry;
}

function firstBatch(sectors: Bitfield): Bitfield {
	return Bitfield.of([...sectors].slice(0, QUESTION_SECTORS));
}

/** Objects to the skipped sectors that the holder delivered, and returns the new objections. */
export function onHolderAnswered(
	state: Uses<'roster' | 'partitions' | 'results' | 'objections' | 'submissions'>,
	{ work: id, peer, ok, asked }: EventOf<'holder-answered'>,
): readonly Objection[] {
	const partition = state.partitions.get(id);
	const request = partition && progressOf(state, partition).skipChecks.open;
	if (partition === undefined || request?.peer !== peer) return [];
	const { skipChecks } = progressOf(state, partition);
	skipChecks.open = null;
	state.dirty = true;
	// If a local problem prevented the request, no sector counts as tried. The next request still waits.
	const undelivered = asked ? request.sectors.subtract(ok) : Bitfield.empty;
	noteFailedAttempt(state, skipChecks.attempts, peer, undelivered, false);
	const skipped = bestResult(state, partition)?.result.skipped ?? Bitfield.empty;
	const delivered = ok.intersect(skipped);
	return delivered.size > 0 ? raiseObjections(state, partition, delivered, peer, 'holder-delivered') : [];
}
