/** Limits of discovery, of joining a mesh and of rotating its key. */
import { KIB } from './units.ts';

export const setupLimits = {
	/** Timeout of each question that `init` asks a full node, a miner or the GPU driver. An operator is waiting. */
	discoveryMs: 10_000,
	/** Maximum size of a join request. */
	joinRequestBytes: KIB,
	/** Attempts to redeem an invitation, and the pause between them. The pause also applies to polls for parameters. */
	joinTries: 4,
	joinRetryMs: 1_000,
} as const;
