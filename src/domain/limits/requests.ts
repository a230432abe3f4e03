/** Limits of proofs that outside systems request. */

export const requestLimits = {
	/** Callers that wait on one node, including those that share a request. Each kind of PoSt has its own count. */
	requestCallers: 512,
	/** The time from a deadline's challenge to its close. No request gets more. */
	requestMs: 2_400_000,
	/** Lotus starts 1 epoch after the challenge, which leaves 79. */
	requestLotusMs: 2_370_000,
	/** Damocles starts 10 epochs after the challenge, which leaves 70. */
	requestDamoclesMs: 2_100_000,
	/** Curio starts when the deadline opens, which leaves 60 epochs. */
	requestCurioMs: 1_800_000,
	/** A call from a Lotus without a fallback fails after this long without a prover. Another node may reach one. */
	requestLotusHoldMs: 240_000,
	/** The same for a caller of no known kind. It is enough for a node to restart. */
	requestNoProverMs: 30_000,
	/** How often a node checks its open requests, and the least time between two updates of its advertised slots. */
	requestCheckMs: 250,
} as const;

export interface CallerTimes {
	/** The time from the caller's first request for a deadline to its close. Provers order requests by it. */
	readonly budgetMs: number;
	/** How long a call waits while no prover is in service, if its caller has no prover of its own. */
	readonly holdMs: number;
}

const { requestMs, requestLotusMs, requestDamoclesMs, requestCurioMs, requestLotusHoldMs, requestNoProverMs } =
	requestLimits;

/** Lotus retries without limit. Curio and Damocles give up after a few errors. */
const CALLERS: Readonly<Record<string, CallerTimes>> = {
	lotus: { budgetMs: requestLotusMs, holdMs: requestLotusHoldMs },
	damocles: { budgetMs: requestDamoclesMs, holdMs: requestDamoclesMs },
	curio: { budgetMs: requestCurioMs, holdMs: requestCurioMs },
};

export function callerTimes(source: string): CallerTimes {
	return CALLERS[source] ?? { budgetMs: requestMs, holdMs: requestNoProverMs };
}
