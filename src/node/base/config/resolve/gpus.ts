/** Lists GPUs with nvidia-smi, whose numbering the slots use. The CUDA worker may not be built yet. */

import { PosterError } from '../../../../domain/errors.ts';
import { parseList } from '../../../../input/values.ts';
import { type Card, CardReader, type CardReading, nvidiaSmi } from '../../../../io/native/gpu/cards.ts';
import { createClock } from '../../../../io/observe/clock.ts';
import type { Table } from '../load/normalize.ts';

export const RESERVE_SLOT: Table = { kind: 'cpu', reserve: true };

export function readCards(env: NodeJS.ProcessEnv): Promise<CardReading> {
	return new CardReader(createClock(), nvidiaSmi(env)).read();
}

/** Whether a process with this environment may use the card. */
export function isVisible({ index, uuid }: Card, { CUDA_VISIBLE_DEVICES: visible }: NodeJS.ProcessEnv): boolean {
	return visible === undefined || parseList(visible).some((id) => id === String(index) || uuid.startsWith(id));
}

/** The working devices that CUDA_VISIBLE_DEVICES allows, and the error of nvidia-smi. */
export async function listGpus(env: NodeJS.ProcessEnv): Promise<{ devices: number[]; error: string | undefined }> {
	const { cards, error } = await readCards(env);
	return { devices: cards.filter((card) => isVisible(card, env)).map(({ index }) => index), error };
}

export async function findGpus(env: NodeJS.ProcessEnv): Promise<number[]> {
	return (await listGpus(env)).devices;
}

/** Rejects `prover-no-gpu` if `all` finds none. */
export async function gpuSlots(gpus: 'all' | readonly number[], env: NodeJS.ProcessEnv): Promise<Table[]> {
	if (gpus !== 'all') return gpus.map((device) => ({ kind: 'gpu', device }));
	const { devices, error } = await listGpus(env);
	if (devices.length > 0) return gpuSlots(devices, env);
	throw new PosterError('prover-no-gpu', `--gpus all found no GPU${error ? ` (nvidia-smi: ${error})` : ''}`, {
		advice:
			'Check that nvidia-smi lists them and that CUDA_VISIBLE_DEVICES allows them. To prove on the CPU, omit --gpus.',
	});
}
