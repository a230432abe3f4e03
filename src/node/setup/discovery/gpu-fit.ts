/**
 * Fits the GPU slots of a new config to this machine, so that the node starts and proves.
 *
 * A GPU is unfit if it has too little memory, if CUDA cannot prove on it, or if the installation has no GPU worker. Its
 * slot is then dropped, unless the operator has asked for that GPU. gpu-sharing.ts does the same for the cards of
 * sealers. If no GPU slot is left, or the worker is missing, the CPU proves instead.
 */

import { gpuBytesNeeded } from '../../../domain/proofs/circuit-size.ts';
import { WINDOW_TYPES } from '../../../domain/proofs/parameters.ts';
import { binaryVariable, type GpuBackend, gpuWorkerState, releaseAdvice } from '../../../io/native/build/build.ts';
import { cudaObstacle } from '../../../io/native/gpu/card-support.ts';
import type { Card } from '../../../io/native/gpu/cards.ts';
import { mib } from '../../../io/native/gpu/gpu-texts.ts';
import type { Config } from '../../base/config/config.ts';
import { isTable, type Table } from '../../base/config/load/normalize.ts';
import { areAlike, isVisible, RESERVE_SLOT, readCards } from '../../base/config/resolve/gpus.ts';
import { howToAdd, shareLocks } from './gpu-sharing.ts';
import { isBesideMiner } from './low-priority.ts';
import { NVIDIA_SMI, type Survey } from './survey.ts';

const MANUAL = 'docs/gpus.md#building-the-worker';
const UNKNOWN_NUMBERS =
	"the cards differ, so the numbers in the present prover's CUDA_VISIBLE_DEVICES need not be those of nvidia-smi. Look up with nvidia-smi which card that prover uses, and use that number";

const isGpu = ({ kind }: Table): boolean => kind === 'gpu';

interface UnfittedDraft {
	/** The options as config.toml will have them. `config` is the same, resolved. */
	readonly layer: Table;
	readonly config: Config;
	/** Where the proc filesystem is mounted. */
	readonly proc: string;
}

interface Fit {
	/** They replace those of the layer. */
	readonly sections?: Table;
	/** True if only the reserve slot can prove until a GPU works. */
	readonly needsReserve?: boolean;
}

/** Called by draft.ts. It adds what the operator should know to `notes`. */
export async function fitGpus(
	survey: Survey,
	{ layer: { prover, native }, config, proc }: UnfittedDraft,
	notes: string[],
): Promise<Fit> {
	if (!isTable(prover)) return {};
	const { flags, env, findings, gpuError } = survey;
	const slots = [prover['slots']].flat().filter(isTable);
	const gpus = slots.filter(isGpu);
	const { cards, error } = gpus.length > 0 ? await readCards(env) : { cards: [], error: gpuError };
	if (error !== undefined) {
		notes.push(
			`nvidia-smi failed (${error}), so GPUs may be missing. Repair the driver, then add them to prover.slots (${MANUAL}).`,
		);
	}
	if (gpus.length === 0) return {};

	const backend = backendOf(config, env);
	const worker = config.native.gpuWorker === undefined ? await gpuWorkerState(backend, env) : 'ready';
	const whyNoWorker =
		typeof worker === 'string'
			? undefined
			: `this installation has no GPU worker, and ${worker.obstacle}. ${releaseAdvice(backend)}, or build the worker`;
	// A GPU that only nvidia-smi has found is dropped. One from a flag or a config stays, because the operator may
	// install the worker afterwards. But `--gpus all` keeps no unfit card, and a config no card that it may not mean.
	const areChosen = findings.origin('prover') !== NVIDIA_SMI;
	const isKeptDespite = (reason: string | undefined): boolean =>
		areChosen && reason !== UNKNOWN_NUMBERS && (flags.gpus !== 'all' || reason === whyNoWorker);
	const hasUnknownNumbers = findings.get('prover')?.hasOwnNumbers && !areAlike(cards) && gpus.length < cards.length;
	const whyUnfit = ({ device }: Table): string | undefined => {
		if (hasUnknownNumbers) return UNKNOWN_NUMBERS;
		const card = cards.find(({ index }) => index === device);
		return (card && whyCardFails(card, config, backend, env)) ?? whyNoWorker;
	};
	const unfitByReason = Map.groupBy(gpus, whyUnfit);
	unfitByReason.delete(undefined);
	for (const [reason, group] of unfitByReason) {
		const names = `GPU ${group.map(({ device }) => Number(device)).join(', ')}`;
		notes.push(
			isKeptDespite(reason)
				? `${names} cannot prove yet: ${reason} (${MANUAL}).`
				: `Left out ${names}: ${reason}. ${howToAdd(group)} (${MANUAL}).`,
		);
	}
	const dropped = [...unfitByReason].flatMap(([reason, group]) => (isKeptDespite(reason) ? [] : group));
	const fit = slots.filter((slot) => !dropped.includes(slot));
	const kept = await shareLocks(fit, cards, { proc, hasMiner: isBesideMiner(survey), areChosen }, notes);
	if (!kept.some(isGpu)) return { sections: { prover: { ...prover, slots: cpuSlots(slots) } } };

	const hasOnlyGpus = !config.prover?.external.length && kept.every((slot) => isGpu(slot) || slot['reserve']);
	const needsReserve = whyNoWorker !== undefined && hasOnlyGpus;
	if (needsReserve)
		notes.push('Until you install the GPU worker and restart the node, a reserve slot proves on the CPU.');
	if (needsReserve && kept.every(isGpu)) kept.push(RESERVE_SLOT);
	if (worker === 'buildable')
		notes.push('The GPU worker is not built yet, and a service cannot build it. `poster-node doctor` builds it.');
	const sections = {
		prover: { ...prover, slots: kept },
		...(backend !== config.native.gpuBackend && { native: { ...(isTable(native) && native), gpu_backend: backend } }),
	};
	return { sections, needsReserve };
}

/** An archive may bring only the OpenCL worker. */
function backendOf({ native }: Config, env: NodeJS.ProcessEnv): GpuBackend {
	return env[binaryVariable('opencl')] && !env[binaryVariable('cuda')] ? 'opencl' : native.gpuBackend;
}

/** The reason and the remedy. */
function whyCardFails(card: Card, config: Config, backend: GpuBackend, env: NodeJS.ProcessEnv): string | undefined {
	if (!isVisible(card, env)) return 'CUDA_VISIBLE_DEVICES excludes it. Start the node without that variable';
	const obstacle = backend === 'cuda' ? cudaObstacle(card) : undefined;
	return obstacle === undefined ? whyTooSmall(card, config) : `${obstacle.reason}. ${obstacle.fix}`;
}

/** The parameters may not be installed yet, so the configured sizes count. */
function whyTooSmall(card: Card, { proofs }: Config): string | undefined {
	const types = (proofs.sectorSizes ?? ['32GiB']).flatMap((size) => WINDOW_TYPES[`window-${size}`] ?? []);
	const needed = Math.max(...types.map((type) => gpuBytesNeeded(type, proofs.engine)));
	if (card.totalBytes === undefined || card.totalBytes >= needed) return undefined;
	return `the ${card.name} has ${mib(card.totalBytes)} of memory, and a proof needs ${mib(needed)}. Install a larger card`;
}

/** Without GPUs, a CPU slot proves. */
function cpuSlots(slots: readonly Table[]): Table[] {
	const others = slots.filter((slot) => !isGpu(slot) && !slot['reserve']);
	return others.length > 0 ? others : [{ kind: 'cpu' }];
}
