/** Lists the steps that test this node's part of the proving path. */
import { actorId } from '../../../domain/ids.ts';
import { isWindowProofType, type PoStProofType } from '../../../domain/proof.ts';
import type { VerifyingKey } from '../../../ports/verifier.ts';
import type { Config } from '../../base/config/config.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Gatherer } from '../../proving/gather/gatherer.ts';
import type { WinningTypes } from '../../proving/params/proof-keys.ts';
import type { IdleSlot } from '../../proving/prover/idle-slot.ts';
import type { ObservedSlot } from '../../proving/winning/observed-slot.ts';
import { ParamsStep } from './params-step.ts';
import { ProofStep, type ProofStepParts } from './proof-step.ts';
import { type PoolParts, SectorPools } from './sector-pools.ts';
import { SpoolStep } from './spool-step.ts';
import type { StepSource } from './step.ts';
import { StorageStep } from './storage-step.ts';
import { WinningStep } from './winning-step.ts';

export interface ProvingParts extends Omit<ProofStepParts, 'storage'>, PoolParts, Needs<'mesh' | 'settings'> {
	/** Undefined without the prover role. */
	readonly gatherer: Gatherer | undefined;
	readonly slots: readonly IdleSlot[];
	readonly winningSlot: ObservedSlot | undefined;
	readonly winningTypes: WinningTypes | undefined;
	/** The keys that the verifier accepted at the start. */
	readonly keys: readonly VerifyingKey[];
}

export function provingSteps(given: ProvingParts): readonly StepSource[] {
	const parts = { ...given, config: followingConfig(given) };
	const { config, slots, gatherer, winningSlot, winningTypes } = parts;
	const files = new Map<PoStProofType, ParamsStep>();
	const filesOf = (type: PoStProofType): ParamsStep => {
		const isProven = isWindowProofType(type)
			? slots.some(({ slot, proofType }) => slot.program === undefined && proofType === type)
			: config.winning?.worker === undefined && winningTypes?.provable.includes(type) === true;
		const step = files.get(type) ?? new ParamsStep(parts, type, isProven);
		files.set(type, step);
		return step;
	};
	const params: StepSource = () => [...verifiedTypes(parts)].flatMap((type) => filesOf(type).steps());
	if (gatherer === undefined) return [params];
	const spool = new SpoolStep(parts, gatherer);
	const storage = new StorageStep({ ...parts, gatherer, spool, pools: new SectorPools(parts) });
	const proofs = [
		...slots.map((slot) => new ProofStep({ ...parts, storage }, slot, filesOf(slot.proofType))),
		...(winningTypes?.provable ?? []).flatMap((type) =>
			winningSlot ? new WinningStep(parts, winningSlot, type, filesOf(type)) : [],
		),
	];
	const proving: StepSource = () =>
		config.rehearsal.proofIntervalEpochs > 0 ? proofs.flatMap((source) => source.steps()) : [];
	return [params, () => spool.steps(), () => storage.steps(), proving];
}

/** The steps read these two sections at each use, and so follow a reload. */
function followingConfig({ config, settings }: ProvingParts): Config {
	return {
		...config,
		get rehearsal() {
			return settings.current.rehearsal;
		},
		get storage() {
			return settings.current.storage;
		},
	};
}

/** The circuits whose proofs must pass this node's verifier. Storage and chain nodes can do without it. */
function verifiedTypes(parts: ProvingParts): ReadonlySet<PoStProofType> {
	const { config, core, health, keys, proofTypes, winningTypes } = parts;
	const takesRequests = [config.lotusWorker, config.damoclesWorker, config.curio].some(Boolean);
	const submitted = health.summaries().filter(({ minerId }) => core.hasRole('submitter', actorId(minerId)));
	return new Set([
		...proofTypes,
		...(winningTypes?.provable ?? []),
		...submitted.map(({ proofType }) => proofType),
		...keys
			.map(({ proofType }) => proofType)
			.filter((type) => takesRequests && (isWindowProofType(type) || config.winning !== undefined)),
	]);
}
