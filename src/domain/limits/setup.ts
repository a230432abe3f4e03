/** Limits of discovery, of joining a mesh and of rotating its key. */
import { KIB } from './units.ts';

export const setupLimits = {
	/** Timeout of each question that `init` asks a full node, a miner or the GPU driver. An operator is waiting. */
	discoveryMs: 10_000,
	/** Sealed files per storage path that `init` lists to find sector sizes and further miners. */
	discoverySectors: 10_000,
	/** Time to list a whole storage path, if only the sector files name the miners. */
	discoveryListingMs: 90_000,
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
	/** Default and longest grace period of a replaced mesh key. A week covers a machine that is under repair. */
	keyGraceMs: 7 * 86_400_000,
	keyGraceMostMs: 30 * 86_400_000,
	/** Mesh keys that a home keeps. The oldest unused one is dropped. They fit in `keyFileBytes`. */
	keyringKeys: 24,
	/** During a rotation: how often a node checks the grace periods and asks for the current key, and for an older key. */
	keyPollMs: 1_000,
	olderKeyPollMs: 30_000,
	/** Members that a node asks for a mesh key at once, and the time that each has to answer. */
	keySources: 3,
	keyAnswerMs: 5_000,
	/** How long a member may lack the current mesh key before `mesh-key-missing`. At most half of the grace period that is left. */
	keyLateMs: 60_000,
	/** How long a dial that found no common mesh key counts. It spans two redials. */
	keyRefusalMs: 60_000,
	/** Lifetime of a member's statement that it has the mesh key. It is renewed halfway, so it outlasts the longest grace period. */
	heldKeyEpochs: 200_000,
	/** How long `roster rotate-key` waits for the members that are up to confirm the key. */
	rotationWaitMs: 15_000,
} as const;
