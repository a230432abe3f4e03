/**
 * Runs the GPU worker's kernels on the CPU: `npm run gate -- gpu [--json] [--backend opencl|cuda]`. The back end is that
 * of the node in test/gpu/node.test.ts. The CUDA tests always run.
 */
import { spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildEmulation } from '../test/gpu/build.ts';

const options = { json: { type: 'boolean' }, backend: { type: 'string', default: 'opencl' } } as const;
const { json, backend } = parseArgs({ options }).values;
const run = mkdtempSync(join(tmpdir(), 'poster-gpu-'));

function runTests(): boolean {
	if (backend !== 'opencl' && backend !== 'cuda') throw new Error('--backend is opencl or cuda');
	buildEmulation();
	const args = ['--test', '--test-force-exit', '--test-timeout=1800000', '--test-concurrency=2', 'test/gpu/*.test.ts'];
	const env = { ...process.env, POSTER_GPU_RUN: run, POSTER_GPU_BACKEND: backend };
	return (
		spawnSync(process.execPath, args, { cwd: resolve(import.meta.dirname, '..'), env, stdio: ['ignore', 2, 2] })
			.status === 0
	);
}

function lines(pattern: string): string[] {
	return globSync(join(run, pattern)).flatMap((path) => readFileSync(path, 'utf8').split('\n').slice(0, -1));
}

let passed = false;
try {
	passed = runTests();
} catch (error) {
	process.stderr.write(`${String(error)}\n`);
}
const proofs = lines('report').map((line) => JSON.parse(line) as { device: string; verified?: true });
const kernelLaunches = lines('*/launches').filter((line) => line === backend).length;
const cpuFallbacks = proofs.filter(({ device }) => device === 'cpu').length;
const verified = proofs.some((proof) => proof.verified);
const ok = passed && verified && kernelLaunches > 0 && cpuFallbacks === 0;
rmSync(run, { recursive: true });
const text = `${ok ? 'Passed' : 'Failed'} on ${backend}: ${kernelLaunches} kernel launches, ${cpuFallbacks} CPU fallbacks.`;
process.stdout.write(`${json ? JSON.stringify({ ok, backend, kernelLaunches, cpuFallbacks, verified }) : text}\n`);
process.exitCode = ok ? 0 : 1;
