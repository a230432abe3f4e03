/** This node's proving slots, and how long proofs take. */

export {
	evenChanceMs,
	forgetUnfinished,
	isNearlyAsFast,
	isTimed,
	learnDuration,
	learnUnfinished,
	measuredMs,
	nodeProofMs,
	onMeasured,
	onSlotTime,
	ownEstimates,
	recentProofMs,
	resetDurations,
	slotProofMs,
	slowestProofMs,
	supportsProofType,
	type Timings,
	watchdogMs,
} from './estimates.ts';
export { eligibleReserves, eligibleSlots, filterOf, generality, whyFiltered } from './filters.ts';
export { type Demand, type Fit, fitProofs, type Slot } from './fit.ts';
export { estimateOf, percentile, planningMs, publishedTimes } from './planning-time.ts';
export { slotReaders } from './restore.ts';
export { createSlotsState, isReserve, type SlotsState } from './state.ts';
export * from './status.ts';
export { closesBeforeAnyProof, isInTime, pastNoReturn, spareMs } from './time-budget.ts';
