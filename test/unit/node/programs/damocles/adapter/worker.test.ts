import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { ADAPTER_CLOSE_MS } from '../../../../../../src/miner-protocols/open-calls.ts';
import { retryUntilLate, serveExtProver } from '../../../../../../src/node/programs/damocles/adapter/ext-prover.ts';
import { DamoclesWorker } from '../../../../../../src/node/programs/damocles/adapter/worker.ts';
import { adapterPorts } from '../../../../../support/adapter-ports.ts';
import { MINER, sectorsOf } from '../../../../../support/lotus-recordings.ts';
import { extProverTask, fakeDamoclesManager } from '../../../../../support/programs/damocles/manager.ts';

const batch = (...numbers) => ({
	miner: MINER,
	proofType: 10,
	randomness: '11'.repeat(32),
	sectors: sectorsOf(...numbers),
});

async function setUp(t, slots = 2) {
	const manager = await fakeDamoclesManager();
	const ports = adapterPorts();
	ports.slots.window = slots;
	const reset = t.mock.fn((id) => void Object.assign(manager.jobs.get(id), { state: 'ready' }));
	manager.methods.WdPoStResetJob = (id) => reset(id);
	manager.methods.WdPoStHeartbeatJobs = ([id], _worker) => {
		const job = manager.jobs.get(id) ?? assert.fail('key not found');
		Object.assign(job, { state: job.state === 'ready' ? 'running' : job.state, heartbeats: job.heartbeats + 1 });
	};
	const worker = new DamoclesWorker(ports, manager.target, 'a');
	t.after(() => {
		const closed = worker.close();
		ports.clock.advance(ADAPTER_CLOSE_MS);
		return closed;
	});
	t.after(manager.close);
	const finished = (job) => ports.runUntil('the job is finished', () => job.state === 'finished');
	const requested = (count) => ports.runUntil('the proofs are requested', () => ports.calls.length === count);
	return { manager, ports, worker, reset, finished, requested };
}

test('a job is deduplicated, sorted, proven in parallel and returned as one proof', async (t) => {
	const { manager, ports, finished, requested } = await setUp(t);
	const job = manager.add(batch(7, 7, 10, 2, 3, 1));
	const next = manager.add(batch(4));
	await requested(3);
	assert.deepEqual(
		ports.calls.map(({ request }) => request.sectors),
		[sectorsOf(1, 2), sectorsOf(3, 7), sectorsOf(10)],
	);
	await ports.runUntil('heartbeats arrive', () => job.heartbeats > 1);
	assert.equal(next.state, 'ready', 'a full mesh leaves jobs to other workers');
	for (const index of [2, 0, 1]) ports.calls[index].resolve({ proof: Uint8Array.of(index), skipped: [] });
	await finished(job);
	assert.deepEqual([job.output, job.error], [{ proofs: ['AAEC'], faults: [] }, '']);
});

test('faults are reported without an error, and survive an outage of the manager', async (t) => {
	const { manager, ports, finished, requested } = await setUp(t);
	const job = manager.add(batch(1, 2, 3));
	await requested(2);
	const finish = t.mock.method(manager.methods, 'WdPoStFinishJob');
	finish.mock.mockImplementationOnce(() => assert.fail('the database is closed'));
	ports.calls[0].resolve({ proof: Uint8Array.of(1), skipped: [] });
	ports.calls[1].resolve({ proof: null, skipped: [3] });
	await finished(job);
	assert.deepEqual([job.output, job.error, finish.mock.callCount()], [{ proofs: [], faults: [3] }, '', 2]);
});

test('faults are reported when gathering ends, and gathered partitions give up their slots', async (t) => {
	const { manager, ports, finished, requested } = await setUp(t);
	const job = manager.add(batch(1, 2, 3, 4, 5, 6, 7));
	await requested(4);
	const [early, faulty, queued, late] = ports.calls;
	early.onProgress('gathered');
	queued.onProgress('stalled');
	assert.equal(early.signal.aborted, false);
	faulty.resolve({ proof: null, skipped: [3] });
	await ports.runUntil('the useless proof is cancelled', () => early.signal.aborted);
	late.onProgress('gathered');
	assert.equal(queued.signal.aborted, false);
	queued.resolve({ proof: null, skipped: [6] });
	await finished(job);
	assert.deepEqual([job.output, job.error], [{ proofs: [], faults: [3, 6] }, '']);
});

