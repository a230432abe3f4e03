/**
 * Decides who proves which partition, and runs this node's jobs from claim to result. A prover publishes a lease for
 * each job. Leases are advisory: they delay other provers and never forbid a proof.
 *
 * Start with scheduler.ts, which runs the rules in order. state.ts and jobs.ts define a job, and restore.ts and reset.ts
 * handle the stored claims. Each folder answers one question:
 *
 *     peers/       what the others do      peer-leases, expiry, copies, conflicts
 *     planning/    how much time is left   unproven, running-proofs, mesh-slots, pools, load, late-partitions,
 *                                          better-proofs, overload, timely-slots, timely-proofs
 *     claiming/    what to take, and when  eligibility, quarantine, capacity, turns, claim, hedge, queued, reserve
 *     gathering/   which sectors to prove  gather, gather-*, missing-sectors, skip-sectors
 *     proving/     in which slot           assign-slots, preemption, prove
 *     requests/    what a caller is told   requests, request-reports, request-times
 *
 * T is the planning time of one proof, which ../slots owns. Two moments follow from it. From the point of no return, a
 * second prover backs a proof up. From the latest start, a prover stops waiting for missing sectors.
 *
 * In the examples, a deadline closes at epoch 160, and its safety margin begins at 152. The provers p1, p2 and p3 rank
 * in that order. docs/development/protocol.md lists the rules with their figures.
 */

export { isAwaitingTurn } from './claiming/claim.ts';
export { whyNotClaim } from './claiming/eligibility.ts';
export { reportCrashes } from './claiming/quarantine.ts';
export { claimDelayMs } from './claiming/turns.ts';
export { retryHolder, retryObjectedHolders, updateHoldings } from './gathering/gather-sources.ts';
export { onGatherEnded, onGathered, onGatherLost } from './gathering/gather-streams.ts';
export { discardTimings, endBackoffs, releaseAll, releaseSlotless } from './jobs.ts';
export { contenders, ownLease } from './peers/conflicts.ts';
export { liveLeases } from './peers/expiry.ts';
export { indexLeases, pruneProvers } from './peers/peer-leases.ts';
export { currentLoad, type Load } from './planning/load.ts';
export { checkOverload } from './planning/overload.ts';
export { timelyProofs } from './planning/timely-proofs.ts';
export {
	onBestResult,
	onOwnProofVerified,
	onProved,
	onProveFailed,
	onProveProgress,
	retryOwnVerifications,
} from './proving/prove.ts';
export { type RequestOutcome, requestOutcome, requestProgress } from './requests/request-reports.ts';
export {
	type CallerDeadline,
	currentRandomness,
	type NeededProof,
	type RequestedDeadline,
	requestedDeadline,
} from './requests/requested-deadline.ts';
export { onShadowMiners } from './requests/requests.ts';
export { resetClaims } from './reset.ts';
export { leaseReaders } from './restore.ts';
export { scheduleJobs } from './scheduler.ts';
export { createLeasesState, forgetClaim, type LeasesContext, type LeasesState } from './state.ts';
