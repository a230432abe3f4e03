/** The request for a run, and the queries that start and end a dry run on a chain node (docs/development/protocol.md). */
import { z } from 'zod';
import { actorId, deadlineIndex, partitionIndex } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Challenge } from '../../../domain/work.ts';
import { count, list } from '../../base/messaging/bounds.ts';
import { bitfield, deadline, hash, height, miner, partition, proofType, query } from '../../base/messaging/fields.ts';
import { MINER_NODES } from '../../base/messaging/queries.ts';

/** A sanity bound. The chain's real limits are checked later. */
const index = z.int().min(0).max(0xffff);
export const ComputeRequest = z.strictObject({
	/** Defaults to the roster's only miner. */
	miner: z.int().min(0).transform(actorId).exactOptional(),
	deadline: index.transform(deadlineIndex),
	/** Defaults to every partition with sectors to prove. */
	partition: index.transform(partitionIndex).exactOptional(),
	/** Follow the real challenge until its proofs are on chain. The deadline must be due. */
	submit: z.boolean().default(false),
	/** Also prove the sectors that are faulty on chain. */
	includeFaulty: z.boolean().exactOptional(),
});
export type ComputeRequest = z.infer<typeof ComputeRequest>;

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
