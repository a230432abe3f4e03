/** Builds requests for a Damocles ext-prover. It takes local sector paths instead of vanilla proofs. */
import { hexToBytes } from '@noble/hashes/utils.js';
import { FIRST_WINDOW_TYPE, SECTOR_SIZES } from '../../../domain/parameters.ts';
import type { ProofJob } from '../../../ports/prover.ts';
import type { ProverDialect } from '../proving/prover.ts';
import { findReplicas } from '../storage/replica-files.ts';

const NO_BODY = new Uint8Array(0);

/** `folders`: storage folders of this node. */
export function damoclesDialect(folders: readonly string[]): ProverDialect {
	return {
		request: async (job) => ({ header: { type: 'prove', task: await taskOf(folders, job) }, body: NO_BODY }),
		cancels: 'none',
	};
}

async function taskOf(folders: readonly string[], { statement }: ProofJob): Promise<object> {
	const { miner, proofType, randomness, sectors } = statement;
	const replicas = (await findReplicas(folders, miner, sectors)).map(({ number, commR, sealedFile, cacheDir }) => ({
		sector_id: number,
		comm_r: [...hexToBytes(commR)],
		cache_dir: cacheDir,
		sealed_file: sealedFile,
	}));
	const proof_type = `StackedDrgWindow${SECTOR_SIZES[proofType - FIRST_WINDOW_TYPE]}V1_2`;
	return { miner_id: miner, proof_type, replicas, seed: [...hexToBytes(randomness)] };
}
