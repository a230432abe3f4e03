import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { challengeKey } from '../../../../../src/codec/mesh/work-id.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, deadlineIndex, epoch, hex32, monoMs, partitionIndex } from '../../../../../src/domain/ids.ts';
import { type Challenge, challengeKeyOf } from '../../../../../src/domain/work.ts';
import { StepTimes } from '../../../../../src/node/base/runtime/step-times.ts';
import { serveDryRuns } from '../../../../../src/node/operations/compute/dry-runs.ts';
import { COMPUTE_RUNS, ComputeRuns } from '../../../../../src/node/operations/compute/runs.ts';
import { CANCEL_DRY_RUN, DRY_RUN } from '../../../../../src/node/operations/compute/wire.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { hurried, systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';
import { holder, item, other, result, self, submission, view, viewOf } from '../../../../support/views.ts';

const sender = 'f134buwikwmjplvsoy67d26ypp6q5ekhu7qap6hwq';

/** On a node without a chain, whose roster has these miners. */
const runsOf = (...miners) => runsWith(miners, {});

/** `announce` plays the chain node. */
function runsWith(miners, { view: shown = () => view([]), members = [], announce, ...change }): ComputeRuns {
	const roster = { network: 'testing', miners: miners.map((miner) => ({ miner, sender })) };
	const parts = {
		streams: new MemoryStreams(self, () => undefined),
		clock: systemClock,
		log: memoryLog(),
		core: {
			view: shown,
			members: (role) => members.filter(({ roles }) => roles.includes(role)),
			storedResults: () => [],
		},
		roster: () => roster,
		times: new StepTimes(),
		hasFullNode: announce !== undefined,
		provers: () => [{ id: self }, ...members],
		nonce: () => 1,
		checkDeadline: async () => ({ sectors: [] }),
		...change,
	};
	const plan = async () => (announce ? { challenge, due } : Promise.reject(new PosterError('chain-no-node', 'none')));
	return new ComputeRuns({ ...parts, dryRuns: { plan, announce } });
}

test("an unknown miner is refused with the roster's miners, even without a full node", async () => {
	for (const submit of [false, true]) {
		const asked = { miner: actorId(9999), deadline: deadlineIndex(1), submit };
		const refusal = { code: 'compute-unknown-miner', message: /f09999/, advice: /f01000, f01001/ };
		await assert.rejects(runsOf(1000, 1001).start(asked), refusal);
	}
});

test('the miner may be omitted only if the roster has exactly one', async () => {
	const asked = { deadline: deadlineIndex(1), submit: false };
	await assert.rejects(runsOf(1000).start(asked), { code: 'chain-no-node' });
	await assert.rejects(runsOf(1000, 1001).start(asked), { code: 'compute-which-miner' });
});

const asked = { deadline: deadlineIndex(1), submit: false };
const challenge: Challenge = {
	kind: 'dry',
	nonce: 1,
	miner: actorId(1000),
	periodStart: epoch(0),
	deadline: asked.deadline,
	challenge: epoch(160),
	open: epoch(200),
	close: epoch(440),
	randomness: hex32('01'.repeat(32)),
	proofType: 10,
};
const due = [{ partition: partitionIndex(0), sectorCount: 2, sectorRoot: hex32('cc'.repeat(32)) }];

const announce = async () => ({ made: { challenge, due }, retract: async () => undefined });

/** A chain node that never receives its own announcements. */
function announcing(options = {}) {
	const events = [];
	// A minute passes in each round.
	let minutes = 0;
	const clock = { ...hurried(1), now: () => monoMs(minutes++ * 60_000) };
	const retracting = async () => ({ made: { challenge, due }, retract: async () => events.push('retracted') });
	return { runs: runsWith([1000], { clock, announce: retracting, ...options }), events };
}

test('a run whose announcement never arrives fails and is retracted', async () => {
	const { runs, events } = announcing();
	const id = await runs.start(asked);
	await until('it ended', () => runs.state(id)?.state !== 'running');
	assert.equal(runs.state(id)?.state, 'failed');
	assert.equal(runs.state(id)?.error, 'this node never received the announced partitions');
	await until('it was taken back', () => events.length > 0);
});

test('a cancelled run stays cancelled', async () => {
	const { runs, events } = announcing();
	const id = await runs.start(asked);
	await turn();
	assert.equal(runs.cancel(id), true);
	await until('it was taken back', () => events.length > 0);
	assert.equal(runs.cancel(id), true);
	assert.deepEqual([runs.state(id)?.state, runs.state(id)?.error], ['cancelled', null]);
	assert.equal(runs.cancel('none'), false);
});

