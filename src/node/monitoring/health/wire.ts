/** The queries that storage nodes and chain nodes answer about sectors (docs/protocol.md). */
import { z } from 'zod';
import { decodeMeshBitfield, encodeMeshBitfield } from '../../../codec/rle-plus.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { actorId, deadlineIndex, epoch, hex32, partitionIndex, sectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isWindowProofType } from '../../../domain/proof.ts';
import { SECTOR_FAILURES } from '../../../domain/vanilla.ts';
import type { Challenge } from '../../../domain/work.ts';
import { bytes, count, list, sectorId, text, u53 } from '../../base/messaging/bounds.ts';
import { MINER_NODES, type Query } from '../../base/messaging/queries.ts';

export type RequestOf<Q> = Q extends { request: z.ZodType<infer T> } ? T : never;
export type ResponseOf<Q> = Q extends { response: z.ZodType<infer T> } ? T : never;

function query<A, B>(
	name: string,
	callers: NoInfer<Query<A, B>['callers']>,
	request: z.ZodType<A>,
	response: z.ZodType<B>,
): Query<A, B> {
	return { name, callers, request, response };
}

function branded<Plain, T extends Plain>(schema: z.ZodType<Plain, Plain>, brand: (value: Plain) => T): z.ZodType<T> {
	return z.codec(schema, z.custom<T>(), { decode: brand, encode: (value) => value });
}

const optional = text.nullable();
const bitfield = (maxSize: number): z.ZodType<Bitfield> =>
	z.codec(
		bytes,
		z.custom<Bitfield>((value) => value instanceof Bitfield),
		{
			decode: (value) => decodeMeshBitfield(value, { maxBytes: value.length, maxRuns: maxSize, maxSize }),
			encode: (value) => encodeMeshBitfield(value),
		},
	);
const isSmall = (fields: object): boolean => Object.keys(fields).length <= limits.queryItems;
const partitionSet = bitfield(limits.manifestSectors);
const miner = branded(u53, actorId);
const deadline = branded(count, deadlineIndex);
const partition = branded(count, partitionIndex);
const height = branded(z.int32(), epoch);
const hash = branded(z.string().regex(/^[0-9a-f]{64}$/), hex32);
const proofType = count.refine(isWindowProofType);
const sector = z.object({ number: branded(sectorId, sectorNumber), commR: hash });
const failure = z.object({ path: optional, cause: z.enum(SECTOR_FAILURES), detail: text });
const place = z.object({ node: text, path: optional });
const copy = place.extend({ id: optional, problem: optional });
const speed = z.object({ readMs: z.number().min(0), sectorsPerSecond: z.number().min(0) }).exactOptional();

/** A storage node's index, as the changes after revision `since` of the process `run`. */
export const INVENTORY = query(
	'inventory',
	MINER_NODES,
	z.object({ miner, run: text, since: count }),
	z.object({
		run: text,
		revision: count,
		more: z.boolean(),
		paths: list(z.object({ path: optional, id: optional, problem: optional, speed }), limits.queryItems),
		/** A page number and its runs: little-endian u16 first offset, last offset and position in `paths`. */
		pages: list(z.tuple([u53, bytes.refine(({ length }) => length % 6 === 0)]), Math.ceil(limits.inventoryBytes / 6)),
		/** By path. The cause and detail are those of one of the sectors. */
		failed: list(failure.extend({ sectors: bitfield(limits.failedSectors) }), limits.queryItems),
	}),
);

/** Sectors that the response omits are still being read. */
/** A challenge that a storage node could not answer. */
export const FailedCheck = z.object({ challenge: z.object({ miner, proofType, randomness: hash }), sector, failure });
export type FailedCheck = z.infer<typeof FailedCheck>;

export const CHECK = query(
	'check',
	MINER_NODES,
	z.object({ miner, proofType, randomness: hash, sectors: list(sector, limits.checkSectors) }),
	z.object({
		good: list(sectorId, limits.checkSectors),
		failed: list(failure.extend({ sector: sectorId }), limits.checkSectors),
	}),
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
	lostWith: z.record(text, count).refine(isSmall),
});

