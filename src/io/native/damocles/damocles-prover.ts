/** Builds requests for a Damocles ext-prover. It takes local sector paths instead of vanilla proofs. */
import { hexToBytes } from '@noble/hashes/utils.js';
import type { ActorId, SectorNumber } from '../../../domain/ids.ts';
import { sectorSizeOf } from '../../../domain/proofs/parameters.ts';
import { isWindowProofType } from '../../../domain/proofs/proof.ts';
import type { PostStatement } from '../../../ports/verifier.ts';
import type { ProverDialect } from '../proving/prover.ts';
import { findReplicaIn, findReplicas, type Replica } from '../storage/replica-files.ts';
import { NO_BODY } from '../worker/frame.ts';

/** `folders`: storage folders of this node. */
export function damoclesDialect(folders: readonly string[]): ProverDialect {
	return dialectOf(({ miner, sectors }) => findReplicas(folders, miner, sectors));
}

/** A block has no time for a search of all folders, so `folderOf` names the one that has the sector. */
export function damoclesWinningDialect(
	folders: readonly string[],
	folderOf: (miner: ActorId, sector: SectorNumber) => string | undefined,
): ProverDialect {
	return dialectOf(({ miner, sectors }) =>
		Promise.all(sectors.map((sector) => findReplicaIn(folderOf(miner, sector.number), folders, miner, sector))),
	);
}

function dialectOf(find: (statement: PostStatement) => Promise<readonly Replica[]>): ProverDialect {
	return {
		request: async ({ statement }) => ({
			header: { type: 'prove', task: taskOf(statement, await find(statement)) },
			body: NO_BODY,
		}),
		cancels: 'none',
	};
}

/** Both kinds of proof have the same task (`pkg/extproc/stage` in damocles-manager). */
function taskOf({ miner, proofType, randomness }: PostStatement, found: readonly Replica[]): object {
	const replicas = found.map(({ number, commR, sealedFile, cacheDir }) => ({
		sector_id: number,
		comm_r: [...hexToBytes(commR)],
		cache_dir: cacheDir,
		sealed_file: sealedFile,
	}));
	const size = sectorSizeOf(proofType);
	const proof_type = isWindowProofType(proofType) ? `StackedDrgWindow${size}V1_2` : `StackedDrgWinning${size}V1`;
	return { miner_id: miner, proof_type, replicas, seed: [...hexToBytes(randomness)] };
}
