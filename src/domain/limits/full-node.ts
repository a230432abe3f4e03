/** Limits for calls to a full node. */
import { KIB } from './units.ts';

export const fullNodeLimits = {
	/** After one full node answers a check or refuses a message, the others have this long to answer. */
	chainOthersMs: 5_000,
	/** A rate limit that refuses every call for this long is an outage. It may count the calls of a whole minute. */
	rateLimitMs: 90_000,
	/** Maximum size of an ordinary response. Parsing it blocks the event loop for at most 20 ms. */
	chainAnswerBytes: 4 * KIB * KIB,
	/** A member has this long to receive a roster, and to find the sectors and the key of a new miner. */
	roleCheckWaitMs: 3_000,
	/** Timeout of a member's answer to `roster miner`. */
	roleCheckMs: 10_000,
} as const;
