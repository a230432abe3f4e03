/**
 * Checks NVIDIA's driver against the CUDA version that built the worker. A worker starts and finds its card with any
 * driver, so one that is too old would first show when a proof fails.
 */
import type { CudaVersions } from '../../../ports/prover.ts';
import type { Workers } from '../../proving/workers/workers.ts';
import { type Finding, type Findings, fail, ok } from './finding.ts';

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
/** The capabilities for which sppark's build has only PTX: Hopper, and the Blackwell cards before RTX 50. */
const WITHOUT_MACHINE_CODE: ReadonlySet<number> = new Set([9, 10, 11]);

export async function* checkGpuDrivers(workers: Pick<Workers, 'builtIn' | 'probes'>, isStopped: boolean): Findings {
	for (const [{ name }, worker] of workers.builtIn) {
		// The workers of a stopped node may still be starting. The check of the slots reports one that fails.
		if (isStopped) await Promise.allSettled([workers.probes.get(name)?.()]);
		if (worker.gpu?.cuda !== undefined) yield judgeDriver(name, worker.gpu.cuda);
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
