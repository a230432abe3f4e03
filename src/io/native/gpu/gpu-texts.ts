/** Describes the troubles of a GPU in the terms of nvidia-smi. */
import { PosterError } from '../../../domain/errors.ts';
import type { GpuNeed } from '../../../ports/prover.ts';
import type { Card } from './cards.ts';

const USERS_NAMED = 3;
const DRIVER_ADVICE =
	'Run `nvidia-smi` (for AMD, `clinfo`) and look for Xid errors in `dmesg`. Reboot, or reload the driver and run `sudo nvidia-modprobe -c 0 -u`; the slot returns by itself. If the card works, check the `device` of the slot, and that [native] gpu_worker is a CUDA or OpenCL build.';

export function noGpu(slot: string, driverError: unknown): PosterError {
	const detail = typeof driverError === 'string' ? `: ${driverError}` : '';
	return new PosterError('prover-no-gpu', `the driver shows no GPU to the worker of ${slot}${detail}`, {
		advice: DRIVER_ADVICE,
		meta: { slot },
	});
}

export function tooSmall(slot: string, available: number, { bytes: needed, circuit }: GpuNeed): PosterError {
	const message = `the GPU of ${slot} has ${mib(available)} of memory, but ${circuit} needs ${mib(needed)}`;
	return new PosterError('prover-gpu-memory', message, {
		advice: 'Use a larger GPU, limit the slot to smaller sectors with proof_types, or make it a CPU slot.',
		meta: { slot, needed, available },
	});
}

export function memoryFull(card: Card, { bytes, circuit }: GpuNeed): PosterError {
	return new PosterError(
		'prover-gpu-memory',
		`waiting for ${mib(bytes)} of GPU memory for ${circuit}: ${cardText(card)}`,
		{
			advice:
				'Stop the program that holds the memory, or let its job finish; the slot then returns by itself. To prevent this, give the slot its own card, or see docs/gpus.md#sharing-a-gpu-with-a-sealer.',
		},
	);
}

export function stranded(slot: string, smiError: string): PosterError {
	const message = `${slot} will lose its GPU when its worker restarts, because new processes cannot use the driver; nvidia-smi: ${smiError}`;
	return new PosterError('prover-no-gpu', message, {
		advice: 'Reboot the machine, or restart the container, when no proof is due.',
	});
}

/** Adds what nvidia-smi shows to an error, and keeps its codes. */
export function withSmi(error: PosterError, shown: string | undefined): PosterError {
	if (shown === undefined) return error;
	const { code, message, cause, advice, meta } = error;
	return new PosterError(code, `${message}; nvidia-smi: ${shown}`, { cause, advice, meta });
}

export function cardText({ index, name, freeBytes, totalBytes, users }: Card): string {
	const held = users
		.slice(0, USERS_NAMED)
		.map(({ program, pid, usedBytes }) => `${program} (pid ${pid}) uses ${mib(usedBytes)}`);
	return [`GPU ${index} (${name}) has ${mib(freeBytes)} of ${mib(totalBytes)} free`, ...held].join(', ');
}

export function mib(bytes: number | undefined): string {
	return bytes === undefined ? 'N/A' : `${Math.round(bytes / 2 ** 20)} MiB`;
}
