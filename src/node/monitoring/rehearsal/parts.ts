/** What the steps of the proving path use, and the facts that they share. */
import type { SlotFilter } from '../../../core/api.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { sectorSizeOf } from '../../../domain/parameters.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';
import type { AlarmFacts, NodeAlarmCode } from '../../base/runtime/alarms.ts';
import type { Workers } from '../../proving/workers/workers.ts';
import type { HealthMonitor } from '../health/monitor.ts';
import type { Problem } from './step.ts';

export interface StepParts extends Needs<'home' | 'config' | 'clock' | 'log' | 'roster' | 'core' | 'queries'> {
	readonly health: Pick<HealthMonitor, 'summaries' | 'ask' | 'check'>;
	readonly workers: Pick<Workers, 'verifier' | 'sample' | 'slots' | 'source'>;
	/** The WindowPoSt types that a slot of this node proves. */
	readonly proofTypes: readonly PoStProofType[];
	readonly slotFilters: readonly SlotFilter[];
}

/** Undefined until a chain node has reported the miner. */
export function proofTypeOfMiner({ health }: Pick<StepParts, 'health'>, miner: ActorId): PoStProofType | undefined {
	return health.summaries().find(({ minerId }) => minerId === miner)?.proofType;
}

/** The miners of this node that have, or may have, sectors of this type's size. */
export function minersOfSize(parts: StepParts, proofType: PoStProofType): readonly ActorId[] {
	return servedMinerIds(parts.roster(), parts.core.self).filter(
		(miner) => sectorSizeOf(proofTypeOfMiner(parts, miner) ?? proofType) === sectorSizeOf(proofType),
	);
}

/** The miners for which this node may be given a partition. */
export function provenMiners(parts: StepParts): readonly ActorId[] {
	const miners = new Set(parts.proofTypes.flatMap((proofType) => minersOfSize(parts, proofType)));
	return [...miners].filter((miner) => parts.core.hasRole('prover', miner));
}

/** A problem of this machine. */
export function ownProblem(
	{ core }: Pick<StepParts, 'core'>,
	code: NodeAlarmCode,
	subject: string,
	facts: AlarmFacts,
): Problem {
	return { code, subject, facts: { node: core.nameOf(core.self), ...facts } };
}
