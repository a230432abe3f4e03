/** What every member says about a miner, with and without spares. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutPeer } from '../../../../../src/node/base/membership/roster-changes.ts';
import { loadRoster, saveRoster } from '../../../../../src/node/base/membership/roster-file.ts';
import { range } from '../../../../sim/whole/layout.ts';
import {
	CHAIN,
	complete,
	DUE,
	expectNext,
	expectNone,
	inject,
	layoutOf,
	minersOf,
	NOTICE_EPOCHS,
	PROVER,
	SECTOR_BYTES,
	SECTORS,
	startHealthy,
	statesOf,
	storage,
} from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const ALONE = complete('node');
const OFTEN_PROVING = { rehearsal: { proof_interval_epochs: 6 } };

const assertSafe = async (world: World) => assert.deepEqual(await statesOf(world), ['safe']);

/** The faults that the spare covers, each with the code of its notification. */
const COVERED = {
	machine: { 'chain-killed spare': 'member-down' },
	component: {
		'full-node-killed lotus-2': 'chain-lost',
		'full-node-stalled lotus-2': 'chain-stalled',
		'token-revoked spare': 'chain-permission',
		'params-deleted spare': 'params-unusable',
		'spool-full spare': 'spool-unusable',
		'disk-unmounted /spare/1000': 'storage-unavailable',
		'reader-out-of-memory spare': 'storage-unavailable',
		'verifier-out-of-memory spare': 'rehearsal-failed',
		'prover-out-of-memory spare': 'slot-out-of-service',
	},
};

for (const [part, faults] of sweep(1, Object.entries(COVERED))) {
	test(
		`a spare ${part} keeps the miner safe throughout, and the fault is one warning that names it`,
		SWEPT,
		async () => {
			const spare = { ...complete('spare'), fullNodes: [1], receivers: [], config: OFTEN_PROVING };
			using world = await startHealthy([ALONE, spare]);
			const watch = async () =>
				assert.partialDeepStrictEqual(await world.machine('node').get('/verdicts'), { verdicts: [{ state: 'safe' }] });
			for (const [fault, code] of Object.entries(faults)) {
				const repair = await inject(world, fault);
				assert.match((await expectNext(world, `warning ${code}`, watch)).text, /\bspare\b/);
				await assertSafe(world);
				await repair();
				await expectNext(world, `resolved ${code}`, watch);
			}
		},
	);
}

test('a mirror keeps the miner safe while a firewall separates the prover from one copy', async () => {
	const node = { ...CHAIN, roles: [...CHAIN.roles, 'prover'] } as const;
	using world = await startHealthy([node, storage('s1'), storage('s2')], { epochMs: 6000 });
	await inject(world, 'prover-storage-firewall chain s1');
	await expectNext(world, 'warning storage-unreachable', async () =>
		assert.partialDeepStrictEqual(await world.machine('chain').get('/verdicts'), { verdicts: [{ state: 'safe' }] }),
	);
});

test('a relay, which sees no storage paths, knows that a prover is cut off from both copies', async () => {
	const relay = { name: 'relay', roles: ['bootstrap'] } as const;
	using world = await startHealthy([CHAIN, PROVER, storage('a'), storage('b'), relay]);
	await inject(world, 'storage-subnet-firewall prover a b');
	await world.epochs(NOTICE_EPOCHS);
	assert.deepEqual(await statesOf(world), ['at-risk']);
});

for (const fault of sweep(1, ['disk-unmounted', 'disk-unreadable', 'mount-hangs'])) {
	test(`one miner's ${fault} leaves the other miner of its storage node safe`, SWEPT, async () => {
		const machines = [{ ...CHAIN, roles: [...CHAIN.roles, 'prover'] }, storage('a', [1000, 1001])];
		using world = await startHealthy(machines, { miners: minersOf(1000, 1001) });
		await inject(world, `${fault} /a/1000`);
		await world.find(async () => assert.ok(!(await statesOf(world, 'f01001')).includes('at-risk')), 2 * NOTICE_EPOCHS);
		assert.deepEqual([await statesOf(world), await statesOf(world, 'f01001')], [['at-risk'], ['safe']]);
	});
}

