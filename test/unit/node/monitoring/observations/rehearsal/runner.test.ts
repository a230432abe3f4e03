import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { outcomesFor } from '../../../../../../src/node/monitoring/observations/rehearsal/evidence.ts';
import { RehearsalRunner } from '../../../../../../src/node/monitoring/observations/rehearsal/runner.ts';
import { recordedAlarms } from '../../../../../support/alarms.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { fc } from '../../../../../support/seeded.ts';
import { silentLog } from '../../../../../support/silent-log.ts';
import { strictTasks } from '../../../../../support/tasks.ts';

const EPOCH_MS = 30_000;
const BROKEN = [{ code: 'spool-unusable', subject: '/spool', facts: { reason: 'full', advice: 'Free space.' } }];

function world(options = {}, ports = {}) {
	const clock = new ManualClock();
	const { alarms, changes } = recordedAlarms();
	const published = [];
	const state = { result: [], runs: 0, isListed: true, fields: {}, miners: [1000], others: [] };
	const run = async (attempt) => {
		state.runs++;
		return typeof state.result === 'function' ? state.result(attempt) : state.result;
	};
	const runner = new RehearsalRunner(
		{
			clock,
			alarms,
			log: silentLog,
			tasks: strictTasks(clock),
			core: { shortEpochMs: () => EPOCH_MS, longEpochMs: () => EPOCH_MS },
			values: {
				publish: (_type, subject, value) => published.push({ subject, ...value }),
				retract: (_type, subject) => published.push({ subject }),
			},
			miners: () => state.miners,
			...ports,
		},
		() => ({ enabled: true, intervalEpochs: 6, ...options }),
		[
			() => (state.isListed ? [{ step: 'spool', target: 'spool', miners: [1000], run, ...state.fields }] : []),
			() => state.others,
		],
	);
	const epochs = async (count) => {
		for (let tick = 0; tick < count * 15; tick++) {
			runner.tick();
			await nextTurn();
			clock.advance(EPOCH_MS / 15);
		}
	};
	return { clock, alarms, changes, published, state, epochs, outcome: () => published.at(-1).outcomes[0] };
}

test('a healthy step runs once per round, and its published evidence never goes stale', async () => {
	const { clock, state, epochs, published, outcome, changes } = world();
	for (let epoch = 0; epoch < 60; epoch++) {
		await epochs(1);
		assert.ok(outcome().passed && clock.wallMs() - outcome().wallMs < outcome().validMs);
	}
	assert.equal(state.runs, 10);
	assert.equal(published[0].outcomes[0].passed, null);
	assert.ok(published.length <= 12);
	assert.deepEqual(changes, []);
});

test('a large mesh publishes new steps at most once per epoch, but a pass that no longer counts at once', async () => {
	const { state, epochs, published, outcome } = world({}, { renewalRounds: () => 5 });
	for (let member = 0; member < 11; member++) {
		state.others.push({ step: 'storage', target: `s${member}`, miners: [1000], run: async () => [] });
		await epochs(0.2);
	}
	assert.deepEqual([published.length, outcome().passed], [3, true]);
	state.fields = { isOverdue: true };
	await epochs(0.2);
	assert.equal(outcome().passed, null);
});

test('evidence that refers to another miner gives the results of separate evidence, with fewer outcomes', async () => {
	const MINERS = [1000, 1001, 1002];
	const some = fc.subarray(MINERS, { minLength: 1 });
	const play = async (changes): Promise<void> => {
		let mayShare = true;
		const [shared, separate] = [world({}, { mayShare: () => mayShare }), world()];
		const latest = ({ published }, miner: string) => published.findLast(({ subject }) => subject === miner);
		const results = (one, miner: string) =>
			outcomesFor(miner, (subject) => latest(one, subject)).map(({ target, passed }) => [target, passed]);
		for (const { miners, failing, hasOldMember } of changes) {
			mayShare = !hasOldMember;
			const earlier = [...shared.published];
			const run = async () => failing.map((miner) => ({ ...BROKEN[0], miners: [miner] }));
			for (const one of [shared, separate]) {
				Object.assign(one.state, { miners, fields: { miners: MINERS, run } });
				await one.epochs(12);
			}
			const served = miners.map((miner) => `f0${miner}`);
			for (const miner of served) assert.deepEqual(results(shared, miner), results(separate, miner));
			const lists = served.filter((miner) => latest(shared, miner).outcomes.length > 0);
			const distinct = new Set(served.map((miner) => results(separate, miner).join()));
			assert.equal(lists.length, mayShare ? distinct.size : served.length);
			// A reader gets the records one by one, and no miner may lack its outcomes in between.
			const known = served.filter((miner) => results({ published: earlier }, miner).length > 0);
			for (const record of shared.published.slice(earlier.length)) {
				earlier.push(record);
				for (const miner of known) assert.notDeepEqual(results({ published: earlier }, miner), []);
			}
		}
	};
	const change = fc.record({ miners: some, failing: fc.subarray(MINERS), hasOldMember: fc.boolean() });
	await fc.assert(fc.asyncProperty(fc.array(change, { minLength: 4 }), play), { numRuns: 20 });
});

