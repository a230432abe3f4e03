/**
 * An objection states that a holder can read a sector that the best result skips. It reopens the partition for a better
 * proof. Functions here return the objections that are new, so that the caller can retry their holders.
 *
 * Example: a proof skips 500 sectors of an offline storage node. The node returns, reads them, and names four in its
 * heartbeat record. A prover fetches those four, then the rest, and proves again. If it cannot fetch them and the node
 * signs a refusal, the objections are spent: they stay known, but no longer reopen the partition.
 */

import { cborInteger, cborList, cborTuple, decodeCbor, encodeCbor } from '../../codec/cbor.ts';
import type { Objection } from '../../codec/mesh/record.ts';
import { cborNodeId, U53_MAX } from '../../codec/mesh/wire.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import { type NodeId, sectorNumber } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { isClosed, type Partition } from '../deadlines/index.ts';
import { hasRole, selfHasRole } from '../membership/index.ts';
import { ignore, jitter, keys, logDecision, markRecordChanged, put, rotate, SortedMap } from '../runtime/index.ts';
import { bestResult, type KnownObjection, objectionsOf, type Uses } from './state.ts';

/** Sectors of one partition that a node's first objection names. One is enough to reopen it. */
export const OBJECTIONS_PER_WORK = 4;
/** Objections accepted per author and partition. */
export const OBJECTIONS_PER_AUTHOR = 16;

/**
 * Objects to skipped sectors that this node has read. Naming a few is enough, since a prover that gets one fetches the
 * rest too.
 */
export function objectToSkips(
	state: Uses<'roster' | 'partitions' | 'localReads' | 'results' | 'objections'>,
	partitions: readonly Partition[],
): readonly Objection[] {
	const added: Objection[] = [];
	const { self } = state.config;
	for (const partition of partitions) {
		const reads = state.localReads.get(partition.item.id);
		const skipped = bestResult(state, partition)?.result.skipped;
		if (reads === undefined || skipped === undefined || skipped.size === 0 || isClosed(state, partition)) continue;
		if (!selfHasRole(state, 'storage', partition.item.miner)) continue;
		const readable = skipped.intersect(reads.ok);
		if (readable.size > 0 && objectedSectorsAt(state, partition, self).intersect(skipped).size === 0) {
			added.push(...raiseObjections(state, partition, readable, self, 'sector-is-here'));
		}
	}
	return added;
}

/** Publishes in this node's record that the holder can read these skipped sectors. */
export function raiseObjections(
	state: Uses<'roster' | 'partitions' | 'results' | 'objections'>,
	partition: Partition,
	sectors: Bitfield,
	holder: NodeId,
	why: string,
): readonly Objection[] {
	const { id } = partition.item;
	const used = countObjectionsBy(state, partition, state.config.self);
	// Later objections name one sector, so that the quota lasts while a disk is restored step by step.
	const maxSectors = used === 0 ? OBJECTIONS_PER_WORK : Math.min(1, OBJECTIONS_PER_AUTHOR - used);
	const named = [...sectors.subtract(objectedSectorsAt(state, partition, holder))].slice(0, maxSectors);
	if (named.length === 0) return [];
	markRecordChanged(state);
	logDecision(state, 'object', why, { work: id, peer: holder, facts: { sectors: named.length } });
	const made = named.map((sector) => ({ work: id, sector, holder }) as Objection);
	return applyObjections(state, state.config.self, made);
}

/**
 * The objections for this node's record: its own open ones, and those of peers that it can confirm as the holder. If
 * they do not all fit, each record carries a different subset.
 */
export function ownObjections(
	state: Uses<'identity' | 'partitions' | 'localReads' | 'results' | 'objections'>,
): readonly Objection[] {
	const { self } = state.config;
	const all = state.objections.keys().flatMap((id) => {
		const partition = state.partitions.get(id);
		if (partition === undefined || isClosed(state, partition)) return [];
		const readable = state.localReads.get(id)?.ok;
		return openObjections(state, partition).flatMap(({ by, holder, sector }) =>
			by === self || (holder === self && readable?.has(sector)) ? [{ work: id, sector, holder }] : [],
		);
	});
	if (all.length <= limits.recordObjections) return all;
	const start = jitter(self, 'objections', state.identity.sequence, all.length);
	return rotate(all, start).slice(0, limits.recordObjections);
}

