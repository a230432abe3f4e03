/** Limits of proofs that outside systems request. */
import { msToClose } from '../chain/chain-timing.ts';

export const requestLimits = {
	/** Callers that wait on one node, including those that share a request. Each kind of PoSt has its own count. */
	requestCallers: 512,
	/** The time from a deadline's challenge to its close. No request gets more. */
	requestMs: msToClose(0),
	/** A call of no known program fails after this long without a prover. That is enough for a node to restart. */
	requestNoProverMs: 30_000,
	/** How often a node checks its open requests, and the least time between two updates of its advertised slots. */
	requestCheckMs: 250,
} as const;

/** The times that depend on which miner software calls. Each adapter supplies its own. */
export interface CallerTimes {
	/** The time from the caller's first request for a deadline to its close. Provers order requests by it. */
	readonly budgetMs: number;
	/** How long a call waits while no prover is in service, if its caller has no prover of its own. */
	readonly holdMs: number;
}
