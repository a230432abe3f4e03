/** The parts of the node that the steps use, and helpers that say which miners a step concerns. */

import type { CoreReader } from '../../../../core/reader.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { alarmOf, type Code, type Diagnosis, type Facts } from '../../../../domain/monitoring/alarms.ts';
import { sectorSizeOf } from '../../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../../domain/proofs/proof.ts';
import type { VerifyingKey } from '../../../../ports/verifier.ts';
import type { LiveConfig } from '../../../base/config/reload/live-config.ts';
import { servedMinerIds } from '../../../base/config/served-miners.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { ProofKeys, WinningTypes } from '../../../proving/params/proof-keys.ts';
import type { Workers } from '../../../proving/workers/workers.ts';
import type { MinerSummary } from '../sectors/api.ts';
import type { HealthMonitor } from '../sectors/monitor.ts';
import type { Problem } from './step.ts';

/**
 * The parts that also exist without a running node. `doctor` can run a step on a stopped node if it needs only these.
 */
export interface LocalParts
	extends Needs<'home' | 'config' | 'clock' | 'random' | 'log' | 'roster'>,
		Omit<ProofKeys, 'keysHash'> {
	readonly core: Pick<CoreReader, 'self' | 'nameOf' | 'hasRole'>;
	readonly settings: Pick<LiveConfig, 'current'>;
	readonly health: { summaries(): readonly Pick<MinerSummary, 'minerId' | 'proofType'>[] };
	readonly workers: Pick<Workers, 'verifier' | 'sample' | 'slots' | 'usableMemory'>;
	readonly winningTypes: WinningTypes | undefined;
	/** The keys that the verifier accepted at the start. */
	readonly keys: readonly VerifyingKey[];
}

export interface StepParts extends Omit<LocalParts, 'core'>, Needs<'core' | 'queries'> {
	readonly health: Pick<HealthMonitor, 'summaries' | 'ask' | 'check'>;
}

/** Undefined until a chain node has reported the miner. */
export function proofTypeOfMiner({ health }: Pick<LocalParts, 'health'>, miner: ActorId): PoStProofType | undefined {
	return health.summaries().find(({ minerId }) => minerId === miner)?.proofType;
}

/** The miners of this node whose sectors have this type's size. A miner whose size is still unknown is included. */
export function minersOfSize(parts: LocalParts, proofType: PoStProofType): readonly ActorId[] {
	const types = new Map(parts.health.summaries().map((summary) => [summary.minerId, summary.proofType]));
	return servedMinerIds(parts.roster(), parts.core.self).filter(
		(miner) => sectorSizeOf(types.get(miner) ?? proofType) === sectorSizeOf(proofType),
	);
}

/** The miners for which this node may be given a partition. */
export function provableMiners(parts: LocalParts): readonly ActorId[] {
	const miners = new Set(parts.proofTypes.flatMap((proofType) => minersOfSize(parts, proofType)));
	return [...miners].filter((miner) => parts.core.hasRole('prover', miner));
}

/** Builds a problem that names this node as the place of the fault. */
export function ownProblem<C extends Code>(
	{ core }: Pick<LocalParts, 'core'>,
	code: C,
	subject: string,
	facts: Facts<C> & Diagnosis,
): Problem {
	return alarmOf(code, subject, { node: core.nameOf(core.self), ...facts }) as Problem;
}