function countObjectionsBy(state: Uses<'objections'>, partition: Partition, author: NodeId): number {
	return objectionsOf(state, partition).filter(({ by }) => by === author).length;
}

/** The sectors of all objections that name this holder, including spent ones. */
export function objectedSectorsAt(state: Uses<'objections'>, partition: Partition, holder: NodeId): Bitfield {
	const named = objectionsOf(state, partition).filter((objection) => objection.holder === holder);
	return Bitfield.of(named.map(({ sector }) => sector));
}

/** Accepts objections from the holder itself, or from a submitter that fetched the sector from it. */
export function applyObjections(
	state: Uses<'roster' | 'partitions' | 'results' | 'objections'>,
	from: NodeId,
	objections: readonly Objection[],
): readonly Objection[] {
	const added: Objection[] = [];
	for (const { work: id, sector, holder } of objections) {
		const partition = state.partitions.get(id);
		if (partition === undefined) continue;
		const { miner } = partition.item;
		const entitled = from === holder || hasRole(state, from, 'submitter', miner);
		if (!entitled || !hasRole(state, holder, 'storage', miner)) {
			ignore(state, 'objection-without-role');
			continue;
		}
		if (state.objections.get(id)?.has(`${sector}/${holder}`)) continue;
		if (countObjectionsBy(state, partition, from) >= OBJECTIONS_PER_AUTHOR) {
			ignore(state, 'too-many-objections');
			continue;
		}
		setObjection(state, partition, { sector, holder, by: from, spent: false });
		added.push({ work: id, sector, holder });
		state.dirty = true;
		if (isReopened(state, partition))
			logDecision(state, 'reopen', 'objection', { work: id, peer: holder, facts: { sector } });
	}
	return added;
}

function setObjection(state: Uses<'objections'>, { item }: Partition, objection: KnownObjection): void {
	state.objections.obtain(item.id, () => new SortedMap()).set(`${objection.sector}/${objection.holder}`, objection);
}

/** Skipped sectors of the best result that have an unspent objection. */
export function objectedSectors(state: Uses<'results' | 'objections'>, partition: Partition): Bitfield {
	return Bitfield.of(openObjections(state, partition).map(({ sector }) => sector));
}

function openObjections(state: Uses<'results' | 'objections'>, partition: Partition): readonly KnownObjection[] {
	const skipped = bestResult(state, partition)?.result.skipped;
	if (skipped === undefined || skipped.size === 0) return [];
	return objectionsOf(state, partition).filter(({ spent, sector }) => !spent && skipped.has(sector));
}

export function isReopened(state: Uses<'results' | 'objections'>, partition: Partition): boolean {
	return openObjections(state, partition).length > 0;
}

/** Marks the objections to sectors that their holders have since refused, so that they do not reopen the partition again. */
export function spendObjections(state: Uses<'objections'>, partition: Partition, missing: Bitfield): void {
	for (const objection of objectionsOf(state, partition)) {
		if (missing.has(objection.sector)) objection.spent = true;
	}
	const spent = objectionsOf(state, partition).filter((objection) => objection.spent);
	if (spent.length > 0) put(state, keys.objections(partition.item.id), writeObjections(spent));
}

export function restoreObjections(state: Uses<'objections'>, partition: Partition, value: Uint8Array): void {
	for (const objection of readObjections(value)) setObjection(state, partition, { ...objection, spent: true });
}

function writeObjections(objections: readonly KnownObjection[]): Uint8Array {
	return encodeCbor(objections.map(({ sector, holder, by }) => [sector, holder, by]));
}

/** Throws `bad-cbor` if the value is damaged. */
function readObjections(value: Uint8Array): readonly Omit<KnownObjection, 'spent'>[] {
	const most = limits.rosterPeers * OBJECTIONS_PER_AUTHOR;
	const decoded = decodeCbor(value, limits.storeValueBytes, 'stored objections');
	return cborList(decoded, most, 'stored objections').map((entry) => {
		const [sector, holder, by] = cborTuple(entry, 3, 'stored objection');
		return {
			sector: sectorNumber(cborInteger(sector, 0, U53_MAX, 'stored sector')),
			holder: cborNodeId(holder, 'stored holder'),
			by: cborNodeId(by, 'stored author'),
		};
	});
}
