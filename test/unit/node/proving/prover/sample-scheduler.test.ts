import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { MINER } from '../../../../support/core.ts';
import { FakeProverSlot } from '../../../../support/fakes/fake-prover.ts';
import { EPOCH_MS, holdNext, supervised } from '../../../../support/supervised.ts';
import { until } from '../../../../support/until.ts';

const slotsOf = (...names: string[]) => names.map((name) => new FakeProverSlot(name));
const measured = ({ events }) => events.filter(({ type }) => type === 'measured');
const stateOf = ({ supervisors }, slot = 'a') => supervisors.of(slot).record(10).health.state;
const realJob = ({ samples, supervisors }, slot: string) => samples.makeRoom(supervisors.of(slot));

/** A timed node beside a lotus-miner, so that each untested slot gets a test. */
async function attached(slots, more = {}) {
	const node = await supervised(slots, { timed: [10], wantsOffers: () => true, ...more });
	const deadlines = [];
	node.samples.followDeadlines(() => [{ minerId: MINER, proofType: 10, deadlines }]);
	return { ...node, deadlines };
}

/** Starts a round whose first sample stays in the first slot. */
async function heldRound({ slots, samples }) {
	const held = holdNext(slots[0]);
	const round = samples.runDue();
	return { ...(await held), round };
}

test('every untimed type is measured once, as a full partition, and its spool is removed', async () => {
	const node = await supervised(slotsOf('a', 'b'), { proofTypes: [10, 11, 13], timed: [11] });
	await node.samples.runDue();
	await node.samples.runDue();
	assert.partialDeepStrictEqual(measured(node), [{ proofType: 10 }, { proofType: 13, sectors: 2349 }]);
	assert.deepEqual(
		node.jobs.map(({ spool }) => existsSync(spool.path)),
		[false, false],
	);
});

test('only a GPU slot gets a sample of distinct sectors', async () => {
	for (const [gpu, sectors] of [
		[undefined, 1],
		[{ memoryBytes: 2 ** 34, kernels: ['sppark'] }, 2349],
	]) {
		const node = await supervised([Object.assign(new FakeProverSlot('a'), { gpu })], { proofTypes: [13] });
		await node.samples.runDue();
		assert.deepEqual(node.sampleSizes, [sectors]);
	}
});

test('a real job cancels the first timing, which moves to another worker', async () => {
	const node = await supervised(slotsOf('a', 'b'));
	const { round } = await heldRound(node);
	await realJob(node, 'a');
	await round;
	assert.deepEqual([stateOf(node), stateOf(node, 'b'), measured(node).length], ['untested', 'healthy', 1]);
});

test('a sample never shares a process with a real proof', async () => {
	const program = {};
	const node = await supervised(slotsOf('a', 'b').map((slot) => Object.assign(slot, { program })));
	const job = await realJob(node, 'b');
	await node.samples.runDue();
	assert.deepEqual(node.jobs, []);
	job[Symbol.dispose]();
	await node.samples.runDue();
	assert.equal(measured(node).length, 1);
});

test('the first estimate excludes pauses', async () => {
	for (const [engine, pauseMs, expected] of [
		['own', 0, [700, 700]],
		['stock', 0, [700, 700]],
		['stock', 200, [500, undefined]],
	]) {
		let pausedMs = 0;
		const node = await supervised(slotsOf('a'), { pausedMs: () => pausedMs });
		node.slots[0].engine = engine;
		const { round } = await heldRound(node);
		node.clock.advance(700);
		pausedMs = pauseMs;
		node.slots[0].release();
		await round;
		assert.deepEqual([measured(node)[0].ms, node.proofTimes.planningMs('a', 10)], expected);
	}
});

test('a first timing that crashes is tried once more, and then raises the alarm', async () => {
	const { slots, samples, alarms, metrics } = await supervised(slotsOf('a'));
	slots[0].failNext.push(...Array(3).fill(new PosterError('prover-crashed', 'gone')));
	for (const count of [0, 1, 1]) {
		await samples.runDue();
		assert.equal(alarms.list().length, count);
	}
	assert.equal(metrics.total('poster_measurements_failed_total'), 2);
});

test('a sample waits for an absent verifier, and is neither repeated nor blamed', async () => {
	const node = await supervised(slotsOf('a'));
	node.verifier.failNext.push(...Array(3).fill(new PosterError('verifier-unavailable', 'away')));
	await until('it is measured', async () => {
		await node.samples.runDue();
		node.clock.advance(limits.verifyRetryMs);
		return measured(node).length > 0;
	});
	assert.deepEqual([node.jobs.length, stateOf(node), node.alarms.list()], [1, 'healthy', []]);
});

test('a stop ends the running sample without blame, and removes its spool', async () => {
	const node = await supervised(slotsOf('a'));
	const { job } = await heldRound(node);
	await node.samples.stop();
	assert.deepEqual([stateOf(node), existsSync(job.spool.path)], ['untested', false]);
});

test('real work in any slot cancels a test, until the node has been busy for too long', async () => {
	const node = await attached(slotsOf('a', 'b'));
	const { round, job } = await heldRound(node);
	await realJob(node, 'b');
	await round;
	node.slots[0].release();
	await node.samples.runDue();
	assert.deepEqual([stateOf(node), job.background], ['untested', true]);
	node.clock.advance(120 * EPOCH_MS);
	await node.samples.runDue();
	assert.deepEqual([stateOf(node), measured(node)], ['healthy', []]);
});

