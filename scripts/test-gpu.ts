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
import { RUNNER } from './stages.ts';

const options = {
	json: { type: 'boolean' },
	backend: { type: 'string', default: 'opencl' },
	'test-name-pattern': { type: 'string' },
} as const;
const { values, positionals: files } = parseArgs({ options, allowPositionals: true });
const { json, backend, 'test-name-pattern': pattern } = values;
const ALL_FILES = 'test/gpu/*.test.ts';
if (files.length === 0) files.push(ALL_FILES);
/** A part of the tests, as `npm test -- PATH` selects it, may make no proof. */
const isPart = pattern !== undefined || !files.includes(ALL_FILES);
const run = mkdtempSync(join(tmpdir(), 'poster-gpu-'));

function runTests(): boolean {
	if (backend !== 'opencl' && backend !== 'cuda') throw new Error('--backend is opencl or cuda');
	buildEmulation();
	const args = [...RUNNER, '--test-concurrency=2', ...(pattern ? [`--test-name-pattern=${pattern}`] : []), ...files];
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
const ok = passed && (isPart || (verified && kernelLaunches > 0)) && cpuFallbacks === 0;
rmSync(run, { recursive: true });
const text = `${ok ? 'Passed' : 'Failed'} on ${backend}: ${kernelLaunches} kernel launches, ${cpuFallbacks} CPU fallbacks.`;
process.stdout.write(`${json ? JSON.stringify({ ok, backend, kernelLaunches, cpuFallbacks, verified }) : text}\n`);
process.exitCode = ok ? 0 : 1;