test('taking a job costs no try, unless this node has already failed it', async (t) => {
	const { manager, ports, reset, requested } = await setUp(t);
	const job = manager.add(batch(1));
	await requested(1);
	assert.deepEqual([reset.mock.callCount(), job.state], [1, 'running']);
	await ports.runUntil('it is taken again after missed heartbeats', () => {
		if (reset.mock.callCount() === 1) job.state = 'ready';
		return reset.mock.callCount() === 2 && job.state === 'running';
	});
	ports.calls[0].reject(new Error('no such key'));
	await ports.runUntil('the job has failed', () => ports.log.entries.some(({ level }) => level === 'warn'));
	job.state = 'ready';
	await requested(2);
	assert.equal(reset.mock.callCount(), 2);
});

test('a closing worker delivers its last answers and takes no new job', async (t) => {
	const { manager, ports, worker, requested } = await setUp(t, 1);
	const job = manager.add(batch(1));
	await requested(1);
	const closed = worker.close();
	const next = manager.add(batch(2));
	ports.calls[0].resolve({ proof: Uint8Array.of(1), skipped: [] });
	await closed;
	assert.deepEqual([job.output, next.state], [{ proofs: ['AQ=='], faults: [] }, 'ready']);
});

test('removing a job cancels its proof and no other', async (t) => {
	const { manager, ports, requested } = await setUp(t);
	const removed = manager.add(batch(1));
	const kept = manager.add(batch(2));
	await requested(2);
	manager.jobs.delete(removed.Id);
	await ports.runUntil('the proof is cancelled', () => ports.calls[0].signal.aborted && kept.heartbeats > 2);
	assert.equal(ports.calls[1].signal.aborted, false);
});

test('the worker takes no job without a prover or for another miner, and fails a malformed one', async (t) => {
	const { manager, ports, finished } = await setUp(t, 0);
	const foreign = manager.add({ ...batch(1), miner: 5 });
	const malformed = manager.add({ ...batch(1), randomness: '11' });
	await ports.runUntil('the alarm is raised', () => ports.alarms.size === 1);
	assert.equal(malformed.state, 'ready');
	ports.slots.window = 1;
	await finished(malformed);
	assert.match(malformed.error, /Seed/);
	assert.deepEqual([malformed.output, foreign.state], [null, 'ready']);
});

test('the ext-prover retries over any number of restarts until the proof would be late', async () => {
	let now = 0;
	const clock = {
		now: () => now,
		sleep: async (ms) => {
			now += ms;
		},
	};
	const run = (stage, codeAt) => {
		now = 0;
		const ask = async () => {
			if (codeAt() !== undefined) throw new PosterError(codeAt(), '');
			return 'proof';
		};
		return retryUntilLate(stage, ask, { clock, warn: () => undefined }, new AbortController().signal);
	};
	const restarts = ['adapter-unreachable', 'node-stopped', 'node-not-running'];
	assert.equal(await run('window_post', () => restarts[Math.floor(now / 600_000)]), 'proof');
	for (const [stage, code, afterMs] of [
		['window_post', 'node-not-running', 70 * 30_000],
		['winning_post', 'node-not-running', limits.winningMs],
		['window_post', 'request-invalid', 0],
	]) {
		await assert.rejects(
			run(stage, () => code),
			{ code },
		);
		assert.equal(now, afterMs);
	}
});

test('the ext-prover answers bad lines with errors and carries on', async () => {
	const task = extProverTask(batch(1));
	const requests = [
		{ id: 1, task, padding: 'x'.repeat(limits.adapterMessageBytes) },
		{ id: 2, task: { ...task, proof_type: 'StackedDrgWindow2KiBV1' } },
		{ id: 3, task },
	];
	const text = Buffer.from(`garbage\n\n${requests.map((request) => JSON.stringify(request)).join('\r\n')}`);
	const lines = [];
	await serveExtProver({
		stage: 'window_post',
		input: Readable.from([text.subarray(0, 20), text.subarray(20, -20), text.subarray(-20)]),
		write: (line) => lines.push(line),
		prove: async (asked) => {
			assert.deepEqual(asked, batch(1));
			return { proof: Buffer.of(1, 2), skipped: [] };
		},
	});
	assert.equal(lines.shift(), 'window_post processor ready');
	assert.equal(lines.pop(), '{"id":3,"err_msg":null,"output":{"proofs":[[1,2]],"faults":[]}}');
	assert.deepEqual(
		lines.map((line) => JSON.parse(line)).map(({ id, err_msg, output }) => [id, err_msg.split(':')[0], output]),
		[0, 1, 2].map((id) => [id, 'request-invalid', null]),
	);
});
