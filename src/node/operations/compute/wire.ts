/** The queries that start and end a dry run on a chain node (docs/development/protocol.md). */
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import type { Challenge } from '../../../domain/work.ts';
import { count, list } from '../../base/messaging/bounds.ts';
import { bitfield, deadline, hash, height, miner, partition, proofType, query } from '../../base/messaging/fields.ts';
import { MINER_NODES } from '../../base/messaging/queries.ts';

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
