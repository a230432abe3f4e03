/** Lists GPUs with nvidia-smi, whose numbering the slots use. The CUDA worker may not be built yet. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { parseList } from '../../../input/values.ts';
import type { Table } from '../../base/config/normalize.ts';

export const RESERVE_SLOT: Table = { kind: 'cpu', reserve: true };

/** The devices that CUDA_VISIBLE_DEVICES allows. Empty without a working driver. */
export async function findGpus(env: NodeJS.ProcessEnv): Promise<number[]> {
	const args = ['--query-gpu=index,uuid', '--format=csv,noheader'];
	const { stdout } = await promisify(execFile)('nvidia-smi', args, { env, timeout: limits.discoveryMs }).catch(() => ({
		stdout: '',
	}));
	const visible = env['CUDA_VISIBLE_DEVICES'];
	return [...stdout.matchAll(/^(\d+), *(.*)$/gm)]
		.filter(
			([, index, uuid]) =>
				visible === undefined || parseList(visible).some((id) => id === index || uuid?.startsWith(id)),
		)
		.map(([, index]) => Number(index));
}

/** Rejects `prover-no-gpu` if `all` finds none. */
export async function gpuSlots(gpus: 'all' | readonly number[], env: NodeJS.ProcessEnv): Promise<Table[]> {
	const devices = gpus === 'all' ? await findGpus(env) : gpus;
	if (gpus === 'all' && devices.length === 0) {
		throw new PosterError('prover-no-gpu', '--gpus all found no GPU', {
			advice:
				'Check that nvidia-smi lists them and that CUDA_VISIBLE_DEVICES allows them. To prove on the CPU, omit --gpus.',
		});
	}
	return devices.map((device) => ({ kind: 'gpu', device }));
}
