import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm, truncate, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { test } from 'node:test';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { resourceSteps } from '../../../../../src/node/monitoring/observations/rehearsal/resources-step.ts';
import { memoryShortage, parameterDisk, usableMemory } from '../../../../../src/node/proving/workers/shortages.ts';
import { host } from '../../../../support/system-host.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const GB = 1e9;
const onLinux = { skip: process.platform !== 'linux' };

function workload(prover: string, proofTypes = [10, 13], folder = '/params') {
	const config = parseConfig(`[prover]\n${prover}\n[proofs]\nparams = "${folder}"`, '/etc/config.toml');
	return { config, members: 1, proofTypes, slotFilters: [] };
}

function setFreeMemory(t, bytes: number) {
	const { mock } = t.mock.method(os, 'freemem', () => bytes);
	syncBuiltinESMExports();
	t.after(() => {
		mock.restore();
		syncBuiltinESMExports();
	});
}

/** A CPU slot whose 32 GiB parameters are a sparse file. */
async function withParameters(t) {
	const folder = temporaryFolder('poster-shortages-', t);
	const wanted = workload('slots = 1', [13], folder);
	const { path } = parameterDisk(wanted);
	await writeFile(path, '');
	await truncate(path, GB);
	return { wanted, path };
}

/** Runs the rehearsal's steps on a clock that advances by `stepMs` at each look. */
function rehearse(wanted, stepMs: number) {
	let now = 0;
	const clock = { now: () => (now += stepMs), after: () => () => undefined };
	const steps = resourceSteps({ ...host, ...wanted, clock, workers: { usableMemory }, core: { nameOf: () => 'a' } })();
	return Promise.all(steps.map((step) => step.run({ signal: new AbortController().signal, timeoutMs: 1 })));
}

test('memory is short if other programs leave less than the slots need without a reserve', () => {
	const gpu = workload('slots = [{ kind = "gpu" }, { reserve = true }]');
	assert.equal(memoryShortage(gpu, 14 * GB), undefined);
	assert.match(memoryShortage(gpu, 12 * GB).reason, /need 13\.0 GB .* only 12\.0 GB/);
	assert.equal(memoryShortage(gpu, undefined), undefined);
});

test('the memory of a running proof is no shortage', onLinux, async (t) => {
	setFreeMemory(t, 0);
	const script = 'globalThis.held = Buffer.alloc(1e8, 1); console.log(); process.stdin.resume()';
	const worker = spawn(process.execPath, ['-e', script]);
	t.after(() => worker.kill());
	await once(worker.stdout, 'data');
	assert.ok((await usableMemory()) > 1e8);
});

test('only large parameters of built-in slots need a fast disk', () => {
	assert.match(parameterDisk(workload('slots = 1')).path, /^\/params\/.*-8-8-0-.*\.params$/);
	assert.equal(parameterDisk(workload('slots = 1', [10])), undefined);
	assert.equal(parameterDisk(workload('slots = [{ worker = ["/w"] }]')), undefined);
});

test('the rehearsal raises prover-resources for a slow disk and for used memory', onLinux, async (t) => {
	const { wanted, path } = await withParameters(t);
	setFreeMemory(t, 2 * GB);
	const [[memory], [disk]] = await rehearse(wanted, 200);
	assert.deepEqual([memory.code, memory.subject], ['prover-resources', 'memory']);
	assert.deepEqual([disk.code, disk.subject], ['prover-resources', path]);
	assert.match(disk.facts.reason, /37\.3 MB\/s, so each window 32GiB proof takes 23 min to read its 52\.6 GB/);
});

test('the rehearsal passes on a sound machine, and leaves a missing file to the params step', async (t) => {
	const { wanted, path } = await withParameters(t);
	setFreeMemory(t, 20 * GB);
	assert.deepEqual(await rehearse(wanted, 10), [[], []]);
	await rm(path);
	assert.deepEqual(await rehearse(wanted, 10), [[], 'later']);
});