test('a miner is at risk if a dead member has half of its sectors, although that member has every role', async () => {
	const half = (name, sectors) => ({ ...complete(name), disks: { [`/${name}`]: { 1000: sectors } } });
	using world = await startHealthy([half('a', [1, 2]), half('b', [3, 4]), { name: 'relay', roles: ['bootstrap'] }]);
	await inject(world, 'storage-killed b');
	await world.epochs(NOTICE_EPOCHS);
	assert.deepEqual(await statesOf(world), ['at-risk']);
});

const SHARED_DISK_FAULTS = {
	corrupt: (world) =>
		world.machine('a').disks[0].miners.map((id) => world.machine('a').disks[0].write(id, SECTORS, 'corrupt')),
	emptied: (world) => inject(world, 'disk-emptied /a/all'),
	unmounted: (world) => inject(world, 'disk-unmounted /a/all'),
};

for (const [name, breakDisk] of sweep(1, Object.entries(SHARED_DISK_FAULTS))) {
	test(`no miner is safe when the disk that they share is ${name}`, SWEPT, async () => {
		const ids = [1000, 1001, 1002];
		const shared = { ...storage('a'), disks: { '/a/all': Object.fromEntries(ids.map((id) => [id, SECTORS])) } };
		using world = await startHealthy([{ ...CHAIN, roles: [...CHAIN.roles, 'prover'] }, shared], {
			miners: minersOf(...ids),
		});
		await breakDisk(world);
		await world.epochs(NOTICE_EPOCHS);
		for (const id of ids) assert.deepEqual(await statesOf(world, `f0${id}`), ['at-risk'], `f0${id}`);
	});
}

test("one miner's empty sender puts only that miner at risk, with its power and the time to its deadline", async () => {
	using world = await startHealthy([complete('node', [1000, 1001])], { miners: minersOf(1000, 1001) });
	await inject(world, 'sender-empty f01000');
	await expectNext(world, 'critical sender-refused', async () =>
		assert.deepEqual(await statesOf(world, 'f01001'), ['safe']),
	);
	const [{ epochsLeft, ...verdict }] = await world.verdicts();
	const powerBytes = SECTORS.length * SECTOR_BYTES;
	assert.partialDeepStrictEqual(verdict, { state: 'at-risk', cause: 'sender-refused', powerBytes });
	const { open, close } = world.chain.deadline(1000, DUE);
	const last = world.chain.height + epochsLeft;
	assert.ok(last > open && last < close, `${epochsLeft}`);
});

test('a fault without a spare is critical, and the miner is at risk from its notification to its repair', async () => {
	using world = await startHealthy([{ ...ALONE, config: OFTEN_PROVING }]);
	for (const [fault, code] of [
		['sector-overwritten /node/1000 f01000', 'sectors-at-risk'],
		['disk-unmounted /node/1000', 'storage-unavailable'],
		['spool-full node', 'spool-unusable'],
		['wallet-key-deleted f01000', 'sender-refused'],
	]) {
		const repair = await inject(world, fault);
		await expectNext(world, `critical ${code}`);
		assert.deepEqual(await statesOf(world), ['at-risk'], fault);
		await repair();
		await expectNext(world, `resolved ${code}`);
		await assertSafe(world);
	}
});

test('a miner whose only submitter is dead is at risk, although another chain node runs', async () => {
	using world = await startHealthy([
		{ ...ALONE, roles: ['chain', 'storage', 'prover'] },
		{ ...CHAIN, receivers: [] },
	]);
	await inject(world, 'chain-killed chain');
	await expectNext(world, 'critical member-down');
	assert.deepEqual(await statesOf(world), ['at-risk']);
});

