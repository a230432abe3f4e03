import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { ProofStep } from '../../../../../../src/node/monitoring/observations/rehearsal/proof-step.ts';
import { WinningStep } from '../../../../../../src/node/monitoring/observations/rehearsal/winning-step.ts';
import { IdleSlot } from '../../../../../../src/node/proving/prover/idle-slot.ts';
import { SlotBenchmark } from '../../../../../../src/node/proving/prover/measure.ts';
import { ObservedSlot } from '../../../../../../src/node/proving/winning/observed-slot.ts';
import { MINER } from '../../../../../support/core.ts';
import { fakeCommR, fakeVanilla } from '../../../../../support/fakes/fake-proofs.ts';
import { FakeProverSlot, FakeVerifier } from '../../../../../support/fakes/fake-prover.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { memoryMetrics } from '../../../../../support/memory-metrics.ts';
import { silentLog as log } from '../../../../../support/silent-log.ts';
import { until } from '../../../../../support/until.ts';

const root = await mkdtemp(join(tmpdir(), 'poster-proof-step-'));
after(() => rm(root, { recursive: true, force: true }));
const EPOCH_MS = 30_000;
const attempt = { signal: new AbortController().signal, timeoutMs: 3 * EPOCH_MS };
const ignore = () => undefined;

let spools = 0;
async function sample(proofType: number) {
	const sectors = [{ number: 1, commR: fakeCommR(MINER, 1) }];
	const statement = { proofType, miner: MINER, randomness: '33'.repeat(32), sectors };
	const path = join(root, String(spools++));
	await writeFile(path, fakeVanilla(statement, sectors[0]));
	return { statement, spool: { path, slotOf: () => 0 } };
}

async function world(slot = {}) {
	const clock = new ManualClock();
	const fakes = [new FakeProverSlot('cpu-0'), new FakeProverSlot('cpu-1')];
	const jobs = [];
	const prove = fakes[0].prove.bind(fakes[0]);
	fakes[0].prove = (job, ...rest) => jobs.push(job) && prove(job, ...rest);
	const workers = { slots: fakes, verifier: new FakeVerifier(), sample };
	const events = [];
	const enqueue = (event) => events.push(event.type);
	const measuring = new SlotBenchmark(
		{ ...workers, clock, log, metrics: memoryMetrics() },
		{ proofTypes: [], known: [], enqueue },
	);
	measuring.start(assert.ifError);
	await until('the benchmark has ended', () => measuring.isFree('cpu-0', true));
	const deadlines = [];
	const core = {
		self: 'self',
		nameOf: () => 'prover-1',
		hasRole: () => true,
		slots: () => fakes,
		reserveSlots: () => [],
		load: () => ({ jobs: [], isDraining: false }),
		epoch: () => 100,
		shortEpochMs: () => EPOCH_MS,
		longEpochMs: () => EPOCH_MS,
	};
	const parts = {
		...{ clock, log, core, workers, measuring, enqueue, slotFilters: [] },
		config: {},
		settings: { current: { rehearsal: { proofIntervalEpochs: 2880 } } },
		roster: () => ({ peers: [{ id: 'self', miners: [] }], miners: [{ miner: MINER }] }),
		health: { summaries: () => [{ minerId: MINER, proofType: 10, deadlines }] },
		proofTimes: { whole: () => ({ p95Ms: 10 * EPOCH_MS }) },
	};
	const files = { changes: 0, check: async () => [], blame: async () => [{ code: 'params-unusable' }] };
	const idle = new IdleSlot(parts, { name: 'cpu-0', sharesGpu: false, ...slot }, 10);
	const step = new ProofStep(parts, idle, files);
	const current = () => step.steps()[0];
	return {
		clock,
		fakes,
		jobs,
		events,
		measuring,
		deadlines,
		parts,
		files,
		step,
		idle,
		current,
		run: () => current().run(attempt),
	};
}

test('a verified sample passes, runs in the background, and reports no timing', async () => {
	const { run, events, jobs } = await world();
	assert.deepEqual(await run(), []);
	assert.deepEqual([events, jobs[0].background], [['measure-passed'], true]);
});

test('real work in any slot preempts the sample, until the node has been busy for too long', async () => {
	const { clock, run, fakes, jobs, measuring } = await world();
	for (const fake of fakes) fake.hold();
	const first = run();
	await until('the sample runs', () => jobs.length === 1);
	const real = measuring.slots[1].prove(await sample(10), ignore, attempt.signal);
	assert.deepEqual([await first, await run()], ['later', 'later']);
	fakes[0].release();
	clock.advance(120 * EPOCH_MS);
	assert.deepEqual(await run(), []);
	fakes[1].release();
	await real;
});

