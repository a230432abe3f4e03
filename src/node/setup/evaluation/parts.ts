/** What the steps of `evaluate` use of its temporary node. */
import type { PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Holdings } from '../../../ports/vanilla.ts';
import type { Needs } from '../../base/node-base.ts';
import type { HealthMonitor } from '../../monitoring/observations/sectors/monitor.ts';
import type { Situation } from '../../monitoring/verdict/path/situation.ts';
import type { ComputeRuns } from '../../operations/compute/runs.ts';
import type { ProofKeys } from '../../proving/params/proof-keys.ts';
import type { Workers } from '../../proving/workers/workers.ts';
import type { ProofChain } from './landed-proof.ts';

export const POLL_MS = 250;

/** Enough to verify the proofs on the chain, which needs no node. */
export interface VerifierParts extends Needs<'config' | 'roster'> {
	readonly chain: ProofChain;
	readonly workers: Pick<Workers, 'verifier' | 'usableMemory'>;
	/** Why a verifying key could not be downloaded. */
	readonly downloadError: PosterError | undefined;
	/** `share` is from 0 to 1. */
	readonly progress: (task: string, state: string, share: number) => void;
	readonly signal: AbortSignal;
}

export interface EvaluationParts extends VerifierParts, Needs<'clock' | 'core' | 'hub' | 'alarms'>, ProofKeys {
	readonly health: HealthMonitor;
	readonly runs: ComputeRuns;
	readonly situation: () => Situation;
	/** The latest scan of the storage paths for each miner. */
	readonly scans: ReadonlyMap<ActorId, Holdings>;
	readonly rescan: () => void;
	/** Discovery could not ask the miner software whether other machines have sectors. */
	readonly lacksIndex: boolean;
	/** Why the node runs without a prover. */
	readonly proverError: PosterError | undefined;
}
