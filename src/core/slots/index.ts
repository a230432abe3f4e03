/** This node's proving slots, and how long proofs take. */

export {
	halfProofMs,
	isTimed,
	learnDuration,
	measuredIn,
	onMeasured,
	onSlotTime,
	ownEstimates,
	percentile,
	proofEstimate,
	raiseSlotEstimate,
	resetDurations,
	slotEstimate,
	speedRank,
	supportsProofType,
	watchdogEstimate,
} from './estimates.ts';
export { eligibleReserves, eligibleSlots, filterOf, generality, whyFiltered } from './filters.ts';
export { type Demand, type Fit, fitProofs, type Slot } from './fit.ts';
export { slotReaders } from './restore.ts';
export { createSlotsState, type Estimate, isReserve, type SlotsState } from './state.ts';
export {
	drainSlots,
	freeSlot,
	hasFailedLast,
	hasFailedRetry,
	isFailing,
	mainSlotOf,
	occupySlot,
	onOwnProver,
	onSlotState,
	onSlots,
	ownCapacity,
} from './status.ts';
export { endsInTime, isInTime, isTooLate, pastNoReturn, spareMs, timelySlots } from './time-budget.ts';
