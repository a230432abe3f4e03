/**
 * Checks each slot's card, and NVIDIA's driver against the CUDA version that built the worker. A worker may start and
 * find its card although it can never prove there, which would first show when a proof fails.
 */
import { cudaObstacle } from '../../../io/native/gpu/card-support.ts';
import type { CudaVersions } from '../../../ports/prover.ts';
import type { Workers } from '../../proving/workers/workers.ts';
import { type ExaminedNode, type Finding, type Findings, fail, ok } from './finding.ts';

/**
 * CUDA numbers its versions as 1000 * major + 10 * minor. sppark allocates with `cudaMallocAsync`, which came with
 * 11.2.
 */
const OLDEST_CUDA = 11_020;
/** The first series of Linux drivers that supports a CUDA version. */
const FIRST_DRIVERS: ReadonlyMap<number, number> = new Map([
	[OLDEST_CUDA, 460],
	[12_000, 525],
	[13_000, 580],
]);
/** The capabilities for which some kernels have only PTX: the Blackwell cards before RTX 50. */
const WITHOUT_MACHINE_CODE: ReadonlySet<number> = new Set([10, 11]);

export async function* checkGpus(
	workers: Pick<Workers, 'builtIn' | 'probes' | 'cardOf'>,
	{ config, isStopped }: Pick<ExaminedNode, 'config' | 'isStopped'>,
): Findings {
	for (const [{ name }, worker] of workers.builtIn) {
		// The workers of a stopped node may still be starting. The check of the slots reports one that fails.
		if (isStopped) await Promise.allSettled([workers.probes.get(name)?.()]);
		const cuda = worker.gpu?.cuda;
		// A worker that could not open its card has not said which back end it has.
		const usesCuda = worker.gpu === undefined ? config.native.gpuBackend === 'cuda' : cuda !== undefined;
		const card = usesCuda ? await workers.cardOf(name) : undefined;
		const obstacle = card && cudaObstacle(card, cuda);
		if (obstacle !== undefined) yield fail(`${name} cannot prove: ${obstacle.reason}`, `${obstacle.fix}.`);
		if (cuda !== undefined) yield judgeDriver(name, cuda);
	}
}

function judgeDriver(slot: string, cuda: CudaVersions): Finding {
	const supported = versionText(cuda.driver);
	const versions = `it supports CUDA ${supported}, and the worker was built with CUDA ${versionText(cuda.toolkit)}`;
	const needed = neededVersion(cuda);
	if (cuda.driver >= needed) return ok(`the driver of ${slot} is new enough: ${versions}`);
	const series = FIRST_DRIVERS.get(needed);
	const driver = series === undefined ? `an NVIDIA driver for CUDA ${versionText(needed)}` : `NVIDIA driver ${series}`;
	return fail(
		`the driver of ${slot} is too old: ${versions}`,
		`Install ${driver} or newer, or build the worker with an older toolkit (docs/gpus.md#drivers).`,
	);
}

/** Machine code runs on every driver of the toolkit's major version. But a driver cannot translate the PTX of a newer toolkit. */
function neededVersion({ toolkit, capability }: CudaVersions): number {
	if (WITHOUT_MACHINE_CODE.has(capability)) return toolkit;
	return Math.max(OLDEST_CUDA, toolkit - (toolkit % 1000));
}

function versionText(version: number): string {
	return `${Math.floor(version / 1000)}.${(version % 1000) / 10}`;
}
