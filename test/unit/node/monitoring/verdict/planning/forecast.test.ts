/**
 * The worked examples of docs/development/forecast.md. Deadline 0 is challenged at epoch 0, and an epoch is half a
 * minute. The simulated operator checks on a chain that such advice loses nothing.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Change, checkChange } from '../../../../../../src/node/monitoring/verdict/planning/change.ts';
import { maintenance } from '../../../../../../src/node/monitoring/verdict/planning/maintenance.ts';
import { plan } from '../../../../../../src/node/monitoring/verdict/planning/plan.ts';
import { minerWith, prover, situationOf, takenOver } from '../../../../../support/operations.ts';
import { systemClock } from '../../../../../support/system-clock.ts';

const EPOCH_MS = 30_000;
const OPEN = 20;
const everyDeadline = (id: number, offset = 0) => minerWith(id, Array(48).fill(1), OPEN + offset);

/** The first and the last epoch of the interval, or null. */
async function windowOf(situation, request, minutes = 5) {
	const { interval } = await maintenance(systemClock, situation, { ...request, minutes });
	return (
		interval && [interval.startWallMs, interval.endWallMs ?? Infinity].map((ms) => situation.epoch + ms / EPOCH_MS)
	);
}

/** `landing` is the usual epoch of the program's proofs, counted from the challenge. */
function beside(program: string, base, { mode = 'watch', landing, adapters = [] } = {}) {
	const software = [{ program, miners: base.miners, probes: [] }];
	const slots = [{ device: 'gpu', miners: null, proofTypes: [13] }];
	const members = base.members.map((one) => ({
		...one,
		profile: {
			roles: one.roles,
			submits: base.miners,
			slots,
			reserves: [],
			pathLists: [],
			software,
			rehearsal: { enabled: true, proves: true },
			adapters: one.name === 'chain' ? adapters : [],
		},
	}));
	return { ...base, members, modeOf: () => mode, usualMargin: () => landing && 80 - landing };
}

test('the miner software must be back in time for its usual work, or by the opening if that is unknown', async () => {
	const base = situationOf([everyDeadline(1000)], []);
	assert.deepEqual(await windowOf(beside('lotus', base, { landing: 32 }), { software: 'all' }), [0, 36]);
	assert.deepEqual(await windowOf(beside('lotus', base), { software: 'all' }), [0, 18]);
});

test('a lotus-miner that needs a whole window cannot restart, because it would prove the last deadline again', async () => {
	const ask = (miner) =>
		windowOf(beside('lotus', situationOf([miner], [], 5), { landing: 62 }), { software: 'all' }, 3);
	assert.equal(await ask(everyDeadline(1000)), null);
	assert.deepEqual(await ask(minerWith(1000, { 1: 1 }, OPEN)), [5, 66]);
});

test('standby covers a restart of the miner software only if the mesh can prove', async () => {
	const ask = (provers) => {
		const situation = beside('lotus', situationOf([everyDeadline(1000)], provers), { mode: 'standby', landing: 32 });
		return windowOf(situation, { software: 'all' });
	};
	assert.deepEqual(await ask([prover('a', 10)]), [0, Infinity]);
	assert.deepEqual(await ask([prover('a', 40)]), [0, 36]);
});

test('the full node of Curio may not stop while Curio works on a deadline', async () => {
	const at = (epoch: number) =>
		windowOf(beside('curio', situationOf([everyDeadline(1000)], [], epoch), { landing: 31 }), { fullNode: 'all' });
	assert.deepEqual(await at(10), [10, 60]);
	assert.deepEqual(await at(22), [31, 120]);
});

test('one of two provers must be back for the proofs that the other cannot make', async () => {
	const situation = situationOf([minerWith(1000, { 0: 4 }, OPEN)], [prover('a', 10), prover('b', 10)]);
	assert.deepEqual(await windowOf(situation, { node: 'a' }), [0, 50]);
});

test('a machine takes its second member with it', async () => {
	const base = situationOf([minerWith(1000, { 0: 4 }, OPEN)], [prover('a', 10), prover('b', 10)]);
	const situation = beside('lotus', base, { mode: 'active' });
	const machine = { addresses: ['gpus', '192.0.2.5'], software: [], proxies: [], resolved: {} };
	for (const { name, profile } of situation.members)
		if (['a', 'b'].includes(name)) Object.assign(profile, { machine, rehearsal: { enabled: false } });
	assert.deepEqual(await windowOf(situation, { node: 'a', onlyNode: true }), [0, 50]);
	assert.deepEqual(await windowOf(situation, { node: 'a' }), [0, 30]);
});

test('a deadline leaves room for one that closes soon after it', async () => {
	const situation = situationOf([everyDeadline(1000), everyDeadline(2000, 10)], [prover('a', 10)]);
	assert.deepEqual(await windowOf(situation, { node: 'a' }), [0, 40]);
});

test('attached software gets its proofs only from the time at which it asks', () => {
	const fits = (caller: string) => {
		const adapters = [{ caller, name: caller, miners: null, window: true, winning: false, lastRequestWallMs: null }];
		return plan(beside(caller, situationOf([minerWith(1000, { 0: 5 })], [prover('a', 7)]), { adapters }), {}).fits;
	};
	assert.deepEqual(['lotus', 'damocles', 'curio'].map(fits), [true, false, false]);
});