test('an overdue sample in an untimed slot puts its device in doubt, until a proof verifies', async () => {
	const { clock, fakes, jobs, measuring, parts, idle, files } = await world();
	parts.proofTimes.whole = () => undefined;
	const device = { overdueAtMs: Infinity };
	const slots = [idle, new IdleSlot(parts, { name: 'cpu-1' }, 10)];
	const steps = slots.map((slot) => new ProofStep(parts, slot, files, device));
	const overdue = () => steps.map((step) => step.steps()[0].isOverdue);
	const [{ run }] = steps[0].steps();
	assert.deepEqual(await run(attempt), []);
	fakes[0].hold();
	const slow = run(attempt);
	await until('the sample runs', () => jobs.length === 2);
	assert.deepEqual(overdue(), [false, false]);
	clock.advance(attempt.timeoutMs + 1);
	await measuring.slots[1].prove(await sample(10), ignore, attempt.signal);
	assert.deepEqual([await slow, ...overdue()], ['later', true, true]);
	measuring.judged('cpu-0', 10, true);
	assert.deepEqual(overdue(), [false, false]);
});

test('no sample starts if it would still run at the next challenge', async () => {
	const { run, deadlines } = await world();
	deadlines.push({ duePartitions: 1, challenge: 105 });
	assert.equal(await run(), 'later');
	deadlines[0].challenge = 115;
	assert.deepEqual(await run(), []);
});

test('a trial waits for idle time, and is timed only if it changes the engine', async () => {
	const { idle, fakes, jobs, events, deadlines, parts } = await world();
	const { prove } = fakes[0];
	let isSelected = false;
	fakes[0].prove = async (...job) => ({ ...(await prove(...job)), engine: 'own', isSelected });
	parts.proofTimes.latest = () => ({ engine: 'stock', device: 'fake' });
	await idle.tryEngine(attempt.signal);
	fakes[0].hasTrial = () => true;
	deadlines.push({ duePartitions: 1, challenge: 105 });
	await idle.tryEngine(attempt.signal);
	assert.deepEqual(jobs, []);
	deadlines.pop();
	await idle.tryEngine(attempt.signal);
	assert.deepEqual([jobs[0].isTrial, events], [true, []]);
	isSelected = true;
	await idle.tryEngine(attempt.signal);
	assert.deepEqual(events, ['measured']);
});

test('a trial times a node whose first engine failed, and leaves the estimate of a timed node alone', async () => {
	const { idle, fakes, events, parts } = await world();
	const { prove } = fakes[0];
	fakes[0].prove = async (...job) => ({ ...(await prove(...job)), engine: 'own', isSelected: true, alarm: 'failed' });
	fakes[0].hasTrial = () => true;
	parts.proofTimes.latest = () => undefined;
	parts.core.timedProofTypes = () => [10];
	await idle.tryEngine(attempt.signal);
	assert.deepEqual(events, []);
	parts.core.timedProofTypes = () => [];
	await idle.tryEngine(attempt.signal);
	assert.deepEqual(events, ['measured']);
});

test('a verified real proof counts as a run, and a failed one or a changed file asks for a new run', async () => {
	const { measuring, current, files, clock } = await world();
	clock.advance(5);
	measuring.judged('cpu-0', 10, true);
	const { passedMs, inputs } = current();
	assert.equal(passedMs, 5);
	measuring.judged('cpu-0', 10, false);
	const failed = current().inputs;
	files.changes++;
	assert.notDeepEqual(failed, inputs);
	assert.notDeepEqual(current().inputs, failed);
});

test('a failure is blamed on the memory, the parameters or the external prover', async () => {
	const killed = new PosterError('native-exited', 'ended by SIGKILL', { meta: { signal: 'SIGKILL' } });
	const badFile = (message) => new PosterError('prover-failed', message, { meta: { code: 'bad-params' } });
	const blamed = async (error, slot?) => {
		const { run, fakes, events } = await world(slot);
		fakes[0].failNext.push(error);
		const [{ code, facts }] = await run();
		assert.deepEqual(events, []);
		return `${code} ${facts?.reason}`;
	};
	assert.match(
		await blamed(new PosterError('prover-crashed', 'died', { cause: killed })),
		/^rehearsal-failed .*lack of memory/,
	);
	assert.match(await blamed(badFile('mmap: Cannot allocate memory')), /^rehearsal-failed .*lack of memory/);
	assert.match(await blamed(badFile('a point is not on the curve')), /^params-unusable/);
	assert.match(await blamed(badFile('no file'), { program: '/opt/prover' }), /external prover \/opt\/prover/);
});

