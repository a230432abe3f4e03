/** The extension `give-up/<miner id>/<version>` (docs/protocol.md). */
import type { Extension } from '../domain/envelope.ts';
import { isPosterError } from '../domain/errors.ts';
import type { GiveUp } from '../domain/give-up.ts';
import { actorId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import { cborTuple, decodeCbor, encodeCbor } from './cbor.ts';
import { cborBitfield, cborBoolean } from './mesh-cbor.ts';
import { encodeMeshBitfield } from './rle-plus.ts';

/** Fifteen digits are always a safe integer. */
const KEY = /^give-up\/(\d{1,15})\/(\d{1,15})$/;
const BOUNDS = { maxBytes: limits.extensionBytes, maxRuns: limits.giveUpRuns, maxSize: limits.bitfieldMembers };

export function encodeGiveUp({ miner, version, undo, sectors, lastClose }: GiveUp): Extension {
	const data = encodeCbor([undo, encodeMeshBitfield(sectors)]);
	return { key: `give-up/${miner}/${version}`, expires: lastClose, data };
}

/** Null for another type of extension, or for malformed data. */
export function decodeGiveUp({ key, expires, data }: Extension): GiveUp | null {
	const match = KEY.exec(key);
	if (match === null) return null;
	try {
		const [undo, sectors] = cborTuple(decodeCbor(data, limits.extensionBytes, key), 2, key);
		return {
			miner: actorId(Number(match[1])),
			version: Number(match[2]),
			undo: cborBoolean(undo, 'undo flag'),
			sectors: cborBitfield(sectors, BOUNDS, 'sectors'),
			lastClose: expires,
		};
	} catch (error) {
		if (!isPosterError(error)) throw error;
		return null;
	}
}