test('finished runs are evicted to make room for new ones', async () => {
	let nonce = 0;
	const { runs } = announcing({ nonce: () => ++nonce });
	for (let started = 0; started <= COMPUTE_RUNS; started++) {
		const id = await runs.start(asked);
		await until('it ended', () => runs.state(id)?.state === 'failed');
	}
});

test('a run fails and is retracted when no prover is available', async () => {
	const me = { self: true, roles: ['prover'], isUp: true, record: { slots: 1 } };
	const prover = { ...me, self: false };
	const key = challengeKey('testing', challenge);
	const waiting = item({ key, kind: 'dry', epochsLeft: 40 });
	const held = { ...waiting, holders: [holder()] };
	/** True if the run fails for lack of a prover. */
	const isGivenUp = async ({ members, ...change }): Promise<boolean> => {
		let rounds = 0;
		const shown = viewOf(view([waiting], change));
		const { runs, events } = announcing({ members, view: (shows) => (rounds++ < 10 ? shown(shows) : view([])) });
		const id = await runs.start(asked);
		await until('it was taken back', () => events.length > 0);
		return /no prover in the mesh has a slot in service/.test(runs.state(id)?.error ?? '');
	};
	const idle = { slots: [], members: [me, { ...prover, record: { slots: 0 } }] };
	assert.equal(await isGivenUp(idle), true);
	assert.equal(await isGivenUp({ ...idle, members: [me, { ...prover, isUp: false }] }), true, 'one that is gone');
	assert.equal(await isGivenUp({ ...idle, members: [me, { ...prover, roles: ['storage'] }] }), true, 'no role');
	assert.equal(await isGivenUp({ ...idle, members: [me, prover] }), false, 'another one has a slot');
	assert.equal(await isGivenUp({ ...idle, slots: [{ name: 'cpu-0', work: null }] }), false, 'this one has');
	assert.equal(await isGivenUp({ ...idle, items: [held] }), false, 'somebody is at work');
	assert.equal(await isGivenUp({ ...idle, items: [{ ...waiting, result }] }), false, 'it is proven');
});

test('a run fails without a wait if the miner has no prover, and says how to add one', async () => {
	const clock = { ...systemClock, sleep: () => assert.fail('the run waits') };
	const { runs } = announcing({ clock, provers: () => [] });
	const id = await runs.start(asked);
	await until('it ended', () => runs.state(id)?.state === 'failed');
	assert.match(runs.state(id).error, /no prover for f01000.*start --bootstrap/s);
});

test('an unexpected error fails and retracts only its run', async () => {
	const { runs, events } = announcing({
		view: () => {
			throw new TypeError('a bug');
		},
	});
	const id = await runs.start(asked);
	await until('it ended', () => runs.state(id)?.state === 'failed');
	assert.deepEqual([runs.state(id)?.error, events], ["an internal error occurred; see the node's log", ['retracted']]);
});

test('submit follows the due deadline, not that of the previous proving period', async () => {
	const yesterday = item({ epochsLeft: -2_840, result, submission: submission('done') });
	const due = item({ key: challengeKeyOf('77'.repeat(16)), epochsLeft: 40 });
	const runs = runsWith([1000], { clock: hurried(1), announce, view: viewOf(view([yesterday, due])) });
	const id = await runs.start({ deadline: yesterday.deadline, submit: true });
	await until('it follows the partition', () => runs.state(id)?.partitions.length === 1);
	assert.deepEqual([runs.state(id)?.state, runs.state(id)?.partitions[0]?.phase], ['running', 'open']);
	runs.stop();
	const over = runsWith([1000], { announce, view: viewOf(view([yesterday])) });
	await assert.rejects(over.start({ deadline: yesterday.deadline, submit: true }), { code: 'compute-not-due' });
});

test('submit is refused on a node without a full node', async () => {
	const runs = runsWith([1000], { view: viewOf(view([item({ epochsLeft: 40 })])) });
	await assert.rejects(runs.start({ deadline: item({}).deadline, submit: true }), { code: 'compute-no-chain' });
});

test('only the member that requested a dry run can cancel it', async () => {
	const events = [];
	const handlers = new Map();
	const node = {
		core: { hasRole: () => true },
		enqueue: (event) => events.push(event),
		queries: { handle: (query, handler) => handlers.set(query, handler) },
		roster: () => ({ network: 'devnet' }),
	};
	serveDryRuns(node, async () => ({ challenge, due }));
	await handlers.get(DRY_RUN)({ nonce: challenge.nonce, announce: true }, self);
	const cancel = handlers.get(CANCEL_DRY_RUN);
	assert.throws(() => cancel(challenge, other), { code: 'compute-unknown' });
	cancel(challenge, self);
	assert.deepEqual(events, [
		{ type: 'dry-run', challenge, due },
		{ type: 'dry-run-cancel', key: challengeKey('devnet', challenge) },
	]);
});
