/** The request and report of `recover`, as the control API and the query between members carry them. */
import { z } from 'zod';

const count = z.int().min(0);

export const RecoverRequest = z.object({
	/** Chosen by the caller. Repeating a request with the same id returns its progress. */
	id: z.string().min(1).max(64),
	miner: count,
	/** Empty means all faulty sectors. */
	sectors: z.array(count).default([]),
});
export type RecoverRequest = z.output<typeof RecoverRequest>;

const DeadlineRecovery = z.object({
	deadline: count,
	faultCutoff: z.int(),
	close: z.int(),
	/** The requested sectors that are faulty. The next three counts are parts of it. */
	faulty: count,
	good: count,
	bad: count,
	/** Declared on chain, now or earlier. */
	recovering: count,
	state: z.enum(['checking', 'declaring', 'declared', 'bad', 'past-cutoff', 'refused']),
	/** Why the declaration is waiting or was refused. */
	reason: z.string().nullable(),
	/** CIDs of the mesh's declarations that landed. */
	messages: z.array(z.string()),
});
export type DeadlineRecovery = z.output<typeof DeadlineRecovery>;

export const RecoverReport = z.object({
	miner: z.string(),
	/** `done` means that every requested faulty sector is recovering. */
	state: z.enum(['running', 'done', 'incomplete']),
	deadlines: z.array(DeadlineRecovery),
	notFaulty: z.array(count),
	/** The first failed copies of bad sectors. */
	problems: z.array(
		z.object({
			sector: count,
			node: z.string().nullable(),
			path: z.string().nullable(),
			cause: z.string(),
			detail: z.string(),
		}),
	),
});
export type RecoverReport = z.output<typeof RecoverReport>;