test('a server with sectors in every deadline gets a window', async () => {
	const active = situationOf([everyDeadline(1000), everyDeadline(2000, 30)], [prover('a', 2.5)]);
	assert.deepEqual(await windowOf(takenOver(active), { node: 'store' }, 40), [5, 95]);
	assert.deepEqual(await windowOf(active, { node: 'store' }, 40), [5, 95], 'no other sender was ever seen');
	assert.deepEqual(await windowOf({ ...active, oldWindowPost: () => 'may-send' }, { node: 'store' }, 1), [25, 29]);
	const watched = beside('lotus', situationOf([everyDeadline(1000)], []), { landing: 25 });
	assert.deepEqual(await windowOf(watched, { node: 'store' }), [25, 59]);
});

test('a drained storage node gets the time of its machine, if the miner software runs there', async () => {
	const ask = async (address: string, options) => {
		const situation = beside('damocles', situationOf([everyDeadline(1000)], [prover('a', 10)]), options);
		const software = [{ program: 'damocles', miners: situation.miners, machines: [address], fullNodes: [] }];
		const store = situation.members.find(({ name }) => name === 'store');
		store.profile.machine = { addresses: [], software, proxies: [], resolved: {} };
		const machine = await windowOf(situation, { node: 'store' }, 1);
		const node = await windowOf(situation, { node: 'store', onlyNode: true }, 1);
		return { machine: machine[1], node: node[1] };
	};
	assert.deepEqual(await ask('127.0.0.1:1789', { mode: 'standby', landing: 32 }), { machine: 50, node: 50 });
	assert.deepEqual(await ask('127.0.0.1:1789', { landing: 32 }), { machine: 45, node: 45 });
	// The program would skip the sectors if it outlasted their disks, or if it read them through the node.
	assert.deepEqual(await ask('192.0.2.9:1789', { mode: 'standby', landing: 32 }), { machine: 8, node: 8 });
	const adapters = [{ caller: 'damocles', name: 'manager', miners: null, window: true, lastRequestWallMs: null }];
	assert.deepEqual(await ask('127.0.0.1:1789', { adapters }), { machine: 50, node: 8 });
});

test('lost sectors leave more time only if the miner software is sure to stop with their machine', async () => {
	const lastEpoch = async (machines: readonly string[]) => {
		const situation = beside('damocles', situationOf([everyDeadline(1000)], []), { landing: 32 });
		// An adapter's section does not say which of its programs proves the miner.
		const software = [{ program: 'damocles', miners: null, machines, fullNodes: [] }];
		const store = situation.members.find(({ name }) => name === 'store');
		store.profile.machine = { addresses: [], software, proxies: [], resolved: {} };
		return (await windowOf(situation, { node: 'store' }, 1))[1];
	};
	assert.equal(await lastEpoch(['127.0.0.1:1789']), 45);
	assert.equal(await lastEpoch(['127.0.0.1:1789', '192.0.2.9:1789']), 8);
});

test('a window does not begin while the proofs are later than usual', async () => {
	const late = beside('lotus', situationOf([everyDeadline(1000)], [], 40), { landing: 25 });
	assert.deepEqual(await windowOf(late, { node: 'store' }), [41, 59]);
});

test('an address that the mesh does not know is refused, and not called unneeded', async () => {
	const situation = beside('lotus', situationOf([everyDeadline(1000)], []));
	for (const request of [{ software: 'typo.invalid' }, { fullNode: 'typo.invalid:1234' }, { software: '' }])
		await assert.rejects(windowOf(situation, request), { code: 'member-unknown' });
});

test('a change warns of the deadlines that it puts at risk, also beside sectors that are lost already', async () => {
	const provers = [prover('a', 10), prover('b', 10), prover('c', 10)];
	const miner = minerWith(1000, { 0: 2, 1: 4 });
	miner.deadlines[1].atRisk = 3;
	const base = situationOf([miner], provers);
	const check = (situation, change) => checkChange(systemClock, situation, Change.parse(change));
	const warnings = async (situation, change) => (await check(situation, change)).warnings;
	const ids = provers.map(({ id }) => id);
	assert.deepEqual(await warnings(base, { removed: ids.slice(2) }), []);
	assert.match(String(await warnings(base, { removed: ids.slice(1) })), /1 deadline of f01000 .*Deadline 1 .*too slow/);

	const slow = beside('lotus', situationOf([miner], provers.slice(2)), { mode: 'shadow' });
	assert.deepEqual(await warnings(slow, { modes: { f01000: 'standby' } }), []);
	assert.match(String(await warnings(slow, { modes: { f01000: 'active' } })), /too slow/);

	// It is a loss only if nothing else would prove the deadline.
	for (const [program, mode, isAttached, change, isLost] of [
		['lotus', 'active', false, { removed: ids.slice(1) }, true],
		['lotus', 'standby', false, { removed: ids.slice(1) }, false],
		['lotus', 'watch', true, { removed: ids.slice(1) }, false],
		['damocles', 'watch', true, { removed: ids.slice(1) }, true],
		['damocles', 'watch', true, { removedMiners: ['f01000'] }, true],
	] as const) {
		const adapter = { caller: program, name: program, miners: null, window: true, lastRequestWallMs: null };
		const report = await check(beside(program, base, { mode, adapters: isAttached ? [adapter] : [] }), change);
		assert.deepEqual([report.warnings.length, report.loss !== undefined], [1, isLost], `${program} ${mode}`);
	}
});

test('attached software must be back in time for the proofs that the mesh has made only with skips', async () => {
	const adapters = [{ caller: 'damocles', name: 'manager', miners: null, window: true, lastRequestWallMs: null }];
	const base = situationOf([everyDeadline(1000)], [prover('a', 10)], 30);
	const proofsMade = (_miner, _close, filter) => (filter?.withoutSkips ? 0 : 1);
	const situation = { ...beside('damocles', base, { mode: 'shadow', adapters }), proofsMade };
	assert.deepEqual(await windowOf(situation, { software: 'all' }), [30, 50]);
});
