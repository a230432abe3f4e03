/** Several wins in one epoch, on a manual clock. Nothing here does I/O, so the times are exact. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { NodeAlarms } from '../../../../../src/node/base/runtime/alarms.ts';
import { ProofTimes } from '../../../../../src/node/proving/prover/proof-times.ts';
import { WINNING_MEASURE_MAX_MS } from '../../../../../src/node/proving/winning/block-speed.ts';
import { EpochBudget } from '../../../../../src/node/proving/winning/epoch-budget.ts';
import { WINNING_RACE_MS } from '../../../../../src/node/proving/winning/prover-queues.ts';
import { WindowPause } from '../../../../../src/node/proving/winning/window-pause.ts';
import { WinningProver } from '../../../../../src/node/proving/winning/winning-prover.ts';
import { WinningRequests } from '../../../../../src/node/proving/winning/winning-requests.ts';
import { WinningServer } from '../../../../../src/node/proving/winning/winning-server.ts';
import { fakeCommR, fakeProof, fakeVanilla } from '../../../../support/fakes/fake-proofs.ts';
import { FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { silentLog as log } from '../../../../support/silent-log.ts';

const STEP_MS = 50;
const never = new AbortController().signal;
const nothing = () => undefined;
const checker = { begin: async () => ({ check: async () => ({ ok: true }), finish: nothing, drop: nothing }) };
const challengeOf = (miner) => ({
	proofType: 3,
	miner,
	randomness: `${'5b'.repeat(31)}1b`,
	sector: { number: 7, commR: fakeCommR(miner, 7) },
});
const local = {
	async *generate(request) {
		yield [{ proof: fakeVanilla(request, request.sectors[0]) }];
	},
	pathOf: () => '/disk-7',
};

/** A cancelled worker restarts, and its next proof takes `loadMs` longer. */
function timedSlot(clock, proofMs, loadMs) {
	let loadedAt = -1;
	const slot = {
		name: 'winning',
		deaths: 0,
		proofMs,
		started: [],
		async prove({ statement }, _onPhase, signal) {
			slot.started.push(statement.miner);
			await clock.sleep(slot.proofMs + (loadedAt === slot.deaths ? 0 : loadMs), signal).catch(() => {
				slot.deaths++;
				throw new PosterError('prover-cancelled', 'cancelled');
			});
			loadedAt = slot.deaths;
			return { proof: fakeProof(statement), phaseMs: {}, device: 'fake' };
		},
	};
	return slot;
}

/** `proofMs` holds the provers by name. Every member stores the sectors and takes requests. */
async function meshOf(t, proofMs, { entries = ['entry'], loadMs = 1_000 } = {}) {
	const clock = new ManualClock();
	const pass = async (ms) => {
		for (let passed = 0; passed <= ms; passed += STEP_MS) {
			if (passed > 0) clock.advance(STEP_MS);
			await yieldToLoop();
		}
	};
	const nodes = {};
	for (const self of new Set([...Object.keys(proofMs), ...entries])) {
		const streams = new MemoryStreams(self, (peer) => nodes[peer]?.streams);
		const slot = timedSlot(clock, proofMs[self], loadMs);
		const pause = new WindowPause(clock, [{ name: 'window', pause: () => nothing }], nothing);
		const sample = async () => ({
			statement: { ...challengeOf(0), sectors: [challengeOf(0).sector] },
			spool: { path: '' },
		});
		const alarms = new NodeAlarms({ alarm: nothing, alarmCleared: nothing });
		const proofTimes = await ProofTimes.load(new MemoryStore(), log);
		const options = { proofTypes: [3], maxProofMs: 15_000, folder: '', enqueue: nothing };
		const ports = { slot, checker, sample, pause, proofTimes, alarms, clock, log };
		const prover = self in proofMs ? new WinningProver(ports, options) : undefined;
		const budget = () => new EpochBudget(clock, 2, () => 30_000);
		const parts = { ...options, self, streams, checker, local, prover, clock, log, metrics: memoryMetrics() };
		new WinningServer({ ...parts, budget: budget(), serves: () => true }).serveOn(streams);
		const members = () => Object.keys(proofMs);
		const verifier = new FakeVerifier();
		const requests = new WinningRequests({ ...parts, budget: budget(), verifier, holders: members, provers: members });
		nodes[self] = { streams, slot, pause, prover, requests };
	}
	const provers = Object.keys(proofMs).map((name) => nodes[name]);
	for (const { prover } of provers) {
		const { sector } = challengeOf(1);
		for (let i = 0; i < 2; i++) void prover.prove(challengeOf(1), fakeVanilla(challengeOf(1), sector), never);
		t.after(() => prover.stop());
	}
	await pass(4 * Math.max(...Object.values(proofMs)) + 2 * loadMs);
	for (const { slot } of provers) slot.started.length = 0;
	/** One win at each of the nodes. Returns the times or error codes, in the order in which they came. */
	const win = async (...at) => {
		const results = [];
		for (const [i, name] of at.entries()) {
			nodes[name].requests.prove(challengeOf(1000 + i), never).then(
				({ ms }) => results.push(ms),
				({ code }) => results.push(code),
			);
		}
		for (await pass(0); results.length < at.length;) await pass(STEP_MS);
		return results;
	};
	/** Starts the hourly measurement of a prover. */
	const measure = async (name) => {
		clock.advance(WINNING_MEASURE_MAX_MS);
		nodes[name].prover.start(assert.ifError);
		await pass(0);
		assert.deepEqual(nodes[name].slot.started, [0]);
	};
	return { nodes, clock, win, pass, measure };
}

