/** A slot with the real CUDA worker names a fault of the driver, and proves again after the repair. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { PosterError } from '../../src/domain/errors.ts';
import { installSmi } from '../support/fakes/nvidia-smi.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { epochsOf, MeshBench } from '../support/mesh-bench.ts';
import { systemClock } from '../support/system-clock.ts';
import { EmulatedGpu, eventually, PASCAL } from './emulated-gpu.ts';

const BIN = join(process.env['POSTER_GPU_RUN'], 'bin');
process.env['PATH'] = `${BIN}:${process.env['PATH']}`;

const CARD = { uuid: 'GPU-01', totalMib: 8192 };
const FULL = { cards: [{ ...CARD, users: [{ pid: 4242, program: '/usr/bin/lotus-worker', usedMib: 8192 }] }] };
const NEED = { bytes: 2 ** 30, freeBytes: 2 ** 30, circuit: 'the test' };

function newGpu() {
	installSmi(BIN, { cards: [CARD] });
	return new EmulatedGpu('cuda', PASCAL);
}

/** Shows a fault in the driver and in nvidia-smi. Returns the repair. */
function damage(gpu: EmulatedGpu, flag: string, shown = {}) {
	installSmi(BIN, { cards: [CARD], ...shown });
	const clear = gpu.set(flag);
	return () => {
		clear();
		installSmi(BIN, { cards: [CARD] });
	};
}

async function startSlot(t, gpu: EmulatedGpu, clock = systemClock) {
	const { first, prove } = await gpu.start(t, { need: NEED, clock });
	let reason: string | undefined;
	first.watch((isInService, why) => {
		reason = isInService ? undefined : String(why);
	});
	return {
		first,
		prove,
		isOut: (why: RegExp) => eventually(`out of service with ${why}`, () => why.test(reason)),
		async provesAgain() {
			await eventually('back in service', () => reason === undefined);
			assert.match((await prove()).device, /^emulated GPU/);
		},
	};
}

test('a sealer leaves no room even for a context at the start', async (t) => {
	const gpu = newGpu();
	const repair = damage(gpu, 'fail-context', FULL);
	const slot = await startSlot(t, gpu);
	await slot.isOut(/lotus-worker \(pid 4242\)/);
	repair();
	await slot.provesAgain();
});

for (const isBusy of [false, true]) {
	test(`the card falls off the bus while ${isBusy ? 'a kernel runs' : 'it is idle'}`, async (t) => {
		const gpu = newGpu();
		const slot = await startSlot(t, gpu);
		await slot.provesAgain();
		const running = isBusy ? await gpu.hold(slot.prove) : undefined;
		const repair = damage(gpu, 'lost', { cards: [{ ...CARD, isLost: true }] });
		running?.release();
		if (running) await assert.rejects(running.result, { code: 'prover-failed' });
		await slot.isOut(/CUDA error 999.*Unable to determine the device handle/);
		repair();
		await slot.provesAgain();
	});
}

test('a running worker keeps proving after a driver upgrade', async (t) => {
	const gpu = newGpu();
	const slot = await startSlot(t, gpu);
	await slot.provesAgain();
	damage(gpu, 'mismatch', { fault: 'mismatch' });
	await eventually('the slot warns', () => /version mismatch/.test(slot.first.risk?.message));
	await slot.provesAgain();
});

test('the driver hangs in a kernel, and then in the start of the next worker', async (t) => {
	const gpu = newGpu();
	// The test decides when a time limit of a minute or more ends.
	const slow = new ManualClock();
	const slot = await startSlot(t, gpu, {
		...systemClock,
		after: (ms, run) => (ms < 60_000 ? systemClock : slow).after(ms, run),
	});
	const stop = new AbortController();
	const { release, result } = await gpu.hold(() => slot.prove({ signal: stop.signal }));
	const repair = damage(gpu, 'hang');
	stop.abort(new PosterError('prover-hung', 'no progress'));
	await assert.rejects(result, { code: 'prover-cancelled' });
	assert.ok(!gpu.isLocked('gpu'), 'a sealer can have the card');
	const minutes = setInterval(() => slow.advance(60_000), 1000);
	await slot.isOut(/did not become ready/).finally(() => clearInterval(minutes));
	release();
	repair();
	await slot.provesAgain();
});

test('a node outlasts a driver mismatch at its start and full memory at the challenge, and its proof lands', async (t) => {
	const gpu = newGpu();
	const miner = 1100;
	const deadline = 1;
	const bench = await MeshBench.start(t, [{ id: miner, deadlines: { [deadline]: [0, 1] } }]);
	const config = {
		...bench.chainConfig(),
		storage: { paths: [await bench.storage('node', { [miner]: [0, 1] })] },
		prover: { slots: [{ kind: 'gpu', device: 0 }] },
		native: { gpu_worker: gpu.command },
	};
	const roles = ['chain', 'submitter', 'storage', 'prover'] as const;
	await bench.createMesh(bench.mesh([{ name: 'node', example: 'chain-submitter', roles, slots: 2, config }]));
	const alarms = async (wanted: string) =>
		JSON.stringify((await bench.cluster.node('node').status()).alarms.filter(({ code }) => code === wanted));
	const slotAlarm = (text: RegExp) =>
		bench.waitFor(`slot alarms match ${text}`, async () => text.test(await alarms('slot-out-of-service')));

	const reloadDriver = damage(gpu, 'mismatch', { fault: 'mismatch' });
	await bench.cluster.startNodes(['node'], []);
	await slotAlarm(/CUDA error 803.*version mismatch/);
	reloadDriver();
	await slotAlarm(/^\[\]$/);

	const endSealing = damage(gpu, 'fail-memory', FULL);
	await bench.mineTo(epochsOf(deadline).challenge);
	await slotAlarm(/memory.*lotus-worker/);
	await bench.mineTo(epochsOf(deadline).challenge + 20);
	assert.equal(await alarms('own-prover'), '[]');
	endSealing();
	await bench.closed('node', deadline, 1);
	await bench.assertProven(miner, deadline, 1);
	assert.deepEqual(await bench.faults(miner), []);
	bench.finish();
});

test('a proof that waits for the lock of Lotus names its holder, blames no engine, and ends afterwards', async (t) => {
	const gpu = newGpu();
	const bench = await MeshBench.start(t, [{ id: 1100, deadlines: { 1: [0, 1] } }]);
	const config = {
		...bench.chainConfig(),
		storage: { paths: [await bench.storage('node', { 1100: [0, 1] })] },
		prover: { slots: [{ kind: 'gpu', device: 0, lock_dir: gpu.folder }] },
		native: { gpu_worker: gpu.command },
	};
	const roles = ['chain', 'submitter', 'storage', 'prover'] as const;
	await bench.createMesh(bench.mesh([{ name: 'node', example: 'chain-submitter', roles, slots: 2, config }]));
	await bench.cluster.startNodes(['node'], []);
	const node = bench.cluster.node('node');
	const alarms = async () => JSON.stringify((await node.status()).alarms);
	await bench.waitFor('the slot is timed', async () => (await node.status()).proofTimes.length > 0);
	const lotus = await gpu.lotusPost(t);
	await lotus.hasGpu;
	await bench.mineTo(epochsOf(1).challenge);
	await bench.waitFor('the slot has an alarm', async () => (await alarms()).includes('slot-fails'));
	assert.match(await alarms(), /waiting for the GPU lock in lock_dir, which flock \(pid \d+\) holds/);
	lotus.end();
	await bench.proven('node', 1, 1);
	assert.doesNotMatch(await alarms(), /slot-fails|own-prover/);
	bench.finish();
});
