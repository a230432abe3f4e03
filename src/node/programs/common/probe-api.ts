import type { Bitfield } from '../../../domain/bitfield.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { RpcTarget } from '../../../miner-protocols/rpc-client.ts';
import type { Http } from '../../../ports/http.ts';

/** Why one server cannot work. `title` says what follows if no other server replaces it. */
export interface Problem {
	readonly title: string;
	readonly reason: string;
	readonly advice: string;
	/** The machine runs, and this repair comes before any restart. */
	readonly needsNoStart?: boolean;
	/** The machine can still mine blocks. */
	readonly sparesBlocks?: boolean;
	/** Set if it may still send proofs, which skip these sectors. */
	readonly skipped?: Bitfield | undefined;
}

export interface ApiAnswer {
	/** The miners that the machine works for. Absent if it does not tell. */
	readonly miners?: readonly ActorId[];
	/** Changes with each start of its process. We only compare it, so a wrong clock does no harm. Absent if it does not tell. */
	readonly session?: string | undefined;
	/** Its address in `Program.listMachines`, which may differ from the one at which we reach it. */
	readonly listedAs?: string | undefined;
	/** Why it can do nothing at all. */
	readonly problem?: Problem;
	/** Why it makes no WindowPoSt, although it runs. */
	readonly idle?: Problem;
	/** It runs without the task for WindowPoSt. Absent if it does not tell. */
	readonly isOff?: boolean;
	/** False for a machine of a cluster that has only other tasks. */
	readonly minesBlocks?: boolean;
	/** Whether it reaches its full node. Absent if it does not tell. */
	readonly hasFullNode?: boolean;
}

/** A request to one machine of the miner software. */
export type AskMachine<T> = (target: RpcTarget, http: Pick<Http, 'post'>, signal: AbortSignal) => Promise<T>;

/**
 * Asks one machine of the miner software whether it can work. Each program implements this, and monitoring calls it in
 * rounds (software-watch.ts). Rejects like `RpcClient.call` if the machine does not answer.
 */
export type ProbeApi = AskMachine<ApiAnswer>;
