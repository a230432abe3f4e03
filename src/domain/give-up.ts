import type { Bitfield } from './bitfield.ts';
import type { ActorId, Epoch } from './ids.ts';

/** An operator's decision to stop waiting for sectors that cannot be read, or to wait for them again. */
export interface GiveUp {
	readonly miner: ActorId;
	/** Orders the decisions of all members. */
	readonly version: number;
	readonly undo: boolean;
	readonly sectors: Bitfield;
	/** The decision applies to deadlines that close no later than this epoch. */
	readonly lastClose: Epoch;
}
