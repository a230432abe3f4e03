/** Measures proving speed, so that tests can scale their deadlines to the machine. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { provenSectors, type SealedSectors } from '../../src/cli/demo/preparation.ts';
import { type DirectProver, proveDirectly } from '../../src/cli/demo/prove-directly.ts';
import { actorId, hex32 } from '../../src/domain/ids.ts';
import type { PoStProofType } from '../../src/domain/proof.ts';
import { memoryLog } from './memory-log.ts';

const WINDOW_2KIB = 10 as PoStProofType;
const SECTORS = 2;

/** Milliseconds that one proof of two sectors takes while nothing else runs, with the start of its workers. */
export async function proofMs(
	prover: Pick<DirectProver, 'native' | 'testParameters'>,
	miner: number,
	{ dir, sectors }: SealedSectors,
): Promise<number> {
	const scratch = await mkdtemp(join(tmpdir(), 'poster-pace-'));
	const began = performance.now();
	await proveDirectly(
		{ ...prover, scratch, storage: dir, log: memoryLog() },
		{
			proofType: WINDOW_2KIB,
			miner: actorId(miner),
			randomness: hex32('00'.repeat(32)),
			sectors: provenSectors(sectors.slice(0, SECTORS)),
		},
	);
	const ms = performance.now() - began;
	await rm(scratch, { recursive: true });
	return ms;
}