const summary = counts.extend({
	miner: text,
	minerId: u53,
	epoch: z.int32(),
	sectorSize: u53,
	proofType: count,
	partitionSectors: count,
	periodStart: z.int32(),
	provingPeriod: count,
	currentDeadline: count,
	qualityAdjustedBytes: z.number().min(0).exactOptional(),
	deadlines: list(
		counts.extend({
			index: count,
			faultCutoff: z.int32(),
			challenge: z.int32(),
			open: z.int32(),
			close: z.int32(),
			partitions: count,
			duePartitions: count,
			provenPartitions: count,
		}),
		limits.queryItems,
	),
	paths: list(copy.extend({ sectors: count, speed }), limits.queryItems),
	precheck: z.object({ checked: count, behind: count, epochs: count }).exactOptional(),
});

const facts = z
	.object({ reason: text, advice: text })
	.catchall(z.union([text, z.number()]))
	.refine(isSmall);

/** With `fresh`, the chain node first reads every deadline at its head. Every member needs the counts and alarms. */
export const MINER = query(
	'miner',
	{ ...MINER_NODES, redact: (report) => ({ ...report, summary: { ...report.summary, paths: [] } }) },
	z.object({ miner, fresh: z.boolean() }),
	z.object({
		summary,
		epochMs: z
			.number()
			.min(0)
			.max(2 ** 32),
		alarms: list(z.object({ code: text, subject: text, facts }), limits.queryItems),
	}),
);

/** Whether the chain node can pre-check the miner. */
export const PRECHECKS = query('prechecks', { roles: ['chain'], miner: (id) => id }, miner, z.boolean());

export const PARTITIONS = query(
	'partitions',
	'members',
	z.object({ miner, deadline }),
	list(
		z.object({
			all: partitionSet,
			live: partitionSet,
			active: partitionSet,
			faulty: partitionSet,
			recovering: partitionSet,
			proven: z.boolean(),
		}),
		limits.addressedPartitions,
	),
);

/** The commitments of at most one partition's sectors, and where each sector was last seen. */
export const COMMITMENTS = query(
	'commitments',
	MINER_NODES,
	z.object({ miner, sectors: partitionSet }),
	z.object({
		proofType,
		sectors: list(sector.extend({ lastSeen: place.nullable() }), limits.manifestSectors),
		unseen: z.object({ node: optional, path: optional, detail: text }),
	}),
);

export const LOCATE = query(
	'locate',
	MINER_NODES,
	z.object({ miner, sectors: list(sectorId, limits.sectorsLocated) }),
	list(
		z.object({
			sector: sectorId,
			state: z.enum(['active', 'unproven', 'faulty', 'recovering', 'terminated', 'unknown']),
			deadline: count.nullable(),
			partition: count.nullable(),
			copies: count,
			holders: list(copy, limits.queryItems),
		}),
		limits.sectorsLocated,
	),
);

/** Live sectors with no or one usable copy, or those that only the node `lose` can serve. Releases before 0.4 ignore `deadline`. */
export const SELECT = query(
	'select',
	MINER_NODES,
	z.object({
		miner,
		filter: z.union([z.enum(['no-holder', 'one-holder']), z.object({ lose: text })]),
		deadline: count.exactOptional(),
	}),
	list(z.object({ deadline: count, count, sectors: list(sectorId, limits.sectorsListed) }), limits.queryItems),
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
	MINER_NODES,
	z.object({
		nonce: z.uint32(),
		miner,
		deadline,
		partition: partition.nullable(),
		includeFaulty: z.boolean(),
		excluded: bitfield(limits.bitfieldMembers),
		announce: z.boolean(),
	}),
	z.object({
		challenge,
		due: list(z.object({ partition, sectorCount: count, sectorRoot: hash }), limits.addressedPartitions),
	}),
);

export const CANCEL_DRY_RUN = query('cancel-dry-run', MINER_NODES, challenge, z.null());
