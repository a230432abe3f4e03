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

/**
 * Whether this environment allows the card, if its numbers are those of nvidia-smi. That holds for the node's own
 * variable, because its workers run with CUDA_DEVICE_ORDER=PCI_BUS_ID. For other programs, see `hasOwnNumbers`.
 */
export function isVisible({ index, uuid }: Pick<Card, 'index' | 'uuid'>, env: NodeJS.ProcessEnv): boolean {
	const isCard = (id: string): boolean => id === String(index) || (id.startsWith('GPU-') && uuid.startsWith(id));
	const { CUDA_VISIBLE_DEVICES: visible } = env;
	return visible === undefined || parseList(visible).some(isCard);
}

/**
 * Whether a program with this environment names cards by numbers of its own. By default, CUDA calls the fastest card 0,
 * while nvidia-smi follows the bus. The two agree if all cards are alike, and otherwise we cannot tell which is meant.
 */
export function hasOwnNumbers({
	CUDA_VISIBLE_DEVICES: visible = '',
	CUDA_DEVICE_ORDER: order,
}: NodeJS.ProcessEnv): boolean {
	return order !== 'PCI_BUS_ID' && parseList(visible).some((id) => /^\d+$/.test(id));
}

export function areAlike(cards: readonly Card[]): boolean {
	return new Set(cards.map(({ name }) => name)).size <= 1;
}

/** The working devices that CUDA_VISIBLE_DEVICES allows, and the error of nvidia-smi. */
export async function listGpus(env: NodeJS.ProcessEnv): Promise<{ devices: number[]; error: string | undefined }> {
	const { cards, error } = await readCards(env);
	return { devices: cards.filter((card) => isVisible(card, env)).map(({ index }) => index), error };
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
