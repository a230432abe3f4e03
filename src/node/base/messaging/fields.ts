/**
 * Helpers to declare a query between members (queries.ts), and schemas for the chain's values in it. Each schema works
 * in both directions. For example, `bitfield` encodes a `Bitfield` as bytes for the sender, and decodes it for the
 * receiver.
 */
import { z } from 'zod';
import { decodeMeshBitfield, encodeMeshBitfield } from '../../../codec/chain/rle-plus.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { actorId, deadlineIndex, epoch, hex32, partitionIndex, sectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isWindowProofType } from '../../../domain/proofs/proof.ts';
import { bytes, count, sectorId, text, u53 } from './bounds.ts';
import type { Query } from './queries.ts';

export type RequestOf<Q> = Q extends { request: z.ZodType<infer T> } ? T : never;
export type ResponseOf<Q> = Q extends { response: z.ZodType<infer T> } ? T : never;

export function query<A, B>(
	name: string,
	callers: NoInfer<Query<A, B>['callers']>,
	request: z.ZodType<A>,
	response: z.ZodType<B>,
	options?: Pick<Query<A, B>, 'isBatched'>,
): Query<A, B> {
	return { name, callers, request, response, ...options };
}

/** The value travels as it is, and gets its branded type (domain/ids.ts) when it is decoded. */
function branded<Plain, T extends Plain>(schema: z.ZodType<Plain, Plain>, brand: (value: Plain) => T): z.ZodType<T> {
	return z.codec(schema, z.custom<T>(), { decode: brand, encode: (value) => value });
}

export const optional = text.nullable();
export const bitfield = (maxSize: number): z.ZodType<Bitfield> =>
	z.codec(
		bytes,
		z.custom<Bitfield>((value) => value instanceof Bitfield),
		{
			decode: (value) => decodeMeshBitfield(value, { maxBytes: value.length, maxRuns: maxSize, maxSize }),
			encode: (value) => encodeMeshBitfield(value),
		},
	);
export const partitionSet = bitfield(limits.manifestSectors);
export const miner = branded(u53, actorId);
export const deadline = branded(count, deadlineIndex);
export const partition = branded(count, partitionIndex);
export const height = branded(z.int32(), epoch);
export const hash = branded(z.string().regex(/^[0-9a-f]{64}$/), hex32);
export const proofType = count.refine(isWindowProofType);
export const sector = z.object({ number: branded(sectorId, sectorNumber), commR: hash });