test('while a step fails for one miner after another, each change publishes the evidence of only that miner', async () => {
	const miners = [1000, 1001, 1002, 1003, 1004];
	const { state, epochs, published } = world({ intervalEpochs: 2 }, { mayShare: () => true, renewalRounds: () => 100 });
	Object.assign(state, { miners, fields: { miners } });
	await epochs(6);
	for (const miner of miners.slice(0, -1)) {
		published.length = 0;
		state.result = [...state.result, { ...BROKEN[0], miners: [miner] }];
		await epochs(8);
		assert.equal(published.map(({ subject }) => subject).join(), `f0${miner}`);
	}
});

test('a failure that lasts only two epochs raises no alarm and is not published', async () => {
	const { state, epochs, changes, published } = world();
	await epochs(6);
	state.result = BROKEN;
	await epochs(2);
	state.result = [];
	await epochs(10);
	assert.deepEqual(changes, []);
	assert.ok(published.every(({ outcomes }) => outcomes[0].passed !== false));
});

for (const hangs of [false, true]) {
	test(`a fault that ${hangs ? 'hangs' : 'fails'} just after a round raises its alarm within 14 epochs, and clears after the repair`, async () => {
		const { clock, state, epochs, changes, outcome } = world();
		await epochs(1 / 15);
		state.result = hangs ? ({ timeoutMs }) => clock.sleep(timeoutMs).then(() => BROKEN) : BROKEN;
		await epochs(14);
		assert.deepEqual(changes, ['+spool-unusable /spool']);
		assert.equal(outcome().passed, false);
		await epochs(50);
		state.result = [];
		await epochs(hangs ? 7 : 2);
		assert.deepEqual(changes, ['+spool-unusable /spool', '-spool-unusable /spool']);
		assert.equal(outcome().passed, true);
	});
}

test('a changed input runs the step again before its round', async () => {
	const { state, epochs } = world();
	await epochs(2);
	state.fields = { inputs: ['restarted'] };
	await epochs(2);
	assert.equal(state.runs, 2);
});

test('a deferred step is neither a pass nor a failure', async () => {
	const { state, epochs, outcome, changes } = world();
	state.result = 'later';
	await epochs(20);
	assert.deepEqual([outcome().passed, changes], [null, []]);
	state.result = [];
	await epochs(1);
	assert.equal(outcome().passed, true);
});

test('successful real work counts as a pass, and clears a failure that came before it but not one after it', async () => {
	const { clock, state, epochs, changes } = world();
	state.result = BROKEN;
	state.fields = { passedMs: 0, everyEpochs: 10 };
	await epochs(9);
	assert.equal(state.runs, 0);
	await epochs(6);
	assert.deepEqual(changes, ['+spool-unusable /spool']);
	state.fields.passedMs = clock.now();
	await epochs(1);
	assert.equal(changes.at(-1), '-spool-unusable /spool');
});

test('a step that is no longer listed is cancelled and loses its alarm, while other alarms with that code stay', async () => {
	const { state, epochs, alarms, published } = world();
	alarms.raise('spool-unusable', 'other', BROKEN[0].facts);
	state.result = BROKEN;
	await epochs(5);
	let signal: AbortSignal | undefined;
	state.result = (attempt) => {
		signal = attempt.signal;
		return new Promise(() => undefined);
	};
	await epochs(2);
	state.isListed = false;
	await epochs(1);
	assert.equal(signal?.aborted, true);
	assert.deepEqual(
		alarms.list().map(({ subject }) => subject),
		['other'],
	);
	state.miners = [];
	await epochs(1);
	assert.deepEqual(published.at(-1), { subject: 'f01000' });
});

test('a node with the rehearsal turned off runs nothing and says so', async () => {
	const { state, epochs, published } = world({ enabled: false });
	await epochs(2);
	assert.equal(state.runs, 0);
	assert.deepEqual(published, [{ subject: 'f01000', enabled: false, outcomes: [] }]);
});

test('an alarm names the miners of all steps that share it, and no others', async () => {
	const { state, epochs, alarms } = world();
	const stepOf = (target, miners, result) => ({ step: 'params', target, miners, run: async () => result });
	state.result = BROKEN;
	state.others = [stepOf('a', [1000, 1001], BROKEN), stepOf('b', [1002], [])];
	await epochs(5);
	assert.deepEqual(
		alarms.list().map(({ facts }) => facts.miner),
		['f01000,f01001'],
	);
});