test('a sample that never ends is a failure, unless it may be waiting for a shared GPU', async () => {
	for (const sharesGpu of [false, true]) {
		const { clock, run, fakes, jobs } = await world({ sharesGpu });
		fakes[0].hold();
		const result = run();
		await until('the sample runs', () => jobs.length === 1);
		clock.advance(40 * 60_000);
		if (sharesGpu) assert.equal(await result, 'later');
		else assert.match((await result)[0].facts.reason, /no proof in 40m/);
	}
});

test('the WinningPoSt prover’s own proofs are verified, and it warms up again after a wrong proof or a new file', async () => {
	const { parts, files } = await world();
	const slot = new ObservedSlot(new FakeProverSlot('winning'));
	const step = new WinningStep(parts, slot, 0, files);
	const run = () => step.steps()[0].run(attempt);
	const prove = async () => slot.prove(await sample(0), ignore, attempt.signal);
	assert.equal(await run(), 'later');
	await prove();
	assert.deepEqual([await run(), slot.deaths], [[], 0]);
	files.changes++;
	assert.deepEqual([await run(), slot.deaths], ['later', 1]);
	(await prove()).proof.fill(0);
	assert.deepEqual([await run(), slot.deaths], [[{ code: 'params-unusable' }], 2]);
});

test("a verified sample times a reserve slot, but never becomes the node's estimate", async () => {
	const { run, events, parts } = await world({ isReserve: true });
	const learned = [];
	parts.proofTimes.learn = async (slot, proofType) => learned.push([slot, proofType]);
	assert.deepEqual(await run(), []);
	assert.deepEqual([learned, events], [[['cpu-0', 10]], ['measure-passed']]);
});

test('a reserve slot that needs longer than any deadline is timed as such, and neither alarms nor tries again', async () => {
	const { run, step, parts, fakes, clock, jobs } = await world({ isReserve: true });
	const learned = [];
	Object.assign(parts.proofTimes, { whole: () => undefined, learn: async (...told) => learned.push(told[2].ms) });
	fakes[0].prove = (job, _, signal) =>
		new Promise((_, reject) => {
			jobs.push(job);
			signal.addEventListener('abort', () => reject(new PosterError('prover-cancelled', 'cancelled')));
		});
	const result = run();
	await until('the proof runs', () => jobs.length > 0);
	clock.advance(40 * 60_000);
	assert.deepEqual([await result, learned, step.steps()], ['later', [40 * 60_000], []]);
});

test('no proof is rehearsed once a reload sets its interval to 0', async () => {
	const { parts, step, files } = await world();
	const winning = new WinningStep(parts, new ObservedSlot(new FakeProverSlot('winning')), 0, files);
	parts.settings.current = { rehearsal: { proofIntervalEpochs: 0 } };
	assert.deepEqual([step.steps(), winning.steps()], [[], []]);
});

for (const isHung of [true, false]) {
	test(`with real work in every deadline, a ${isHung ? 'hung slot fails' : 'slow sample is no hang'}`, async () => {
		const { clock, run, fakes, measuring } = await world();
		const { prove } = fakes[0];
		const reports = [];
		fakes[0].prove = (job, onPhase, signal) => {
			const watched = (phase) => {
				onPhase(phase);
				if (phase.phase === 'prove' && phase.state === 'start') reports.push(onPhase);
			};
			return prove(job, watched, signal);
		};
		fakes[0].hold();
		const results = [];
		for (const deadline of [0, 1]) {
			const result = run();
			await until('the sample runs', () => reports.length > deadline);
			clock.advance(40 * EPOCH_MS);
			if (!isHung) reports[deadline]({ phase: 'prove', state: 'progress' });
			clock.advance(EPOCH_MS);
			await measuring.slots[1].prove(await sample(10), ignore, attempt.signal);
			results.push(await result);
		}
		assert.equal(results[0], 'later');
		assert.match(JSON.stringify(results[1]), isHung ? /cpu-0 cannot prove: .*no progress/ : /^"later"$/);
	});
}
