import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { CardReader } from '../../../../../src/io/native/gpu/cards.ts';
import { checkGpus } from '../../../../../src/node/operations/doctor/gpu-driver.ts';
import { answerSmi } from '../../../../support/fakes/nvidia-smi.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const AMPERE = 8;
const HOPPER = 9;
const B200 = 10;

/** Checks a stopped node, whose worker reports its GPU only once it has started. */
function check(cuda, { fields = {}, opensCard = true, gpuBackend = 'cuda' } = {}) {
	const worker = { gpu: undefined };
	const start = async () => {
		worker.gpu = await setImmediate(opensCard ? { cuda } : undefined);
	};
	const builtIn = new Map([[{ name: 'gpu-0' }, worker]]);
	const driver = { cards: [{ uuid: 'GPU-aa', fields }] };
	const reader = new CardReader(new ManualClock(), async (args) => answerSmi(driver, args).text);
	const workers = { builtIn, probes: new Map([['gpu-0', start]]), cardOf: async () => (await reader.read()).cards[0] };
	return Array.fromAsync(checkGpus(workers, { config: { native: { gpuBackend } }, isStopped: true }));
}

for (const [toolkit, driver, capability, fix] of [
	[12_060, 12_000, AMPERE, undefined],
	[12_060, 13_000, AMPERE, undefined],
	[12_060, 12_020, HOPPER, undefined],
	[12_090, 12_090, B200, undefined],
	[12_060, 11_080, AMPERE, /driver 525 or newer/],
	[13_000, 12_090, AMPERE, /driver 580 or newer/],
	[11_080, 11_000, AMPERE, /driver 460 or newer/],
	[12_090, 12_080, B200, /driver for CUDA 12\.9 or newer/],
] as const) {
	test(`toolkit ${toolkit} with driver ${driver} ${fix ? 'fails' : 'passes'} on capability ${capability}`, async () => {
		const [finding, ...others] = await check({ toolkit, driver, capability });
		assert.deepEqual(others, []);
		assert.equal(finding.status, fix ? 'fail' : 'ok');
		if (fix) assert.match(finding.fix, fix);
	});
}

const EXCLUSIVE = { compute_mode: 'Exclusive_Process' };

// biome-ignore format: a table
for (const [card, toolkit, capability, fields, expected] of [
	['a card in exclusive-process mode', 12_060, AMPERE, EXCLUSIVE, /Exclusive_Process.*nvidia-smi -i 0 -c DEFAULT/],
	['a card with MIG', 12_060, AMPERE, { 'mig.mode.current': 'Enabled' }, /MIG.*nvidia-smi -i 0 -mig 0/],
	['a card without MIG', 12_060, AMPERE, { 'mig.mode.current': 'Disabled' }, /^$/],
	['a Pascal card', 12_060, 6, { compute_cap: '6.1' }, /older than Volta.*OpenCL/],
	['a Pascal card whose capability only the worker knows', 11_080, 6, { compute_cap: '[N/A]' }, /older than Volta/],
	['a V100 with CUDA 13', 13_000, 7, { compute_cap: '7.0' }, /CUDA 13.*with CUDA 12/],
	['a V100 with CUDA 12', 12_090, 7, { compute_cap: '7.0' }, /^$/],
	['a Turing card with CUDA 13', 13_000, 7, { compute_cap: '7.5' }, /^$/],
] as const) {
	test(`what doctor says about ${card}`, async () => {
		const findings = await check({ toolkit, driver: 13_000, capability }, { fields });
		const failures = findings.filter(({ status }) => status === 'fail');
		assert.match(failures.map(({ message, fix }) => `${message} ${fix}`).join(), expected);
	});
}

test('a card that the worker cannot even open is named too, but an OpenCL worker may use an old card', async () => {
	const [finding] = await check(undefined, { fields: EXCLUSIVE, opensCard: false });
	assert.match(finding.message, /^gpu-0 cannot prove: the NVIDIA GeForce RTX 3090 is in the compute mode/);
	const fields = { compute_cap: '6.1' };
	assert.deepEqual(await check(undefined, { fields }), []);
	assert.deepEqual(await check(undefined, { fields, opensCard: false, gpuBackend: 'opencl' }), []);
});

test('a worker that reports no CUDA versions gets no finding', async () => {
	assert.deepEqual(await check(undefined), []);
});
