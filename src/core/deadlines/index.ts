/** Which partitions are due, according to the local full node and the announcements of chain nodes. */

export { onAnnouncement, onTombstone, pruneAnnouncers } from './announcements.ts';
export { announceDryRun, announceDue, cancelDryRun } from './announcer.ts';
export { applyChainView, onChainLost, onHead } from './chain-view.ts';
export { fetchManifests, manifestOf, onManifest, pruneManifests } from './manifests.ts';
export {
	byClose,
	byRoot,
	clearClosedAlarms,
	closesWithin,
	compareCloses,
	isClosed,
	isReplicated,
	markPosted,
	partitionsAt,
	partitionsIn,
	partitionsOf,
	postpone,
	raisePartitionAlarm,
	recentPartitions,
	timeLeftMs,
} from './partitions.ts';
export {
	isConfirmed,
	isOnlyWatched,
	isRejected,
	orderingClose,
	setWatchedMiners,
	soleAnnouncer,
	tierOf,
	urgency,
	whyNotDue,
} from './quorum.ts';
export { requestsIn, suppliersOf, trackRequests } from './requests.ts';
export { deadlineReaders, partitionReader } from './restore.ts';
export { retireExpired, takeRetired } from './retention.ts';
export { createDeadlinesState, type DeadlinesState, type Partition, type Usage } from './state.ts';
