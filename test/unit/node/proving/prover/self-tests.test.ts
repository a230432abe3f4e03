/** The engines are compared on each device, in the environment of its slot. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import type { SlotFilter } from '../../../../../src/core/api.ts';
import { selfTest } from '../../../../../src/io/native/worker/self-test.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { planSelfTests } from '../../../../../src/node/proving/prover/self-tests.ts';
import type { Told } from '../../../../support/fakes/told-worker.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const WORKER = resolve(import.meta.dirname, '../../../../support/fakes/told-worker.ts');
const root = temporaryFolder('poster-self-tests-');
const never = new AbortController().signal;

function plan(text: string, slotFilters: SlotFilter[] = [], winning: number[] = [], memory = 'streaming') {
	return planSelfTests({
		config: parseConfig(text, join(root, 'config.toml')),
		command: ['cpu-worker'],
		gpuCommand: [process.execPath, WORKER, join(root, 'told')],
		scratch: join(root, 'scratch'),
		proofTypes: [10, 13],
		winning,
		slotFilters,
		memory,
	});
}

const places = (tests: ReturnType<typeof plan>): unknown => tests.map(({ on, proofType }) => [on, proofType]);

test('each type is tested once on the processors and once on every device that proves it', () => {
	const slots =
		'[prover]\nslots = [{ kind = "gpu", device = 1 }, { kind = "cpu" }, { kind = "gpu", device = 0 }, { kind = "gpu", device = 1 }]';
	const only2KiB = { proofTypes: [10], miners: null, readsOwnStorage: false };
	const filters = ['gpu-0-device-1', 'gpu-2-device-0'].map((slot) => ({ slot, ...only2KiB }));
	assert.deepEqual(places(plan(slots, filters)), [
		['cpu', 10],
		['cpu', 13],
		['gpu-0-device-1', 10],
		// The second slot of this device takes it.
		['gpu-0-device-1', 13],
		['gpu-2-device-0', 10],
	]);
	const program = '[prover]\nslots = [{ kind = "gpu", worker = ["/w"] }, { worker = ["/w"] }]';
	assert.deepEqual(plan(program), [], 'a program of its own is no matter of ours');
});

test('a worker gets the configured arithmetic, and no such argument by default', () => {
	assert.deepEqual(plan('[prover]\n[proofs]\narithmetic = "blst"')[0]?.keys.slice(-2), ['--arithmetic', 'blst']);
	assert.equal(plan('[prover]')[0]?.keys.includes('--arithmetic'), false);
});

test('WinningPoSt is tested on the CPU even with only GPU slots', () => {
	const gpu = '[prover]\nslots = [{ kind = "gpu", proof_types = ["window-2KiB"] }]\n[winning]\n';
	const filters = [{ slot: 'gpu-0', proofTypes: [10], miners: null, readsOwnStorage: false }];
	assert.deepEqual(places(plan(gpu, filters, [0])), [
		['cpu', 0],
		['gpu-0', 10],
	]);
	assert.deepEqual(places(plan(`${gpu}worker = ["/w"]\n`, filters, [0])), [['gpu-0', 10]]);
});

test('a self-test gets its slot’s device, empty working directory and lock directory', async () => {
	const slots = '[prover]\nslots = [{ kind = "gpu", device = 3, lock_dir = "sealing" }, { kind = "gpu", device = 4 }]';
	const tests = plan(slots);
	for (const { on: _, ...planned } of tests) {
		assert.deepEqual(await selfTest(planned, never), { proofType: planned.proofType, stockMs: 2, ownMs: 1 });
	}
	const lines = (await readFile(join(root, 'told'), 'utf8')).trimEnd().split('\n');
	const told = lines.map((line) => JSON.parse(line) as Told);
	const words = (type: number): string[] => ['--proof-type', String(type), '--gpu'];
	assert.deepEqual(
		told.map(({ args }) => args.slice(-3)),
		[10, 13, 10, 13].map(words),
	);
	for (const { args, env, cwd } of told) {
		assert.equal(args[0], 'self-test');
		assert.deepEqual([env.order, env.noGpu, cwd], ['PCI_BUS_ID', undefined, []]);
	}
	assert.deepEqual(
		told.map(({ env }) => env.devices),
		['3', '3', '4', '4'],
	);
	assert.deepEqual(
		told.map(({ env }) => env.tmp === join(root, 'sealing')),
		[true, true, false, false],
	);
});

test('with low memory no WindowPoSt self-test runs the stock engine on the CPU', () => {
	assert.deepEqual(places(plan('[prover]', [], [3], 'low')), [['cpu', 3]]);
});