test('a prover whose proofs are invalid puts the miner at risk before any deadline', async () => {
	using world = await startHealthy([{ ...ALONE, config: OFTEN_PROVING }]);
	await inject(world, 'proofs-invalid node');
	// Test parameters have no published digest, so the node cannot rule them out as the cause.
	await expectNext(world, 'critical params-unusable');
	assert.deepEqual(await statesOf(world), ['at-risk']);
});

test('the time left runs down while the full node is gone', async () => {
	using world = await startHealthy([ALONE]);
	await inject(world, 'full-node-killed lotus-1');
	await expectNext(world, 'critical chain-lost');
	const [before] = await world.verdicts();
	await expectNone(world, 12);
	const [{ epochsLeft }] = await world.verdicts();
	assert.ok(Math.abs(before.epochsLeft - epochsLeft - 12) <= 1, `${before.epochsLeft} ${epochsLeft}`);
});

test('a member whose clock is an hour behind leaves the miner safe', async () => {
	using world = await startHealthy([{ ...ALONE, roles: ['chain', 'submitter', 'storage'] }, PROVER]);
	world.machine('prover').setClock(-3_600_000);
	await world.until('the clock is notified', () => world.notifications.some(({ code }) => code === 'clock-skew'));
	await world.epochs(10);
	await assertSafe(world);
});

test('a node that is not in its roster neither calls the miner safe nor notifies', async () => {
	const follower = { name: 'removed', roles: ['chain'], fullNodes: [1], receivers: ['removed'] } as const;
	using world = await startHealthy([ALONE, follower]);
	const [node, removed] = world.machines;
	await removed.stop();
	await world.editRoster((roster) => withoutPeer(roster, 'removed'));
	await saveRoster(removed.home, await loadRoster(node.home));
	await removed.start();
	// It calls no member down, so only a fault of its own gives it something to send.
	await inject(world, 'full-node-killed lotus-2');
	await expectNone(world, 2 * NOTICE_EPOCHS);
	const { verdicts, incidents } = await removed.get('/alerts');
	assert.partialDeepStrictEqual(incidents, [{ code: 'chain-lost' }]);
	assert.deepEqual([verdicts[0].state, verdicts[0].cause], ['unknown', 'not-synced']);
});

test('a miner is not safe before its only slot has made a proof', async () => {
	using world = await World.start(layoutOf([ALONE], { proveMs: 30_000 }));
	await world.epochs(10);
	assert.partialDeepStrictEqual(await world.verdicts(), [{ state: 'unknown', cause: 'proof-pending' }]);
	await world.untilHealthy();
});

test('a mesh without a chain node or an adapter is never safe', async () => {
	const miners = minersOf(1000).map((miner) => ({ ...miner, mode: 'shadow' as const }));
	using world = await World.start(layoutOf([{ ...ALONE, roles: ['storage', 'prover'] }], { miners }));
	assert.equal(await world.find(async () => (await statesOf(world)).includes('safe'), NOTICE_EPOCHS), undefined);
	assert.partialDeepStrictEqual(await world.verdicts(), [{ cause: 'role-missing' }]);
});

test('a watched miner that proves by itself is safe although the mesh has an idle prover', async () => {
	const miners = minersOf(1000).map((miner) => ({ ...miner, mode: 'watch' as const }));
	using world = await startHealthy([{ ...ALONE, roles: ['chain', 'storage', 'prover'] }], { miners });
	assert.partialDeepStrictEqual(await world.verdicts(), [{ state: 'safe', independent: true }]);
});

test('the remaining copy is checked again when its mirror is lost', LONG, async () => {
	const sectors = range(200);
	const mirror = (name: string) => ({ ...storage(name), disks: { [`/${name}`]: { 1000: sectors } } });
	const miners = [{ id: 1000, deadlines: { 2: sectors } }];
	using world = await startHealthy([CHAIN, mirror('a'), mirror('b'), PROVER], { miners, epochMs: 6000 });
	await world.epochs(8);
	world.machine('a').disks[0].write(1000, [150], 'corrupt');
	await inject(world, 'disk-unmounted /b');
	await world.until('at risk', async () => (await statesOf(world)).join() === 'at-risk', 20);
});
