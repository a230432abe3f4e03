/** The verified result of each partition, its replication, and the rules about skipped sectors. */

export {
	applyObjections,
	isReopened,
	objectedSectors,
	objectedSectorsAt,
	objectToSkips,
	ownObjections,
	raiseObjections,
	spendObjections,
} from './objections.ts';
export { planPrefetch } from './prefetch.ts';
export { isResultExpected, offerResults, onAdvertisedResults, replicasOf } from './replication.ts';
export { proofReaders } from './restore.ts';
export {
	acceptResult,
	isSettled,
	isVerifying,
	onCandidateVerified,
	onResult,
	reportVerifierHealth,
	verifyCandidates,
} from './results.ts';
export {
	awaitedSkips,
	awaitsOnlyArrivals,
	backedSkips,
	type Hold,
	hasManySkips,
	hasRiskySkips,
	hasUnbackedSkip,
	holdOf,
	longestHold,
	noteImproving,
	reviewSkips,
} from './skips.ts';
export { type BestResult, bestResult, createProofsState, forgetProofs, type ProofsState, resultsOf } from './state.ts';