const times = (count, name) => Array(count).fill(name);

for (const [where, entries] of Object.entries({
	'one node': times(6, 'entry'),
	'six nodes': ['u', 'v', 'w', 'x', 'y', 'z'],
	'the provers themselves': ['a', 'b', 'a', 'a', 'b', 'a'],
})) {
	test(`two provers of 4 s serve six simultaneous wins in 12 s when they enter at ${where}`, async (t) => {
		const { nodes, win } = await meshOf(t, { a: 4_000, b: 4_000 }, { entries });
		const pausedMs = nodes.a.pause.pausedMs('window');
		assert.deepEqual(await win(...entries), [4_000, 4_000, 8_000, 8_000, 12_000, 12_000]);
		assert.deepEqual(
			[...nodes.a.slot.started, ...nodes.b.slot.started].sort((a, b) => a - b),
			[1000, 1001, 1002, 1003, 1004, 1005],
		);
		assert.equal(nodes.a.pause.pausedMs('window') - pausedMs, 12_000, 'WindowPoSt stays paused for the whole queue');
	});
}

test('a faster prover gets more of the wins', async (t) => {
	const { win } = await meshOf(t, { slow: 7_000, fast: 2_000 });
	assert.deepEqual(await win(...times(5, 'entry')), [2_000, 4_000, 6_000, 7_000, 8_000]);
});

test('a win whose turn would come after the timeout is refused at once', async (t) => {
	const { win } = await meshOf(t, { a: 12_500 });
	const [refused, first] = await win(...times(3, 'entry'));
	assert.deepEqual([refused, first], ['winning-failed', 12_500]);
});

test('a free prover races, and saves the block if the first one hangs', async (t) => {
	const { nodes, win } = await meshOf(t, { a: 4_000, b: 4_000 });
	nodes.a.slot.proofMs = 100_000;
	assert.deepEqual(await win('entry'), [4_000 + WINNING_RACE_MS]);
});

test('the queue of a prover that disconnects moves to the other one', async (t) => {
	const { nodes, clock, win } = await meshOf(t, { a: 4_000, b: 4_000 });
	clock.after(1_000, () => nodes.entry.streams.cut('a'));
	assert.deepEqual(await win(...times(4, 'entry')), [4_000, 8_000, 12_000, 16_000]);
});

test('a block interrupts a measurement, and the prover stays on offer', async (t) => {
	const { nodes, clock, win, measure } = await meshOf(t, { a: 12_000 });
	const { prover, pause, slot } = nodes.a;
	await measure('a');
	let meanwhile = [];
	clock.after(5_000, () => (meanwhile = [prover.fastTypes(), prover.offer(3), pause.isOn, slot.deaths]));
	assert.deepEqual(await win('entry'), [13_000 + STEP_MS]);
	assert.deepEqual(meanwhile, [[3], 12_000, true, 1]);
});

test('a block waits for a measurement if a restart takes longer', async (t) => {
	const { nodes, win, measure } = await meshOf(t, { a: 4_000 }, { loadMs: 30_000 });
	await measure('a');
	assert.deepEqual([await win('entry'), nodes.a.slot.deaths], [[8_000], 0]);
});

test('a free prover goes before one that measures', async (t) => {
	const { nodes, win, measure } = await meshOf(t, { a: 4_000, b: 5_000 });
	await measure('a');
	assert.deepEqual([await win('entry'), nodes.a.slot.deaths], [[5_000], 0]);
});

test('a request records its steps', async (t) => {
	const { nodes, pass } = await meshOf(t, { a: 4_000 });
	const steps = {};
	const proven = nodes.entry.requests.prove(challengeOf(1000), never, undefined, undefined, steps);
	await pass(4_000);
	await proven;
	assert.deepEqual(steps, {
		sector: 7,
		holder: 'a',
		path: '/disk-7',
		fetchMs: 0,
		readMs: 0,
		prover: 'a',
		proofMs: 4_000,
	});
});
