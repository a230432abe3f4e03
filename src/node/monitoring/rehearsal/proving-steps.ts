/** Lists the steps that test this node's part of the proving path. */
import { actorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isWindowProofType, type PoStProofType } from '../../../domain/proof.ts';
import type { VerifyingKey } from '../../../ports/verifier.ts';
import type { Config } from '../../base/config/config.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Gatherer } from '../../proving/gather/gatherer.ts';
import type { WinningTypes } from '../../proving/params/proof-keys.ts';
import type { ObservedSlot } from '../../proving/winning/observed-slot.ts';
import { slotName } from '../../proving/workers/builtin-provers.ts';
import { externalSlotNames } from '../../proving/workers/external-provers.ts';
import { ParamsStep } from './params-step.ts';
import { ProofStep, type ProofStepParts, type RehearsedSlot } from './proof-step.ts';
import { type PoolParts, SectorPools } from './sector-pools.ts';
import { SpoolStep } from './spool-step.ts';
import type { StepSource } from './step.ts';
import { StorageStep } from './storage-step.ts';
import { serveStoredSectors } from './stored-sectors.ts';
import { WinningStep } from './winning-step.ts';

export interface ProvingParts extends Omit<ProofStepParts, 'storage'>, PoolParts, Needs<'mesh' | 'settings' | 'tasks'> {
	/** Undefined without the prover role. */
	readonly gatherer: Gatherer | undefined;
	readonly winningSlot: ObservedSlot | undefined;
	readonly winningTypes: WinningTypes | undefined;
	/** The keys that the verifier accepted at the start. */
	readonly keys: readonly VerifyingKey[];
}

export function provingSteps(given: ProvingParts): readonly StepSource[] {
	const parts = { ...given, config: followingConfig(given) };
	const { config, workers, gatherer, winningSlot, winningTypes } = parts;
	if (workers.source !== undefined) serveStoredSectors(parts, workers.source);
	const slots = slotsOf(parts);
	const files = new Map<PoStProofType, ParamsStep>();
	const filesOf = (type: PoStProofType): ParamsStep => {
		const isProven = isWindowProofType(type)
			? slots.some(({ program, proofTypes }) => program === undefined && proofTypes.includes(type))
			: config.winning?.worker === undefined && winningTypes?.provable.includes(type) === true;
		const step = files.get(type) ?? new ParamsStep(parts, type, isProven);
		files.set(type, step);
		return step;
	};
	const params: StepSource = () => [...verifiedTypes(parts)].flatMap((type) => filesOf(type).steps());
	if (gatherer === undefined) return [params];
	const spool = new SpoolStep(parts, gatherer);
	const storage = new StorageStep({ ...parts, gatherer, spool, pools: new SectorPools(parts) });
	const windows = slots.flatMap((slot) =>
		slot.proofTypes.map((type) => new ProofStep({ ...parts, storage }, slot, type, filesOf(type))),
	);
	// The trials also run with the rehearsal turned off.
	const pauseMs = (): number => Math.min(parts.core.shortEpochMs(), limits.rehearsalPatienceMs);
	parts.tasks.every('engine-trials', pauseMs, async (signal) => {
		for (const step of windows) await step.tryEngine(signal);
	});
	const proofs = [
		...windows,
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

/** A GPU's spare slot is left out, because it shares the worker and the device of the main slot. */
function slotsOf({
	config: { prover },
	slotFilters,
	proofTypes,
	workers,
}: ProvingParts): readonly (RehearsedSlot & { readonly proofTypes: readonly PoStProofType[] })[] {
	const own = (prover?.slots ?? []).map((slot, index) => ({
		name: slotName(slot, index),
		program: slot.worker?.[0],
		sharesGpu: slot.lockDir !== undefined,
		isReserve: slot.reserve,
	}));
	const external = (prover?.external ?? []).flatMap((entry, index) =>
		externalSlotNames(entry, index).map((name) => ({ name, program: entry.bin, sharesGpu: false })),
	);
	const started = own.filter(({ name, isReserve }) => !isReserve || workers.slots.some((slot) => slot.name === name));
	return [...started, ...external].map((slot) => ({
		...slot,
		proofTypes: slotFilters.find((filter) => filter.slot === slot.name)?.proofTypes ?? proofTypes,
	}));
}
