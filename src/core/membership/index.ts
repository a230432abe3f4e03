/** Who is in the mesh, who is alive, and how members rank for a task. */

export {
	connectedPeers,
	healthChange,
	isClearlyAlive,
	isPeerPresent,
	isPresent,
	isReachable,
	isSilentFor,
	leaseTimeoutMs,
	onConnected,
	onDisconnected,
	onProbed,
	probeSilent,
	recordExpiresAt,
	scaleByHealth,
	scheduleProbe,
	updateHealth,
	wasPaused,
} from './failure-detector.ts';
export {
	beginCatchUp,
	beginIncarnation,
	beginShutdown,
	detectClone,
	isNewer,
	isSynced,
	noteSyncCompleted,
	publish,
	type Version,
} from './identity.ts';
export { observePeerEpoch } from './mesh-epoch.ts';
export { creditPeer, distrustPeer, isDistrusted, updatePeer } from './peers.ts';
export { preference, ranking } from './ranking.ts';
export { membershipReaders } from './restore.ts';
export { acknowledge, hasQuietRoles, isLarge, isNeighbour, recordPauseMs } from './roll-call.ts';
export * from './roster.ts';
export { createMembershipState, type MembershipState, type Peer, peerOf } from './state.ts';
