/** The queries that storage nodes and chain nodes answer about sectors (docs/protocol.md). */
import { z } from 'zod';
import { decodeMeshBitfield, encodeMeshBitfield } from '../../../codec/rle-plus.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { actorId, deadlineIndex, epoch, hex32, partitionIndex, sectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isWindowProofType } from '../../../domain/proof.ts';
import { SECTOR_FAILURES } from '../../../domain/vanilla.ts';
import type { Challenge } from '../../../domain/work.ts';
import type { Query } from '../../base/messaging/queries.ts';

export type RequestOf<Q> = Q extends { request: z.ZodType<infer T> } ? T : never;
export type ResponseOf<Q> = Q extends { response: z.ZodType<infer T> } ? T : never;

function query<A, B>(name: string, request: z.ZodType<A>, response: z.ZodType<B>): Query<A, B> {
	return { name, request, response };
}

function branded<Plain, T extends Plain>(schema: z.ZodType<Plain, Plain>, brand: (value: Plain) => T): z.ZodType<T> {
	return z.codec(schema, z.custom<T>(), { decode: brand, encode: (value) => value });
}

const list = <T>(item: z.ZodType<T>, max = Number.MAX_SAFE_INTEGER): z.ZodType<readonly T[]> => z.array(item).max(max);
const count = z.int().min(0);
const text = z.string().nullable();
const bytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array);
const bitfield = z.codec(
	bytes,
	z.custom<Bitfield>((value) => value instanceof Bitfield),
	{
		decode: (value) =>
			decodeMeshBitfield(value, { maxBytes: value.length, maxRuns: 8 * value.length, maxSize: 2 ** 32 }),
		encode: (value) => encodeMeshBitfield(value),
	},
);
const miner = branded(count, actorId);
const deadline = branded(count, deadlineIndex);
const partition = branded(count, partitionIndex);
const height = branded(z.int(), epoch);
const hash = branded(z.string().regex(/^[0-9a-f]{64}$/), hex32);
const proofType = count.refine(isWindowProofType);
const sector = z.object({ number: branded(count, sectorNumber), commR: hash });
const failure = z.object({ path: text, cause: z.enum(SECTOR_FAILURES), detail: z.string() });
const place = z.object({ node: z.string(), path: text });
const copy = place.extend({ id: text, problem: text });

/** A storage node's index, as the changes after revision `since` of the process `run`. */
export const INVENTORY = query(
	'inventory',
	z.object({ miner, run: z.string(), since: count }),
	z.object({
		run: z.string(),
		revision: count,
		more: z.boolean(),
		paths: list(z.object({ path: text, id: text, problem: text })),
		/** A page number and its runs: little-endian u16 first offset, last offset and position in `paths`. */
		pages: list(z.tuple([count, bytes.refine(({ length }) => length % 6 === 0)])),
		/** By path. The cause and detail are those of one of the sectors. */
		failed: list(failure.extend({ sectors: bitfield })),
	}),
);

/** Sectors that the response omits are still being read. */
export const CHECK = query(
	'check',
	z.object({ miner, proofType, randomness: hash, sectors: list(sector, limits.checkSectors) }),
	z.object({ good: list(count), failed: list(failure.extend({ sector: count })) }),
);

const counts = z.object({
	all: count,
	live: count,
	active: count,
	faulty: count,
	recovering: count,
	noHolder: count,
	oneHolder: count,
	atRisk: count,
	lostWith: z.record(z.string(), count),
});

const summary = counts.extend({
	miner: z.string(),
	minerId: count,
	epoch: z.int(),
	sectorSize: count,
	proofType: count,
	partitionSectors: count,
	periodStart: z.int(),
	provingPeriod: count,
	currentDeadline: count,
	deadlines: list(
		counts.extend({
			index: count,
			faultCutoff: z.int(),
			challenge: z.int(),
			open: z.int(),
			close: z.int(),
			partitions: count,
			duePartitions: count,
			provenPartitions: count,
		}),
	),
	paths: list(copy.extend({ sectors: count })),
});

const facts = z.object({ reason: z.string(), advice: z.string() }).catchall(z.union([z.string(), z.number()]));

/** With `fresh`, the chain node first reads every deadline at its head. */
export const MINER = query(
	'miner',
	z.object({ miner, fresh: z.boolean() }),
	z.object({ summary, epochMs: z.number(), alarms: list(z.object({ code: z.string(), subject: z.string(), facts })) }),
);

/** Whether the chain node can pre-check the miner. */
export const PRECHECKS = query('prechecks', miner, z.boolean());

export const PARTITIONS = query(
	'partitions',
	z.object({ miner, deadline }),
	list(
		z.object({
			all: bitfield,
			live: bitfield,
			active: bitfield,
			faulty: bitfield,
			recovering: bitfield,
			proven: z.boolean(),
		}),
	),
);

/** The commitments of at most one partition's sectors, and where each sector was last seen. */
export const COMMITMENTS = query(
	'commitments',
	z.object({ miner, sectors: bitfield.refine(({ size }) => size <= limits.manifestSectors) }),
	z.object({
		proofType,
		sectors: list(sector.extend({ lastSeen: place.nullable() })),
		unseen: z.object({ node: text, path: text, detail: z.string() }),
	}),
);

export const LOCATE = query(
	'locate',
	z.object({ miner, sectors: list(count, limits.sectorsLocated) }),
	list(
		z.object({
			sector: count,
			state: z.enum(['active', 'unproven', 'faulty', 'recovering', 'terminated', 'unknown']),
			deadline: count.nullable(),
			partition: count.nullable(),
			copies: count,
			holders: list(copy),
		}),
	),
);

/** Live sectors with no or one usable copy, or those that only the node `lose` can serve. */
export const SELECT = query(
	'select',
	z.object({ miner, filter: z.union([z.enum(['no-holder', 'one-holder']), z.object({ lose: z.string() })]) }),
	list(z.object({ deadline: count, count, sectors: list(count) })),
);

const challenge = z.object({
	kind: z.custom<Challenge['kind']>((kind) => kind === 'dry'),
	nonce: z.uint32(),
	miner,
	periodStart: height,
	deadline,
	challenge: height,
	open: height,
	close: height,
	randomness: hash,
	proofType,
});

/** Prepares a dry run without the `excluded` sectors, and announces it if asked to. */
export const DRY_RUN = query(
	'dry-run',
	z.object({
		nonce: z.uint32(),
		miner,
		deadline,
		partition: partition.nullable(),
		includeFaulty: z.boolean(),
		excluded: bitfield,
		announce: z.boolean(),
	}),
	z.object({ challenge, due: list(z.object({ partition, sectorCount: count, sectorRoot: hash })) }),
);

export const CANCEL_DRY_RUN = query('cancel-dry-run', challenge, z.null());
