/** Keeps peers up to date with heartbeat records and anti-entropy. */

export { driveSync, onPullAsked, onPulled, onSyncAnswered, onSyncAsked, requestSync, resync } from './anti-entropy.ts';
export { publishRecord, repeatRecord } from './heartbeat.ts';
export { onRecord } from './peer-records.ts';
export { createSyncState, type SyncState } from './state.ts';
