/** Which partitions are due, according to the local full node and the announcements of chain nodes. */

export { onAnnouncement, onTombstone, pruneAnnouncers } from './announcements.ts';
export { announceDryRun, announceDue, cancelDryRun } from './announcer.ts';
export { applyChainView, onChainLost, onHead } from './chain-view.ts';
export { fetchManifests, manifestOf, onManifest, pruneManifests } from './manifests.ts';
export {
	byChallenge,
	byEarliestClose,
	clearClosedAlarms,
	closesWithin,
	isClosed,
	isReplicated,
	markPosted,
	partitionsAt,
	raisePartitionAlarm,
	timeLeftMs,
} from './partitions.ts';
export {
	isConfirmed,
	isOnlyWatched,
	isRejected,
	setWatchedMiners,
	soleAnnouncer,
	urgency,
	whyNotDue,
} from './quorum.ts';
export { requestsIn, suppliersOf, trackRequests } from './requests.ts';
export { deadlineReaders, partitionReader } from './restore.ts';
export { retireExpired, takeRetired } from './retention.ts';
export { createDeadlinesState, type DeadlinesState, type Partition, type Usage } from './state.ts';
