/** The requests and reports of `sectors give-up`. Reports are plain JSON. */
import { z } from 'zod';
import { actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { sectorId } from '../../base/messaging/bounds.ts';

export const GiveUpRequest = z.strictObject({
	miner: z.int().min(0).transform(actorId).optional(),
	/** Inclusive ranges. Without them, the request is about the unreadable sectors, or those given up for an undo. */
	sectors: z
		.array(z.tuple([sectorId, sectorId]).refine(([first, last]) => first <= last, 'a range must ascend'))
		.min(1)
		.refine(
			(ranges) => ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0) <= limits.sectorsListed,
			`name at most ${limits.sectorsListed} sectors, or select them by node or path`,
		)
		.optional(),
	deadline: z.int().min(0).optional(),
	node: z.string().optional(),
	path: z.string().optional(),
	undo: z.boolean().default(false),
	dryRun: z.boolean().default(false),
});
export type GiveUpRequest = z.infer<typeof GiveUpRequest>;

export interface SectorSet {
	readonly miner: string;
	/** Ranges, such as `1-3,7`. */
	readonly sectors: string;
	readonly count: number;
	/** Raw byte power. Null until a chain node has read the miner. */
	readonly powerBytes: number | null;
}

export interface GivenUpRow extends SectorSet {
	/** The name of the node on which the command ran. */
	readonly by: string;
	/** It applies to deadlines that close no later than this epoch. */
	readonly lastClose: number;
}

export interface HeldRow extends SectorSet {
	readonly deadline: number;
	readonly sendEpoch: number;
	/** A holder can read some of the sectors again. */
	readonly returning: boolean;
}

export interface GiveUpList {
	readonly epoch: number;
	readonly epochMs: number;
	readonly givenUp: readonly GivenUpRow[];
	readonly held: readonly HeldRow[];
}

export interface GiveUpResult extends SectorSet {
	readonly undo: boolean;
	readonly dryRun: boolean;
	readonly epoch: number;
	readonly epochMs: number;
	readonly lastClose: number;
	/** Selected sectors that have a usable copy. They are still proven. */
	readonly readable: number;
	/** The deadlines whose proofs are still held afterwards. */
	readonly held: readonly HeldRow[];
	/** Submitters that are down. They learn of the decision when they return. */
	readonly unreached: readonly string[];
}
