import type { ActorId, DeadlineIndex, Epoch, WorkId } from '../ids.ts';

/** The recovery of one deadline's faulty sectors in one proving period. It may take several messages. */
export interface RecoveryItem {
	readonly kind: 'recovery';
	readonly id: WorkId;
	readonly miner: ActorId;
	readonly deadline: DeadlineIndex;
	/** The deadline's fault cutoff. Messages must land before it. */
	readonly close: Epoch;
}
