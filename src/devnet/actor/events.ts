import type { MissedPartition } from './cron.ts';

/** A SubmitWindowedPoSt that landed, whatever its exit code. */
export interface PostEvent {
	readonly kind: 'post';
	readonly miner: number;
	readonly periodStart: number;
	readonly deadline: number;
	readonly partitions: readonly number[];
	readonly exitCode: number;
}

/** A DisputeWindowedPoSt that landed. */
export interface DisputeEvent {
	readonly kind: 'dispute';
	/**
	 * `lost`: the proof was invalid. `survived`: the proof was valid. `refused`: the dispute failed for another reason.
	 */
	readonly outcome: 'lost' | 'survived' | 'refused';
}

/** A DeclareFaultsRecovered that landed. */
export interface RecoveryEvent {
	readonly kind: 'recovery';
	/** `repeated`: it names a sector that was healthy or already recovering. */
	readonly outcome: 'declared' | 'repeated' | 'failed';
}

export type ChainEvent = PostEvent | RecoveryEvent | DisputeEvent | ({ readonly kind: 'missed' } & MissedPartition);
