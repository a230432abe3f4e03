/**
 * Tests `plan` and `maintenance`. A deadline has 36 minutes from its challenge to the safety margin, and
 * `prover('a', 10)` needs 10 minutes per proof. `minerWith` takes the number of partitions by deadline.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actorId } from '../../../../../../src/domain/ids.ts';
import { incidentsOf } from '../../../../../../src/node/monitoring/alarms/describe.ts';
import { mergeIncidents } from '../../../../../../src/node/monitoring/alarms/incident.ts';
import { maintenance } from '../../../../../../src/node/monitoring/verdict/planning/maintenance.ts';
import { plan } from '../../../../../../src/node/monitoring/verdict/planning/plan.ts';
import { nextDeadline } from '../../../../../../src/node/monitoring/verdict/planning/windows.ts';
import { MINUTE, member, minerWith, prover, situationOf, takenOver } from '../../../../../support/operations.ts';
import { systemClock } from '../../../../../support/system-clock.ts';

const two = [prover('a', 10), prover('b', 10)];
const downFor = (situation, node: string, minutes: number) => maintenance(systemClock, situation, { node, minutes });

test('the plan covers 48 deadlines and names the one with the least time to spare', () => {
	const { fits, deadlines, tightest } = plan(situationOf([minerWith(1000, { 3: 2, 9: 5 })], two), {});
	assert.deepEqual([fits, deadlines.length], [true, 48]);
	assert.partialDeepStrictEqual(tightest, { deadline: 9, slots: 2, neededMs: 30 * MINUTE, spareMs: 6 * MINUTE });
});

test('two miners that fit alone do not fit when their deadlines overlap', () => {
	const withOffset = (epochs: number) =>
		plan(situationOf([minerWith(1000, { 0: 6 }), minerWith(2000, { 0: 6 }, 100 + epochs)], two), {});
	assert.partialDeepStrictEqual(withOffset(10).tightest, {
		miner: 'f02000',
		problems: ['too-slow'],
		spareMs: -19 * MINUTE,
	});
	assert.deepEqual([withOffset(47).fits, withOffset(48).fits], [false, true]);
});

test('a prover counts only if it is up, timed, fast enough and allowed for the miner', () => {
	const fitsWith = (other: ReturnType<typeof prover>) =>
		plan(situationOf([minerWith(1000, { 0: 4 })], [prover('a', 10), other]), {}).fits;
	assert.equal(fitsWith(prover('b', 36)), true);
	assert.equal(fitsWith(prover('b', 37)), false);
	const untimed = { record: { slots: 1, leases: [], estimates: [] } };
	for (const change of [
		{ state: 'down' },
		{ state: 'draining' },
		{ slots: 0 },
		{ miners: [actorId(7)] },
		untimed,
	] as const) {
		assert.equal(fitsWith(prover('b', 10, change)), false, JSON.stringify(change));
	}
});

test('a plan without a member reports the problems that its roles leave behind', () => {
	const situation = situationOf([minerWith(1000, { 0: 4 })], [...two, member('constructor', ['bootstrap'])]);
	const problems = (lose: string) => plan(situation, { lose }).tightest?.problems;
	assert.deepEqual(['a', 'store', 'CHAIN', 'constructor'].map(problems), [
		['too-slow'],
		['sectors-lost'],
		['no-chain', 'no-submitter'],
		[],
	]);
	assert.deepEqual(plan({ ...situation, modeOf: () => 'shadow' }, { lose: 'chain' }).tightest?.problems, ['no-chain']);
	assert.throws(() => problems('nobody'), { code: 'member-unknown' });
});

test('added storage fills the emptiest deadlines first', () => {
	const situation = situationOf([minerWith(1000, { 0: 5, 1: 1 })], two);
	const { add, deadlines, fits } = plan(situation, { addBytes: 5 * 2 ** 50 });
	assert.deepEqual([add?.partitions, fits], [70, true]);
	assert.deepEqual(
		deadlines.map(({ partitions }) => partitions).sort((a, b) => b - a),
		[5, ...Array(24).fill(2), ...Array(23).fill(1)],
	);
	assert.equal(plan(situation, { addBytes: 2 ** 66 }).fits, false);
});

test('plan and maintenance refuse to answer while the deadlines of a miner are unknown', async () => {
	const situation = { ...situationOf([minerWith(1000, {})], two), miners: [actorId(1000), actorId(2000)] };
	assert.throws(() => plan(situation, {}), { code: 'plan-no-deadlines' });
	await assert.rejects(downFor(situation, 'a', 1), { code: 'plan-no-deadlines' });
});

test('the next deadline skips empty ones and wraps into the next proving period', () => {
	const at = (epoch: number) => nextDeadline(situationOf([minerWith(1000, { 2: 3 })], [], epoch));
	assert.partialDeepStrictEqual(at(190), {
		deadline: 2,
		partitions: 3,
		challengeInMs: 5 * MINUTE,
		openInMs: 15 * MINUTE,
	});
	assert.equal(at(200)?.challengeInMs, 1440 * MINUTE);
});

test('maintenance takes the first gap that is long enough, and ends in time for the next proof', async () => {
	const situation = takenOver(situationOf([minerWith(1000, { 0: 1, 1: 1, 5: 1 })], two));
	const interval = async (node: string, minutes: number) => (await downFor(situation, node, minutes)).interval;
	assert.partialDeepStrictEqual(await interval('store', 65), { startInMs: 0, endWallMs: 65 * MINUTE });
	assert.partialDeepStrictEqual(await interval('store', 66), { startInMs: 80 * MINUTE, endedBy: { deadline: 5 } });
	assert.partialDeepStrictEqual(await interval('a', 9999), { startInMs: 0, endWallMs: null });
	assert.partialDeepStrictEqual(await downFor(situation, 'chain', 1440), {
		interval: null,
		longest: { endedBy: { deadline: 0 } },
	});
});

test('maintenance yields to the event loop within each forecast of a fleet', async (t) => {
	const miners = Array.from({ length: 40 }, (_, i) => minerWith(1000 + i, Array(48).fill(1)));
	const nextTurn = t.mock.fn(async () => undefined);
	await maintenance({ nextTurn }, situationOf(miners, two), { node: 'store', minutes: 10 });
	assert.ok(nextTurn.mock.callCount() >= 10);
});

test('an open deadline needs its members until its proofs are on chain', async () => {
	const miner = minerWith(1000, { 0: 1 });
	const startInMs = async () => {
		const situation = { ...situationOf([miner], two, 130), proofsMade: () => 1 };
		return (await downFor(situation, 'chain', 40)).interval?.startInMs;
	};
	assert.equal(await startInMs(), 0.5 * MINUTE);
	for (const deadline of miner.deadlines) deadline.provenPartitions = deadline.partitions;
	assert.equal(await startInMs(), 0);
});

test('a prover must be back for the backlog that builds up without it', async () => {
	const situation = situationOf([minerWith(1000, { 0: 3 }), minerWith(2000, { 0: 3 }, 130)], two);
	// The other prover makes five proofs from epoch 80 to 180. The sixth must be ready at 182.
	assert.partialDeepStrictEqual((await downFor(situation, 'a', 10)).interval, {
		endWallMs: 80 * MINUTE,
		endedBy: { miner: 'f02000' },
	});
});

test('a member whose full node, sender or store has failed is no substitute', async () => {
	const situation = situationOf([minerWith(1000, { 0: 1 })], [...two, member('spare', ['chain', 'submitter'])]);
	const alarmOf = (code, subject) => ({ code, subject, facts: code === 'sender-refused' ? { miner: subject } : {} });
	const without = async (node, code, subject, ...nodes) => {
		const incidents = mergeIncidents(nodes.flatMap((name) => incidentsOf([alarmOf(code, subject)], name, String, 0)));
		return (await downFor({ ...situation, incidents }, node, 40)).problems;
	};
	assert.deepEqual(await without('chain', 'chain-lost', 'spare', 'spare'), ['no-chain', 'no-submitter']);
	assert.deepEqual(await without('chain', 'chain-stalled', 'chain', 'chain', 'spare'), []);
	assert.deepEqual(await without('chain', 'sender-refused', 'f01000', 'spare'), ['no-submitter']);
	assert.deepEqual(await without('chain', 'sender-refused', 'f02000', 'spare'), []);
	assert.deepEqual(await without('a', 'store-stalled', 'b', 'b'), ['no-prover']);
});

test('a mirror that drains or has only just stopped is no substitute', async () => {
	const paths = ['store', 'mirror'].map((node) => ({ node, sectors: 2349, problem: null }));
	const miner = { ...minerWith(1000, { 0: 1 }), paths };
	for (const deadline of miner.deadlines) deadline.lostWith = {};
	const problems = async (state) => {
		const situation = situationOf([miner], [...two, member('mirror', ['storage'], { state })]);
		return (await downFor(situation, 'store', 40)).problems;
	};
	assert.deepEqual(await Promise.all(['up', 'draining', 'down'].map(problems)), [
		[],
		['sectors-lost'],
		['sectors-lost'],
	]);
});

const path = (node, name, sectors, sectorsPerSecond) => ({
	node,
	path: name,
	sectors,
	problem: null,
	speed: { readMs: 20, sectorsPerSecond },
});

test('a deadline does not fit if its sectors cannot be read in time, and the plan names the slow path', () => {
	const tightest = (partitions, ...speeds) => {
		const paths = speeds.map((speed, i) => path('store', `/mnt/${i}`, 2349, speed));
		const miner = { ...minerWith(1000, { 0: partitions }), paths };
		return plan(situationOf([miner], [prover('a', 1), prover('b', 1)]), {}).tightest;
	};
	// One partition takes 13 minutes at 3 sectors per second.
	assert.partialDeepStrictEqual(tightest(2, 3), { fits: true, neededMs: 1_566_000 + MINUTE, slowStorage: null });
	assert.partialDeepStrictEqual(tightest(4, 3), { problems: ['slow-storage'], slowStorage: { node: 'store' } });
	assert.equal(tightest(4, 3, 3).fits, true, 'paths work in parallel');
	assert.equal(tightest(4, 90, 2).slowStorage.path, '/mnt/1');
	assert.equal(tightest(4, 0).fits, true, 'a path without a measurement is no obstacle');
});

test('miners on one slow path wait for each other', () => {
	const fits = (other) => {
		const on = (id, name) => ({ ...minerWith(id, { 0: 2 }), paths: [path('store', name, 4698, 3)] });
		return plan(situationOf([on(1000, '/nas'), on(2000, other)], [prover('a', 1), prover('b', 1)]), {}).fits;
	};
	assert.deepEqual([fits('/nas'), fits('/other')], [false, true]);
});

test('a fast mirror covers a slow storage node for as long as it runs', () => {
	const problems = (mirrorSpeed, request = {}) => {
		const paths = [path('store', '/a', 9396, 3), path('mirror', '/b', 9396, mirrorSpeed)];
		const miner = { ...minerWith(1000, { 0: 4 }), paths, lostWith: {} };
		for (const deadline of miner.deadlines) deadline.lostWith = {};
		return plan(situationOf([miner], [prover('a', 1), member('mirror', ['storage'])]), request).tightest.problems;
	};
	assert.deepEqual(
		[problems(90), problems(3), problems(90, { lose: 'mirror' })],
		[[], ['slow-storage'], ['slow-storage']],
	);
});

test('a recovery needs its members from before the fault cutoff, unless the sectors are declared or lost', async () => {
	const report = async (node, change) => {
		const miner = minerWith(1000, { 5: 1 });
		for (const counts of [miner, miner.deadlines[5]])
			Object.assign(counts, { faulty: 2349, duePartitions: 0, ...change });
		return await downFor(takenOver(situationOf([miner], [prover('a', 10)])), node, 30);
	};
	// The fault cutoff is at epoch 330, and the challenge at 380.
	for (const node of ['store', 'chain', 'a']) {
		assert.partialDeepStrictEqual(await report(node), {
			awaitingRecovery: 2349,
			interval: { endWallMs: 134.5 * MINUTE },
		});
	}
	assert.partialDeepStrictEqual(await report('store', { recovering: 2349, duePartitions: 1 }), {
		awaitingRecovery: 2349,
		interval: { endWallMs: 215 * MINUTE },
	});
	assert.partialDeepStrictEqual(await report('chain', { noHolder: 2349 }), {
		awaitingRecovery: 0,
		interval: { endWallMs: null },
	});
});

test('without a chain node, a member can be down only if the others can serve a request', async () => {
	const miners = [actorId(1000)];
	const attached = (provers) => ({
		...situationOf([], [], -1),
		members: [member('store', ['storage']), ...provers],
		miners,
		modeOf: () => 'shadow',
	});
	assert.partialDeepStrictEqual(plan(attached(two), { lose: 'a' }), { fits: true, attached: [{ miner: 'f01000' }] });
	assert.equal(plan(attached(two.slice(0, 1)), { lose: 'a' }).fits, false);
	assert.equal((await downFor(attached(two), 'a', 60)).interval.startInMs, 0);
	assert.partialDeepStrictEqual(await downFor(attached(two.slice(0, 1)), 'a', 60), {
		interval: null,
		problems: ['no-prover'],
	});
	assert.partialDeepStrictEqual(await downFor(attached(two), 'store', 60), {
		interval: null,
		problems: ['sectors-lost'],
	});
	assert.throws(() => plan({ ...attached(two), modeOf: () => 'active' }, {}), { code: 'plan-no-deadlines' });
});

/** A GPU that needs 10 minutes, and a reserve slot that needs `minutes`. */
function withReserve(minutes?: number) {
	const accepts = { miners: null, proofTypes: [13] };
	const times = minutes === undefined ? [] : [{ proofType: 13, p95Ms: minutes * MINUTE }];
	const slots = [{ name: 'gpu-0-device-0', device: 'gpu', ...accepts }];
	const profile = {
		adapters: [],
		pathLists: [],
		roles: ['prover'],
		submits: [],
		slots,
		rehearsal: { enabled: true, proves: true },
		reserves: [{ name: 'reserve-1', times, ...accepts }],
	};
	return prover('a', 10, { profile });
}

