import { rm } from 'node:fs/promises';
import type { Log } from '../../ports/log.ts';
import type { ProofJob } from '../../ports/prover.ts';

/** Removes the file of a job that was made up and is over. A disk that refuses is no reason to end a node that runs. */
export async function dropJob({ spool }: ProofJob, log: Log): Promise<void> {
	await rm(spool.path, { force: true }).catch((error: unknown) =>
		log.warn({ error }, 'the file of a job stays behind'),
	);
}
