/**
 * Checks the vanilla proofs that this node fetches from Lotus or Curio machines. The check worker always writes to a
 * spool file, so each proof gets a temporary one.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { limits } from '../../domain/limits.ts';
import { Semaphore } from '../../ports/semaphore.ts';
import type { VanillaChecker } from '../../ports/vanilla.ts';
import type { CheckVanilla } from './remote-reader.ts';

/** Empties `folder` first. */
export async function vanillaCheck(checker: VanillaChecker, folder: string): Promise<CheckVanilla> {
	await rm(folder, { recursive: true, force: true });
	await mkdir(folder, { recursive: true });
	// The worker takes a limited number of jobs, and this node's prover needs them too.
	const permits = new Semaphore(limits.remoteReads);
	return async ({ proofType, miner, randomness }, sector, proof) => {
		await using stack = new AsyncDisposableStack();
		stack.defer(await permits.acquire(new AbortController().signal));
		const session = await checker.begin(
			{ proofType, miner, randomness, sectors: [sector] },
			join(folder, randomUUID()),
		);
		stack.defer(() => session.drop());
		return await session.check(sector.number, proof);
	};
}