test('a reserve slot counts only for the partitions that the other slots would finish too late', () => {
	const planned = (partitions: number) =>
		plan(situationOf([minerWith(1000, { 0: partitions })], [withReserve(15)]), {}).tightest;
	assert.partialDeepStrictEqual(planned(3), { fits: true, slots: 1, reservePartitions: 0, neededMs: 30 * MINUTE });
	assert.partialDeepStrictEqual(planned(4), { fits: true, slots: 2, reservePartitions: 1 });
	assert.partialDeepStrictEqual(planned(5), { fits: true, reservePartitions: 2 });
	assert.partialDeepStrictEqual(planned(6), { problems: ['too-slow'] });
});

test('losing a GPU slot leaves the reserve slot, if it is timed and fast enough', () => {
	const without = (lose: string, minutes?: number) =>
		plan(situationOf([minerWith(1000, { 0: 1 })], [withReserve(minutes)]), { lose });
	assert.partialDeepStrictEqual(without('a/gpu-0', 30), {
		fits: true,
		lose: 'a/gpu-0-device-0',
		tightest: { reservePartitions: 1, neededMs: 30.5 * MINUTE },
	});
	assert.deepEqual(without('a/gpu-0', 36).tightest?.problems, ['too-slow']);
	assert.partialDeepStrictEqual(without('a/gpu-0').tightest, { problems: ['no-prover'], untimedSlots: 0 });
	assert.deepEqual(without('a', 30).tightest?.problems, ['no-prover']);
	assert.throws(() => without('a/gpu-1', 30), { code: 'slot-unknown', advice: /gpu-0-device-0, reserve-1/ });
});

test('the plan says when a miner that is proven on request has only a reserve slot left', () => {
	const base = situationOf([], [withReserve(30)]);
	const members = base.members.filter(({ roles }) => !roles.includes('chain'));
	const situation = { ...base, members, miners: [actorId(1000)], modeOf: () => 'shadow' };
	assert.deepEqual(plan(situation, {}).attached, [{ miner: 'f01000', problems: [] }]);
	assert.deepEqual(plan(situation, { lose: 'a/gpu-0' }).attached, [
		{ miner: 'f01000', problems: [], reserveOnly: true },
	]);
});
