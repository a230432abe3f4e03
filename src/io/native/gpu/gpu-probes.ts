/**
 * Implements the probes with which gpu-watch.ts asks a native worker for its GPU. A worker lists its cards once, in the
 * `ready` frame at its start, which we call its hello. So `hello` shows what the slot's worker found back then, and
 * `freshHello` starts a second worker to see what the driver offers now.
 */
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { NativeProverSlot } from '../proving/prover.ts';
import type { NativeChild } from '../worker/native-child.ts';
import { noGpu } from './gpu-texts.ts';
import type { GpuHello, GpuProbes } from './gpu-watch.ts';

/** `openSecond` opens another worker like that of the slot. */
export function workerProbes(slot: NativeProverSlot, openSecond: () => NativeChild): Omit<GpuProbes, 'status'> {
	const { name, program } = slot;
	const helloOf = async (child: NativeChild): Promise<GpuHello> => {
		const { gpus, gpuMemory, gpuError } = await child.start();
		if (!Array.isArray(gpus) || gpus.length === 0) return noGpu(name, gpuError);
		return { pid: child.pid, memoryBytes: typeof gpuMemory === 'number' ? gpuMemory : undefined };
	};
	const hello = async (): Promise<GpuHello> => {
		const found = await helloOf(program);
		// This call makes the slot record its device. The node stores its choice of engines by device.
		if (!(found instanceof PosterError)) await slot.gpus();
		return found;
	};
	return {
		hello: () => hello().catch(startError),
		async freshHello() {
			const child = openSecond();
			const found = await helloOf(child).catch(startError);
			// A scratch folder that stays is emptied at the next start.
			await child.close().catch(() => undefined);
			return found;
		},
		replace: () => program.replace(),
	};
}

/** A start can also fail with a file system error. */
function startError(cause: unknown): PosterError {
	if (isPosterError(cause)) return cause;
	return new PosterError('native-spawn', `the GPU worker could not be started: ${String(cause)}`, {
		cause,
		advice: "Check the free space and the permissions of the node's home.",
	});
}
