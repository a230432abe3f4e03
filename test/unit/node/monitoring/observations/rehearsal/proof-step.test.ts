import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { ProofStep } from '../../../../../../src/node/monitoring/observations/rehearsal/proof-step.ts';
import { WinningStep } from '../../../../../../src/node/monitoring/observations/rehearsal/winning-step.ts';
import { ObservedSlot } from '../../../../../../src/node/proving/winning/observed-slot.ts';
import { MINER } from '../../../../../support/core.ts';
import { FakeProverSlot } from '../../../../../support/fakes/fake-prover.ts';
import { EPOCH_MS, sampleJob, supervised } from '../../../../../support/supervised.ts';

const attempt = { signal: new AbortController().signal, timeoutMs: 3 * EPOCH_MS };

async function world({ program } = {}) {
	const config = { prover: { slots: [{ kind: 'cpu', worker: program && [program] }] } };
	const node = await supervised([new FakeProverSlot('cpu-0')], {
		config,
		timed: [10],
		winning: new FakeProverSlot('winning'),
	});
	const parts = {
		...node,
		settings: { current: { rehearsal: { enabled: true, proofIntervalEpochs: 2880 } } },
		roster: () => ({ peers: [{ id: 'self', miners: [] }], miners: [{ miner: MINER }] }),
		winningMiners: () => undefined,
		health: { summaries: () => [{ minerId: MINER, proofType: 10, deadlines: [] }] },
	};
	node.samples.followDeadlines(parts.health.summaries);
	const files = { changes: 0, check: async () => [], diagnoseParameters: async () => [{ code: 'params-unusable' }] };
	const step = new ProofStep(parts, node.samples.targets[0], files);
	/** Lets time pass and the due sample run, and returns what the step then finds. */
	const run = async (epochs = 1) => {
		step.steps();
		node.clock.advance(epochs * EPOCH_MS);
		await node.samples.runDue();
		return step.steps()[0]?.run(attempt);
	};
	return { ...node, parts, files, step, run };
}

test('a slot proves after the start, the interval, a changed file, an idle crash and a return to service', async () => {
	const { run, step, jobs, files, slots, supervisors, clock } = await world();
	supervisors.watchService();
	const changes = [
		() => undefined,
		() => clock.advance(2880 * EPOCH_MS),
		() => files.changes++,
		() => Object.assign(slots[0], { idleCrashes: 1 }),
		() => [false, true].map((state) => slots[0].setInService(state)),
	];
	for (const [before, change] of changes.entries()) {
		change();
		await run();
		assert.equal(step.steps()[0].passedMs, clock.now());
		await run(100);
		assert.equal(jobs.length, before + 1);
	}
});

test('a sample that crashes once is retried, and the step reports no problem', async () => {
	const { run, step, slots, clock } = await world();
	slots[0].failNext.push(new PosterError('prover-crashed', 'died'));
	assert.deepEqual([await run(), await run(), step.steps()[0].passedMs], ['later', 'later', clock.now()]);
});

test('a failure is blamed on the memory, the parameters or the external prover', async () => {
	const killed = new PosterError('native-exited', 'ended by SIGKILL', { meta: { signal: 'SIGKILL' } });
	const badFile = (message) => new PosterError('prover-failed', message, { meta: { code: 'bad-params' } });
	const blamed = async (error, slot?) => {
		const { run, slots, alarms } = await world(slot);
		slots[0].failNext.push(error, error);
		await run();
		const [{ code, facts }] = await run();
		assert.deepEqual(alarms.list(), [], 'the cause is the only alarm');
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

test('the WinningPoSt prover’s own proofs are verified, and it warms up again after a wrong proof or a new file', async () => {
	const { parts, files, supervisors, clock } = await world();
	const slot = new ObservedSlot(supervisors.winning);
	const step = new WinningStep(parts, slot, 0, files);
	const run = async () => {
		clock.advance(1);
		await clock.nextTurn();
		return step.steps()[0].run(attempt);
	};
	const prove = () => slot.prove(sampleJob(0), () => undefined, attempt.signal);
	assert.equal(await run(), 'later');
	await prove();
	assert.deepEqual([await run(), slot.deaths], [[], 0]);
	files.changes++;
	assert.deepEqual([await run(), slot.deaths], ['later', 1]);
	(await prove()).proof.fill(0);
	assert.deepEqual([await run(), slot.deaths], [[{ code: 'params-unusable' }], 2]);
});

test('no proof is rehearsed once a reload sets its interval to 0', async () => {
	const { parts, step, files, supervisors, run, jobs } = await world();
	const winning = new WinningStep(parts, new ObservedSlot(supervisors.winning), 0, files);
	parts.settings.current.rehearsal.proofIntervalEpochs = 0;
	await run();
	assert.deepEqual([step.steps(), winning.steps(), jobs], [[], [], []]);
});
