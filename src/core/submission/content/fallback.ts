/**
 * The chain verifies a proof that covers a recovering sector, for many times the gas. If the fee limit or the balance
 * may not pay for that, the submitter requests a fallback proof that skips the recovering sectors. Sending it retracts
 * the recovery, and the healthy sectors keep their power (docs/development/adr/0023).
 *
 * Invariant: the fallback is sent only if the full proof cannot pay the market price, or is still missing near the
 * close.
 *
 * Example: the full proof needs 310 million gas, the fallback 24 million, and the fee limit is 1 FIL.
 *
 *     market price    the full proof costs
 *     1 nanoFIL       0.31 FIL                the full proof is sent
 *     2 nanoFIL       0.62 FIL                it is sent too, but a fallback is requested in case the price doubles
 *     4 nanoFIL       1.24 FIL                the fallback is sent
 */

import { Bitfield } from '../../../domain/bitfield.ts';
import { findShortfall } from '../../../domain/chain/fees.ts';
import { limits } from '../../../domain/limits.ts';
import type { ChainView, EventOf, RequestedProof } from '../../api.ts';
import type { Partition } from '../../deadlines/index.ts';
import { selfHasRole, senderOf } from '../../membership/index.ts';
import { bestResult } from '../../proofs/index.ts';
import { emit, isSameList, longEpochMs } from '../../runtime/index.ts';
import { paysMarket } from '../fees/funds.ts';
import { estimatedGas, expectedGas, recoveringIn } from '../fees/gas.ts';
import { isNonceUsed, liveMessageOf } from '../messages.ts';
import { nextNonce } from '../nonces/nonces.ts';
import { maySend } from '../schedule/modes.ts';
import { type Proof, progressOf, type SubmissionContext, type Uses } from '../state.ts';
import { recentOf } from '../targets.ts';
import { isUrgent, mayLand } from '../timing.ts';

/** The best result, unless only the fallback can pay. Near the close, the fallback is also better than no proof. */
export function proofToSend(state: SubmissionContext, view: ChainView, partition: Partition): Proof | null {
	const best = bestResult(state, partition)?.result ?? null;
	const { fallback, rejections } = progressOf(state, partition);
	if (fallback === null) return best;
	const skipped = fallbackSkips(state, view, partition);
	if (skipped === null) return best;
	const isNearClose = isUrgent(view.epoch, partition.item.close);
	// A healthy sector that the fallback skips has become readable, and a new fallback is on its way.
	if (!isNearClose && !fallback.skipped.isSubsetOf(skipped)) return best;
	// Our own prediction of the gas errs upwards (gas.ts). So the full proof is not given up until the full node has
	// estimated its gas, or an attempt to send it has failed.
	if (best !== null && rejections === 0 && estimatedGas(state, partition, best.skipped) === undefined) return best;
	if (!paysForVerification(state, view, partition, 1n)) return fallback;
	return best ?? (isNearClose ? fallback : null);
}

/**
 * A proof with skips may be held back for a better one, but not until rising prices make it unpayable (holds.ts). This
 * is the gas that must stay payable. It is that of the full proof, if that can be paid now and recovers more sectors
 * than it skips. Otherwise it is that of the fallback.
 */
export function gasAtStake(
	state: Uses<'manifests' | 'results' | 'submissions' | 'messages'>,
	view: ChainView,
	partition: Partition,
): number {
	const best = bestSkips(state, partition);
	const fallback = fallbackSkips(state, view, partition);
	const bestGas = expectedGas(state, view, partition, best);
	if (fallback === null) return bestGas;
	const isPayable = findShortfall({ what: 'the proof', gas: bestGas }, view, view.sender) === null;
	const recovered = fallback.size - best.size;
	return isPayable && recovered > best.size ? bestGas : expectedGas(state, view, partition, fallback);
}

/** Keeps a request open for each fallback that may be needed. */
export function requestFallbacks(state: SubmissionContext): void {
	const proofs = state.chain.views.values().flatMap((view) => {
		const isSender = view.sender.address === senderOf(state, view.miner) && selfHasRole(state, 'submitter', view.miner);
		if (!isSender || !maySend(view) || !view.challenges.some(({ recovering }) => recovering?.size)) return [];
		return recentOf(state, view).flatMap((partition) => wantedFallback(state, view, partition) ?? []);
	});
	const isSame = (a: RequestedProof, b: RequestedProof): boolean =>
		a.work.id === b.work.id && a.skipped.equals(b.skipped);
	if (isSameList(state.fallbackRequests, proofs, isSame)) return;
	state.fallbackRequests = proofs;
	emit(state, { type: 'request-proofs', proofs });
}

export function onRequestedProof(
	state: Uses<'partitions' | 'submissions'>,
	{ work, skipped, proof }: EventOf<'requested-proof'>,
): void {
	const partition = state.partitions.get(work);
	if (partition === undefined) return;
	progressOf(state, partition).fallback = { proof, skipped };
	state.dirty = true;
}

function wantedFallback(state: SubmissionContext, view: ChainView, partition: Partition): RequestedProof | null {
	const { item, posted, localView } = partition;
	if (posted || localView !== 'agrees') return null;
	const skipped = mayLand(view.epoch, item.close) ? fallbackSkips(state, view, partition) : null;
	if (skipped === null || progressOf(state, partition).fallback?.skipped.equals(skipped)) return null;
	const message = liveMessageOf(state, partition);
	if (message !== undefined && isNonceUsed(view, message)) return null;
	// A request outlasts a dip in prices, because withdrawing it would discard a running proof.
	const isRequested = state.fallbackRequests.some(({ work }) => work.id === item.id);
	if (!isRequested && paysForVerification(state, view, partition, limits.feeRoom)) return null;
	// The request is due slightly before the partition, so a prover with time for only one of them makes the fallback.
	const leftMs = Math.max(0, item.close - limits.turnEpochs - view.epoch) * longEpochMs(state.clock);
	return { work: item, skipped, leftMs };
}

/**
 * The recovering sectors and the best result's skips. Null if a fallback would be no cheaper, or would prove nothing.
 */
function fallbackSkips(state: Uses<'manifests' | 'results'>, view: ChainView, partition: Partition): Bitfield | null {
	const unreadable = bestSkips(state, partition);
	const skipped = recoveringIn(state, view, partition).union(unreadable);
	const isCheaper = skipped.size > unreadable.size;
	const provesAny = skipped.size < partition.item.sectorCount;
	return isCheaper && provesAny ? skipped : null;
}

/** True if the budget pays for the full proof at `room` times the market price. */
function paysForVerification(state: SubmissionContext, view: ChainView, partition: Partition, room: bigint): boolean {
	const nonce = liveMessageOf(state, partition)?.nonce ?? nextNonce(state, view, 0);
	const gasLimit = expectedGas(state, view, partition, bestSkips(state, partition));
	return paysMarket(state, view, { target: partition, nonce, gasLimit }, room);
}

function bestSkips(state: Uses<'results'>, partition: Partition): Bitfield {
	return bestResult(state, partition)?.result.skipped ?? Bitfield.empty;
}
