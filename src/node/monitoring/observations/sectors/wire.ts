/** The queries that chain nodes answer about sectors (docs/development/protocol.md). */
import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';
import { count, isSmall, list, sectorId, text } from '../../../base/messaging/bounds.ts';
import { deadline, miner, optional, partitionSet, proofType, query, sector } from '../../../base/messaging/fields.ts';
import { MINER_NODES } from '../../../base/messaging/queries.ts';
import { MinerSummary } from './api.ts';
import { holdersOf } from './reports/holders.ts';

const place = z.object({ node: text, path: optional });
const copy = place.extend({ id: optional, problem: optional });
const facts = z
	.object({ reason: text, advice: text })
	.catchall(z.union([text, z.number()]))
	.refine(isSmall);

const digests = z.object({ deadlines: text, paths: text }).exactOptional();

/**
 * A miner's summary and alarms. With `fresh`, the chain node first reads every deadline at its head. Any member may
 * ask, but one that does not work for the miner gets the names of the storage nodes instead of the list of paths.
 * summary-lists.ts explains `digests`.
 */
export const MINER = query(
	'miner',
	{
		...MINER_NODES,
		redact: ({ summary, digests, ...report }) => ({
			...report,
			summary: { ...summary, paths: [], holders: holdersOf(summary) },
			...(digests && { digests: { ...digests, paths: '' } }),
		}),
	},
	z.object({ miner, fresh: z.boolean(), digests }),
	z.object({
		summary: MinerSummary,
		digests,
		epochMs: z
			.number()
			.min(0)
			.max(2 ** 32),
		alarms: list(z.object({ code: text, subject: text, facts }), limits.queryItems),
	}),
	{ isBatched: true },
);

/** Whether the chain node can pre-check the miner. */
export const PRECHECKS = query('prechecks', { roles: ['chain'], miner: (id) => id }, miner, z.boolean());

/** The sector sets of each partition in one deadline. */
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

/** The partitions that have faulty sectors. */
export const FAULTS = query(
	'faults',
	'members',
	z.object({ miner }),
	list(
		z.object({ deadline: count, partition: count, faulty: partitionSet, recovering: partitionSet }),
		limits.queryItems,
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

/** Each sector's state on chain, its partition and its copies. */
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

/**
 * Live sectors with no or one usable copy, or those that would be lost with the machine of the member `lose`.
 */
export const SELECT = query(
	'select',
	MINER_NODES,
	z.object({
		miner,
		filter: z.union([z.enum(['no-holder', 'one-holder']), z.object({ lose: text })]),
		deadline: count.exactOptional(),
		countsOnly: z.boolean().exactOptional(),
	}),
	list(z.object({ deadline: count, count, sectors: list(sectorId, limits.sectorsListed) }), limits.queryItems),
);
