/**
 * Raises `deadline-missed` for a partition whose deadline closed without a proof on chain. The actor forgets at the
 * close which partitions were posted, so no view shows a proof that landed in the last tipset.
 *
 * Invariant: the alarm is only for a partition that this node's own view showed as due and unproven. Before raising it,
 * the node asks the chain once more.
 *
 * Example: a deadline closes at epoch 160, and the view of 159 shows partition 0 as unproven. At 165 the node searches
 * for each of its messages, and reads the deadline's final PostSubmissions. It raises the alarm if neither shows a
 * proof. If those queries keep failing, it raises the alarm from 180.
 */

import { limits } from '../../../domain/limits.ts';
import { ALARMS, CODES } from '../../../domain/monitoring/alarms.ts';
import type { ChainView, EventOf } from '../../api.ts';
import { markPosted, type Partition, partitionsIn, partitionsOf, raisePartitionAlarm } from '../../deadlines/index.ts';
import { alarmFacts, clearAlarm, del, emit, keys, put, type Runtime, writeNumbers } from '../../runtime/index.ts';
import { isInvalid, messagesFor } from '../messages.ts';
import { type Message, progressOf, type Uses } from '../state.ts';
import { includedAt } from '../status.ts';
import { searchMessage } from './inclusion.ts';

/** The alarms that warn of a miss also end when the chain shows the partition's proof, whoever submitted it. */
const WARNINGS = CODES.filter((code) => ALARMS[code].ends === 'close');

/** Raises `deadline-missed` at the first view that is late enough to be sure, even after a restart. */
export function detectMissed(state: Uses<'partitions' | 'submissions' | 'messages'>, view: ChainView): void {
	for (const partition of partitionsOf(state, view.miner)) {
		const { item, localView, posted } = partition;
		const { id } = item;
		if (posted) for (const code of WARNINGS) clearAlarm(state, code, id);
		if (view.epoch < item.close && localView !== 'unknown')
			setWatched(state, partition, localView === 'agrees' && !posted);
		if (!progressOf(state, partition).watched || view.epoch < item.close + limits.confirmationEpochs) continue;
		const messages = messagesFor(state, partition);
		if (messages.some((message) => includedAt(message) !== null)) {
			setWatched(state, partition, false);
			clearAlarm(state, 'deadline-missed', id);
			continue;
		}
		// Each call starts its query, so both are made before either answer is awaited.
		const isSearching = awaitsLookup(state, view, partition, messages);
		const isLookingBack = awaitsLookBack(state, view, partition);
		if (isSearching || isLookingBack) continue;
		raisePartitionAlarm(state, 'deadline-missed', id, { close: item.close, reason: whyMissed(item.close, messages) });
	}
}

function whyMissed(close: number, messages: readonly Message[]): string {
	const fate = messages.every(isInvalid)
		? 'This node knows of no message for it'
		: "The mesh's message did not land, or failed";
	return `No proof was on chain when the deadline closed at epoch ${close}. ${fate}.`;
}

/** A watched partition was last seen as due and unproven. That is stored, so that a restart does not hide a miss. */
function setWatched(state: Uses<'submissions'>, partition: Partition, watched: boolean): void {
	if (progressOf(state, partition).watched === watched) return;
	progressOf(state, partition).watched = watched;
	if (watched) put(state, keys.watched(partition.item.id), writeNumbers([]));
	else del(state, keys.watched(partition.item.id));
}

/**
 * Searches once more for each message, because no view shows a partition posted in the last tipset before the close.
 * Returns true while waiting. Failing searches delay the alarm by at most the grace period.
 */
function awaitsLookup(state: Runtime, view: ChainView, partition: Partition, messages: readonly Message[]): boolean {
	const finalEpoch = partition.item.close + limits.confirmationEpochs;
	const unsure = messages.filter((message) => !isInvalid(message) && message.lookedUpEpoch < finalEpoch);
	const isLate = view.epoch >= partition.item.close + limits.announcementGraceEpochs;
	const awaited = unsure.some(({ searching, searchedEpoch }) => !isLate || searching || searchedEpoch < finalEpoch);
	for (const message of unsure) if (!message.searching) searchMessage(state, message, partition, view.epoch);
	return awaited;
}

/**
 * Queries the deadline's final PostSubmissions, because peers may have posted while this node was down. One query
 * covers all partitions, and it is retried for the grace period. Returns true while waiting.
 */
function awaitsLookBack(state: Uses<'partitions' | 'submissions'>, view: ChainView, partition: Partition): boolean {
	const { item } = partition;
	const { lookBack } = progressOf(state, partition);
	const isLate = view.epoch >= item.close + limits.announcementGraceEpochs;
	if (lookBack === 'answered' || (lookBack === 'failed' && isLate)) return false;
	if (lookBack === 'asked') return true;
	for (const other of partitionsIn(state, item.key)) progressOf(state, other).lookBack = 'asked';
	emit(state, { type: 'look-back', work: item });
	return true;
}

export function onLookedBack(
	state: Uses<'partitions' | 'chain' | 'submissions' | 'messages'>,
	{ key, posted }: EventOf<'looked-back'>,
): void {
	for (const partition of partitionsIn(state, key)) {
		progressOf(state, partition).lookBack = posted === null ? 'failed' : 'answered';
		if (posted?.has(partition.item.partition) !== true) continue;
		markPosted(partition);
		setWatched(state, partition, false);
		clearAlarm(state, 'deadline-missed', partition.item.id);
	}
	// After a failure, the next view retries.
	if (posted !== null) for (const view of state.chain.views.values()) detectMissed(state, view);
}

/** Time alone shows no miss: a node that was cut off at the close has not seen a proof that landed long before. */
export function isMissed(state: Uses<'submissions'>, partition: Partition): boolean {
	const { watched, lookBack } = progressOf(state, partition);
	const isDecided = lookBack === 'answered' || alarmFacts(state, 'deadline-missed', partition.item.id) !== undefined;
	return watched && !partition.posted && isDecided;
}
