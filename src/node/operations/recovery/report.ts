/** The request and report of `recover`, as the control API and the query between members carry them. */
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import { count, sectorId, text, u53 } from '../../base/messaging/bounds.ts';

const sectors = z.array(sectorId).max(limits.recoverSectors);

export const RecoverRequest = z.object({
	/** Chosen by the caller. Repeating a request with the same id returns its progress. */
	id: z.string().min(1).max(64),
	miner: u53,
	/** Empty means all faulty sectors. */
	sectors: sectors.default([]),
});
export type RecoverRequest = z.output<typeof RecoverRequest>;

const DeadlineRecovery = z.object({
	deadline: count,
	faultCutoff: z.int32(),
	close: z.int32(),
	/** The requested sectors that are faulty. The next three counts are parts of it. */
	faulty: count,
	good: count,
	bad: count,
	/** Declared on chain, now or earlier. */
	recovering: count,
	state: z.enum(['checking', 'declaring', 'declared', 'bad', 'past-cutoff', 'refused']),
	/** Why the declaration is waiting or was refused. */
	reason: text.nullable(),
	/** CIDs of the mesh's declarations that landed. */
	messages: z.array(text).max(limits.queryItems),
});
export type DeadlineRecovery = z.output<typeof DeadlineRecovery>;

export const RecoverReport = z.object({
	miner: text,
	/** `done` means that every requested faulty sector is recovering. */
	state: z.enum(['running', 'done', 'incomplete']),
	deadlines: z.array(DeadlineRecovery).max(limits.queryItems),
	notFaulty: sectors,
	/** The first failed copies of bad sectors. */
	problems: z
		.array(
			z.object({
				sector: sectorId,
				node: text.nullable(),
				path: text.nullable(),
				cause: text,
				detail: text,
			}),
		)
		.max(limits.recoverProblems),
});
export type RecoverReport = z.output<typeof RecoverReport>;
