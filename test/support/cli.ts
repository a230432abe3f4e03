/** Runs the real command line as a process. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

export const CLI_MAIN = join(import.meta.dirname, '../../src/cli/main.ts');

export interface CliResult {
	readonly code: number | null;
	readonly stdout: string;
	readonly stderr: string;
}

/** Keeps `init` from finding the Lotus, Damocles or GPUs of the machine that runs the tests. */
export const NOTHING_TO_DISCOVER = {
	...{ FULLNODE_API_INFO: '', MINER_API_INFO: '', STORAGE_API_INFO: '', CUDA_VISIBLE_DEVICES: '' },
	...Object.fromEntries(
		['LOTUS', 'LOTUS_MINER', 'LOTUS_WORKER', 'DAMOCLES', 'CURIO_REPO'].map((name) => [`${name}_PATH`, '/nonexistent']),
	),
};

export function cli(...args: readonly string[]): Promise<CliResult> {
	return cliWith({}, ...args);
}

export async function cliWith(variables: NodeJS.ProcessEnv, ...args: readonly string[]): Promise<CliResult> {
	const env = { ...process.env, ...NOTHING_TO_DISCOVER, ...variables };
	const child = spawn(process.execPath, [CLI_MAIN, ...args], { env, stdio: ['ignore', 'pipe', 'pipe'] });
	const texts = { stdout: '', stderr: '' };
	for (const name of ['stdout', 'stderr'] as const) {
		child[name].setEncoding('utf8').on('data', (text: string) => {
			texts[name] += text;
		});
	}
	const [code] = await once(child, 'close');
	return { code, ...texts };
}
