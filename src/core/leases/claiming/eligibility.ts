/**
 * The conditions under which this node may take a partition. Claims, backups and reserve slots all ask here. The first
 * condition that fails is the reason that the operator sees (domain/wait-reasons.ts).
 */

import type { NodeId } from '../../../domain/ids.ts';
import type { WaitReason } from '../../api.ts';
import { isClosed, manifestOf, type Partition, whyNotDue } from '../../deadlines/index.ts';
import { hasRole, isPresent, isSynced, type Peer, selfHasRole } from '../../membership/index.ts';
import { bestResult, isReopened, isResultExpected, isVerifying } from '../../proofs/index.ts';
import { isReached } from '../../runtime/index.ts';
import { closesBeforeAnyProof, eligibleSlots, measuredMs, pastNoReturn, publishedTimes } from '../../slots/index.ts';
import { liveMessageOf } from '../../submission/index.ts';
import { hasHolderToAsk, hasNothingToProve } from '../gathering/gather-sources.ts';
import { whySkip } from '../gathering/missing-sectors.ts';
import { hasReleased, servesMiner } from '../peers/peer-leases.ts';
import { delaysUnproven } from '../planning/better-proofs.ts';
import type { Load } from '../planning/load.ts';
import { wouldBeSent } from '../planning/timely-slots.ts';
import { yieldsToRequests } from '../requests/requests.ts';
import { claimOf, type LeasesContext, type Uses } from '../state.ts';
import { canProve, hasIdleSlot, whyNoSlot } from './capacity.ts';
import { isQuarantined } from './quarantine.ts';

/** Why this node cannot take the partition, regardless of other leases. Null if it can. */
export function whyNotClaim(state: LeasesContext, partition: Partition, load: Load): WaitReason | null {
	if (state.jobs.has(partition.item.id)) return 'own';
	const blocker = whyNotProve(state, partition, load) ?? whyNoSlot(state, partition);
	if (blocker !== null) return blocker;
	if (isQuarantined(state, partition, load)) return 'quarantined';
	if (closesBeforeAnyProof(state, partition) || isLeftToFasterPeer(state, partition)) return 'too-late';
	if (!isReached(state, claimOf(state, partition).retryAt)) return 'failed-recently';
	return whyNotGather(state, partition, load);
}

/** The same for a reserve slot, which the failures of the other slots do not hold back. */
export function mayTakeInReserve(state: LeasesContext, partition: Partition, load: Load): boolean {
	const { inReserve, retryAt } = claimOf(state, partition);
	if (inReserve && !isReached(state, retryAt)) return false;
	return (whyNotProve(state, partition, load) ?? whyNotGather(state, partition, load)) === null;
}

/** The reasons that apply to every slot. */
function whyNotProve(state: LeasesContext, partition: Partition, load: Load): WaitReason | null {
	const { item } = partition;
	if (!selfHasRole(state, 'prover')) return 'no-prover-role';
	if (!hasRole(state, state.config.self, 'prover', item.miner)) return 'not-my-miner';
	if (!state.config.proofTypes.includes(item.proofType)) return 'proof-type';
	if (isClosed(state, partition)) return 'past-close';
	if (partition.posted) return 'already-posted';
	// A partition with a result is proven again only if skipped sectors have become readable, no message carries the old
	// proof yet, and the unproven partitions can spare the time.
	const mayImprove =
		isReopened(state, partition) &&
		liveMessageOf(state, partition) === undefined &&
		!delaysUnproven(state, partition, load);
	if (bestResult(state, partition) !== null && !mayImprove) return 'result-known';
	// A peer's result may be about to count. Wait for it only while there would still be time to prove after all.
	const isResultComing = isVerifying(state, partition) || isResultExpected(state, partition);
	if (isResultComing && !pastNoReturn(state, partition)) return 'result-unverified';
	const blocker = whyNotDue(state, partition) ?? whyNodeNotReady(state);
	if (blocker !== null) return blocker;
	if (manifestOf(state, partition) === null) return 'no-manifest';
	return yieldsToRequests(state, partition) ? 'requests-first' : null;
}

function whyNodeNotReady(state: Uses<'identity' | 'roster' | 'catchUp'>): WaitReason | null {
	if (state.identity.stopping) return 'stopping';
	if (state.identity.cloned) return 'key-cloned';
	if (!isSynced(state)) return 'not-synced';
	return null;
}

/**
 * True if no local slot would finish in time and a peer reports that it would. If nobody would, a slow attempt is
 * better than none.
 */
function isLeftToFasterPeer(state: LeasesContext, partition: Partition): boolean {
	const { proofType } = partition.item;
	const isFastEnough = (ms: number): boolean => wouldBeSent(state, partition, ms);
	const ownTimes = eligibleSlots(state, partition).map((name) => measuredMs(state, proofType, name) ?? 0);
	if (state.slots.times.size === 0 || ownTimes.some(isFastEnough)) return false;
	const isFaster = ({ record }: Peer): boolean =>
		publishedTimes(record?.envelope.body.estimates ?? [], proofType).some(isFastEnough);
	const willTake = (id: NodeId, peer: Peer): boolean =>
		isPresent(state, id) &&
		canProve(state, id, partition) &&
		servesMiner(state, id, peer, partition) &&
		// A peer that released the partition while sectors were missing will still make the better proof.
		(isReopened(state, partition) || !hasReleased(state, id, partition));
	return state.peers.entries().some(([id, peer]) => willTake(id, peer) && isFaster(peer));
}

/** After an incomplete gather, retry only when a holder is available again or the missing sectors may be skipped. */
function whyNotGather(state: LeasesContext, partition: Partition, load: Load): WaitReason | null {
	if (hasNothingToProve(state, partition)) return 'nothing-left-to-prove';
	const { missing } = claimOf(state, partition);
	if (missing === null || hasHolderToAsk(state, partition, missing)) return null;
	// A new proof must skip fewer sectors than the existing one.
	const best = bestResult(state, partition);
	if (best !== null && missing.size >= best.result.skipped.size) return 'incomplete';
	const skipReason = whySkip(state, partition, missing, load);
	const maySkip = skipReason === 'prover-idle' ? hasIdleSlot(state) : skipReason !== null;
	return maySkip ? null : 'incomplete';
}