test('a trial waits if it would run into a challenge, and is timed only if it changes the engine', async () => {
	const node = await attached(slotsOf('a'));
	const [slot] = node.slots;
	await node.proofTimes.learn('a', 10, { ms: 10 * EPOCH_MS, phaseMs: {}, engine: 'stock', device: 'fake' });
	const prove = slot.prove.bind(slot);
	let isSelected = false;
	slot.prove = async (...job) => ({ ...(await prove(...job)), engine: 'own', isSelected });
	slot.hasTrial = () => true;
	node.deadlines.push({ duePartitions: 1, challenge: 105 });
	await node.samples.runDue();
	assert.deepEqual(node.jobs, []);
	node.deadlines[0].challenge = 115;
	await node.samples.runDue();
	assert.deepEqual([node.jobs.length, measured(node)], [1, []]);
	isSelected = true;
	await node.samples.runDue();
	assert.equal(measured(node)[0].engineChanged, true);
});

/** The minutes at which an idle slot with these times starts a sample, in its first hours beside a lotus-miner. */
async function idleSamples(history: number[], sampleMinutes: number, { slots = 1, minutes = 120 } = {}) {
	const node = await attached(slotsOf('a'), { meshSlots: () => slots });
	const [slot] = node.slots;
	for (const time of history) await node.proofTimes.learn('a', 10, { ms: time * 60_000, phaseMs: {}, device: 'fake' });
	node.deadlines.push({ duePartitions: 3, challenge: 10_000 });
	const starts = [];
	const prove = slot.prove.bind(slot);
	slot.prove = async (...job) => {
		starts.push(node.clock.now() / 60_000);
		node.clock.advance(sampleMinutes * 60_000);
		return { ...(await prove(...job)), engine: undefined, device: 'fake' };
	};
	while (node.clock.now() < minutes * 60_000) {
		await node.samples.runDue();
		await settle();
		node.clock.advance(60_000);
	}
	const { p50Ms } = node.proofTimes.whole('a', 10);
	return { starts, median: p50Ms / 60_000, planned: node.proofTimes.planningMs('a', 10) / 60_000 };
}

test('an idle slot that is too slow for a deadline tests itself, until its repair counts', async () => {
	const { starts, planned } = await idleSamples([5, 13, 13], 5);
	assert.equal(planned, 5);
	assert.ok(starts.at(-1) + 5 <= 60, String(starts));
	assert.equal((await idleSamples([11, 14, 14], 11, { minutes: 60 })).median, 11);
});

test('a slot that stays slow pauses between its tests, and one that fits needs none', async () => {
	assert.deepEqual((await idleSamples([5, 13, 13], 13, { minutes: 60 })).starts, [0, 28, 56]);
	assert.deepEqual((await idleSamples([13, 13, 13], 13)).starts, [0]);
	assert.deepEqual((await idleSamples([5, 11, 11], 5)).starts, []);
	assert.deepEqual((await idleSamples([5, 13, 13], 5, { slots: 2 })).starts, []);
});

test('a sample that never ends is a hang, except on a shared GPU or in a weak reserve slot', async () => {
	for (const [name, slot, expected] of [
		['gpu-0', { kind: 'gpu' }, ['failing', 1]],
		['gpu-0', { kind: 'gpu', lockDir: '/locks' }, ['untested', 0]],
		['reserve-0', { kind: 'cpu', reserve: true }, ['untested', 0]],
	]) {
		const node = await attached(slotsOf(name), { config: { prover: { slots: [slot] } } });
		const { round } = await heldRound(node);
		node.clock.advance(limits.measureMs);
		await round;
		assert.deepEqual([stateOf(node, name), node.alarms.list().length], expected);
		if (!slot.reserve) continue;
		node.slots[0].release();
		// Other work may have starved the sample, so the slot gets another a day later.
		for (const state of ['untested', 'healthy']) {
			node.clock.advance(12 * 3_600_000);
			await node.samples.runDue();
			assert.equal(stateOf(node, name), state);
		}
		assert.ok(node.proofTimes.planningMs(name, 10) < limits.measureMs);
	}
});

test("a sample times a reserve slot, but never becomes the node's estimate", async () => {
	const node = await attached(slotsOf('reserve-0'), { timed: [], config: { prover: { slots: [{ reserve: true }] } } });
	await node.samples.runDue();
	assert.deepEqual([node.proofTimes.whole('reserve-0', 10).proofs, measured(node)], [1, []]);
});

for (const isHung of [true, false]) {
	test(`with real work in every deadline, a ${isHung ? 'hung slot fails' : 'slow sample only casts doubt on the CPU'}`, async () => {
		const node = await attached(slotsOf('cpu-0', 'cpu-1'), {
			config: { prover: { slots: [{ kind: 'cpu' }, { kind: 'cpu' }] } },
		});
		for (const { name } of node.slots)
			await node.proofTimes.learn(name, 10, { ms: 9 * EPOCH_MS, phaseMs: {}, device: 'fake' });
		node.supervisors.of('cpu-0').markStale(10);
		for (const state of isHung ? ['retrying', 'failing'] : ['healthy', 'healthy']) {
			const { round, onPhase } = await heldRound(node);
			node.clock.advance(40 * EPOCH_MS);
			if (!isHung) onPhase({ phase: 'prove', state: 'progress' });
			using _job = await realJob(node, 'cpu-1');
			await round;
			assert.deepEqual([stateOf(node, 'cpu-0'), node.supervisors.of('cpu-1').isOverdue], [state, true]);
			node.clock.advance(20 * EPOCH_MS);
		}
		node.slots[0].release();
		node.clock.advance(40 * EPOCH_MS);
		await node.samples.runDue();
		assert.deepEqual([stateOf(node, 'cpu-0'), node.supervisors.of('cpu-1').isOverdue], ['healthy', false]);
	});
}
