/** Limits of discovery and of joining a mesh. */
import { KIB } from './units.ts';

export const setupLimits = {
	/** Timeout of each question that `init` asks a full node, a miner or the GPU driver. An operator is waiting. */
	discoveryMs: 10_000,
	/** Sealed files per storage path that `init` lists to find the miners. */
	discoverySectors: 10_000,
	/** Default and longest lifetime of an invitation. Its record is deleted after it has been expired for the longest lifetime. */
	invitationMs: 86_400_000,
	invitationMostMs: 30 * 86_400_000,
	/** Maximum size of a join request. */
	joinRequestBytes: KIB,
	/** Concurrent connections of invited machines, and the lifetime of each. Further ones are closed and retry. */
	guestConnections: 32,
	guestMs: 15_000,
	/** Attempts to redeem an invitation, and the pause between them. The pause also applies to polls for parameters. */
	joinTries: 4,
	joinRetryMs: 1_000,
	/** Time to wait for a member that has the parameters. Members accept a new node only after they have the new roster. */
	paramsMemberWaitMs: 30_000,
} as const;
