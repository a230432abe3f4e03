/**
 * A freshly sealed sector can be due while its files are still being copied to storage. A proof that skips it is worth
 * holding for a while (proofs/skips.ts), so this file tells such sectors from lost ones. A chain node publishes which
 * sectors of a deadline are new. A storage node publishes which of its unreadable sectors it expects to arrive.
 */

import { equalBytes } from '../../codec/cbor.ts';
import {
	type ArrivalSubject,
	type ArrivalType,
	arrivalKey,
	decodeArrivals,
	encodeArrivals,
} from '../../codec/mesh/arrivals.ts';
import type { Extension } from '../../codec/mesh/extension.ts';
import { ARRIVING } from '../../codec/mesh/vanilla.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { NodeId } from '../../domain/ids.ts';
import type { Role } from '../../domain/roster.ts';
import type { ChainView, EventOf, SectorFault } from '../api.ts';
import type { Partition } from '../deadlines/index.ts';
import { extensionsWith, publishExtension } from '../extensions/index.ts';
import { hasRole, selfHasRole } from '../membership/index.ts';
import { isEpochReached } from '../runtime/index.ts';
import { type HoldingsContext, holdersOf, holdingsOf } from './holdings.ts';
import type { Uses } from './state.ts';

const AUTHORS: Readonly<Record<ArrivalType, Role>> = { 'new-sectors': 'chain', arriving: 'storage' };

/** The failures of a sector whose files have not all been copied. The old files of a Snap update give `mismatch`. */
const INCOMPLETE: readonly string[] = ['missing', 'short', 'mismatch'];

/** A cache outside the state. */
const decoded = new WeakMap<Extension, Bitfield>();

/** The deadline's sectors that are proven with their present replica for the first time. */
export function newSectorsOf(state: Uses<'roster' | 'extensions'>, { item }: Partition): Bitfield {
	return listedByAny(state, 'new-sectors', item);
}

/** Those of the sectors that a storage node expects, or that are new and have no holder yet. */
export function arrivingSectors(state: HoldingsContext, partition: Partition, sectors: Bitfield): Bitfield {
	const { item } = partition;
	if (item.kind !== 'post' || sectors.size === 0) return Bitfield.empty;
	const fresh = newSectorsOf(state, partition).intersect(sectors);
	const withoutHolder = holdersOf(state, item.miner, fresh).reduce(
		(rest, id) => rest.subtract(holdingsOf(state, id, item.miner)?.intersect(fresh) ?? Bitfield.empty),
		fresh,
	);
	return listedByAny(state, 'arriving', item).intersect(sectors).union(withoutHolder);
}

export function publishNewSectors(state: Uses<'identity' | 'roster' | 'extensions'>, view: ChainView): void {
	for (const { challenge, newSectors = Bitfield.empty } of view.challenges) {
		publishArrivals(state, 'new-sectors', challenge, newSectors);
	}
}

/**
 * Called after this node has read a batch of sectors. A sector's latest failure decides whether it is listed as
 * arriving. A successful read changes nothing, so a sector that has arrived stays listed until the close.
 */
export function publishArriving(
	state: Uses<'identity' | 'roster' | 'extensions' | 'partitions'>,
	{ work, failed }: EventOf<'opened'>,
): void {
	const partition = state.partitions.get(work);
	if (partition?.item.kind !== 'post' || failed.length === 0) return;
	const fresh = newSectorsOf(state, partition);
	const isExpected = ({ sector, code }: SectorFault): boolean =>
		code === ARRIVING || (fresh.has(sector) && INCOMPLETE.includes(code));
	const sectors = listedBy(state, state.config.self, 'arriving', partition.item)
		.subtract(Bitfield.of(failed.map(({ sector }) => sector)))
		.union(Bitfield.of(failed.filter(isExpected).map(({ sector }) => sector)));
	publishArrivals(state, 'arriving', partition.item, sectors);
}

/** Publishes the set if it differs from this node's last statement. No statement means an empty set. */
function publishArrivals(
	state: Uses<'identity' | 'roster' | 'extensions'>,
	type: ArrivalType,
	subject: ArrivalSubject,
	sectors: Bitfield,
): void {
	const known = statementOf(state, state.config.self, type, subject);
	if (known === undefined && sectors.size === 0) return;
	if (!selfHasRole(state, AUTHORS[type], subject.miner) || isEpochReached(state, subject.close)) return;
	const next = encodeArrivals(type, subject, sectors);
	if (known === undefined || !equalBytes(known.data, next.data)) publishExtension(state, next);
}

function listedByAny(state: Uses<'roster' | 'extensions'>, type: ArrivalType, subject: ArrivalSubject): Bitfield {
	const key = arrivalKey(type, subject);
	return extensionsWith(state, `${type}/`)
		.filter(({ from, body }) => body.key === key && hasRole(state, from, AUTHORS[type], subject.miner))
		.reduce((all, { from }) => all.union(listedBy(state, from, type, subject)), Bitfield.empty);
}

function listedBy(state: Uses<'extensions'>, author: NodeId, type: ArrivalType, subject: ArrivalSubject): Bitfield {
	const statement = statementOf(state, author, type, subject);
	if (statement === undefined) return Bitfield.empty;
	return decoded.getOrInsertComputed(statement, () => decodeArrivals(statement));
}

function statementOf(
	state: Uses<'extensions'>,
	author: NodeId,
	type: ArrivalType,
	subject: ArrivalSubject,
): Extension | undefined {
	return state.extensions.get(author)?.get(arrivalKey(type, subject))?.envelope.body;
}
