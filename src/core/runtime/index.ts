/** Services for every module: the epoch clock, timers, the step's output, alarms and the store. */

export { alarmFacts, clearAlarm, clearAlarmsOf, expireAlarms, raiseAlarm, updateAlarm } from './alarms.ts';
export {
	currentEpoch,
	type EpochMark,
	intervalMs,
	latestEpoch,
	learnFromPeers,
	longEpochMs,
	msUntil,
	observeHead,
	reference,
	shortEpochMs,
} from './epoch-clock.ts';
export { jitter, pseudorandom, rotate } from './jitter.ts';
export { isSameList, largestGroup } from './lists.ts';
export { del, emit, ignore, logDecision, markRecordChanged, put } from './outbox.ts';
export { dropOrphans, onSetAside, restore, type StoreReader, storedStatements } from './restore.ts';
export { derived, grouped, SortedMap } from './sorted-map.ts';
export { createRuntime, type Runtime, type StatementOf } from './state.ts';
export { KEY_PREFIXES, keys, readNumbers, readStatement, writeNumbers, writeStatement } from './store.ts';
export * from './timers.ts';
