/**
 * Keeps a partition that crashes provers from taking the time of the healthy ones.
 *
 * Invariant: a quarantine only postpones the partition. From its point of no return, it is tried like any other.
 *
 * Example: a partition crashes both slots of this node. The node proves its other partitions, and leaves this one to a
 * peer. If that peer releases it too, this node tries again as soon as a slot is idle.
 */

import { cborList, cborText, cborTuple, decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { type Partition, raisePartitionAlarm } from '../../deadlines/index.ts';
import { isPresent } from '../../membership/index.ts';
import { resultsOf } from '../../proofs/index.ts';
import { keys, put } from '../../runtime/index.ts';
import { eligibleSlots, pastNoReturn } from '../../slots/index.ts';
import { hasReleased } from '../peers/peer-leases.ts';
import { type Load, needsEverySlot } from '../planning/load.ts';
import { claimOf, type LeasesContext, type Uses } from '../state.ts';
import { canProve, hasIdleSlot } from './capacity.ts';

/** Length of a slot name: `external-`, an index, 32 characters of the program name and a position. */
const SLOT_NAME_CHARS = 128;
/** One crash may be caused by the machine. Two point to the partition. */
const CRASHES_TO_QUARANTINE = 2;

export function keepsCrashing(state: Uses<'claims'>, partition: Partition): boolean {
	return claimOf(state, partition).crashes.length >= CRASHES_TO_QUARANTINE;
}

/** Crashes are persisted, because the partition may bring down the whole node. */
export function noteCrash(state: Uses<'partitions' | 'results' | 'claims'>, partition: Partition, slot: string): void {
	const { item } = partition;
	const claim = claimOf(state, partition);
	claim.crashes = [...claim.crashes, slot].slice(-limits.crashesKept);
	put(state, keys.crashes(item.id), writeCrashes(claim.crashes));
	reportCrashes(state, partition);
}

export function reportCrashes(state: Uses<'partitions' | 'results' | 'claims'>, partition: Partition): void {
	const { item } = partition;
	const claim = claimOf(state, partition);
	const results = resultsOf(state, partition);
	if (!keepsCrashing(state, partition) || results.best !== null || results.candidates.size > 0) return;
	raisePartitionAlarm(state, 'crashing-partition', item.id, {
		crashes: claim.crashes.length,
		slots: new Set(claim.crashes).size,
	});
}

/**
 * True if the partition crashed every eligible slot. It is left to peers that have time for
 * it. Otherwise it may use a slot that no other partition needs, and from the point of no return any slot.
 */
export function isQuarantined(state: LeasesContext, partition: Partition, load: Load): boolean {
	const { crashes } = claimOf(state, partition);
	if (!keepsCrashing(state, partition)) return false;
	if (eligibleSlots(state, partition).some((name) => !crashes.includes(name))) return false;
	const mayTry = (id: NodeId): boolean =>
		isPresent(state, id) && canProve(state, id, partition) && !hasReleased(state, id, partition);
	const isLeftToPeers = state.peers.keys().some(mayTry) && !needsEverySlot(state, partition, load);
	return (isLeftToPeers || !hasIdleSlot(state)) && !pastNoReturn(state, partition);
}

/** The stored format begins with a flag that is no longer read. */
function writeCrashes(crashes: readonly string[]): Uint8Array {
	return encodeCbor([true, crashes]);
}

/** Throws `bad-cbor` if the value is damaged. */
export function readCrashes(value: Uint8Array): readonly string[] {
	const [, slots] = cborTuple(decodeCbor(value, limits.storeValueBytes, 'stored crashes'), 2, 'stored crashes');
	const names = cborList(slots, limits.crashesKept, 'stored crashes');
	return names.map((slot) => cborText(slot, SLOT_NAME_CHARS, 'stored slot'));
}
