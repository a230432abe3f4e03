/**
 * A sector can be due while its files are still being moved into storage. Two extensions let the mesh tell such a
 * sector from a lost one (docs/development/protocol.md#arrivals):
 * - In `new-sectors/<miner id>/<close>`, a chain node lists the due sectors that were activated or updated in the day
 *   before the deadline.
 * - In `arriving/<miner id>/<close>`, a storage node lists the sectors whose files may still be on their way.
 */
import { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, Epoch } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { EXTENSION_SECTORS, type Extension, extensionData } from './extension.ts';

export type ArrivalType = 'new-sectors' | 'arriving';

/** One deadline in one proving period. */
export interface ArrivalSubject {
	readonly miner: ActorId;
	readonly close: Epoch;
}

const ARRIVALS = extensionData('arrivals', EXTENSION_SECTORS);

export function arrivalKey(type: ArrivalType, { miner, close }: ArrivalSubject): string {
	return `${type}/${miner}/${close}`;
}

/** Keeps the lowest sectors if the set does not fit. */
export function encodeArrivals(type: ArrivalType, subject: ArrivalSubject, sectors: Bitfield): Extension {
	const kept = Bitfield.ofRuns(sectors.runs.slice(0, limits.giveUpRuns));
	return { key: arrivalKey(type, subject), expires: subject.close, data: ARRIVALS.encode(kept) };
}

/** Malformed data lists no sector. */
export function decodeArrivals({ data }: Extension): Bitfield {
	return ARRIVALS.decode(data) ?? Bitfield.empty;
}
