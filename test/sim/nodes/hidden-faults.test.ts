/** Faults that only a read shows, or whose harm the mesh cannot see. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range } from '../whole/layout.ts';
import {
	CHAIN,
	complete,
	DUE,
	expectNext,
	expectNone,
	inject,
	NOTICE_EPOCHS,
	PROVER,
	SECTORS,
	startHealthy,
	statesOf,
	storage,
} from './monitored.ts';

const ADAPTER = { ...PROVER, hasAdapter: true, receivers: ['ops'] };
const WATCHER = { ...CHAIN, roles: ['chain'], receivers: [] } as const;
const attached = (caller, mode, deadline = DUE) => ({
	caller,
	miners: [{ id: 1000, mode, deadlines: { [deadline]: SECTORS } }],
});
const holding = (name: string, sectors: number[]) => ({ ...storage(name), disks: { [`/${name}`]: { 1000: sectors } } });

test('one overwritten sector of a small next deadline is notified', async () => {
	const node = { ...complete('node'), disks: { '/disk': { 1000: range(100) } } };
	using world = await startHealthy([node], { miners: [{ id: 1000, deadlines: { [DUE]: range(100) } }] });
	await world.epochs(4);
	await inject(world, 'sector-overwritten /disk f01000');
	await expectNext(world, 'critical sectors-at-risk');
});

test('a large deadline is read again before its challenge, so late damage is notified in time', async () => {
	const node = { ...complete('node'), disks: { '/disk': { 1000: range(300) } } };
	using world = await startHealthy([node], { miners: [{ id: 1000, deadlines: { 1: range(300) } }], epochMs: 4000 });
	const { challenge } = world.chain.deadline(1000, 1);
	await world.runTo(challenge - NOTICE_EPOCHS - 1);
	await inject(world, 'sector-overwritten /disk f01000');
	await expectNext(world, 'critical sectors-at-risk');
});

test('without a chain node, an unreadable path is critical', async () => {
	const layout = { ...attached('damocles', 'shadow'), epochMs: 6000 };
	using world = await startHealthy([ADAPTER, storage('s1')], layout);
	await inject(world, 'disk-unreadable /s1/1000');
	await expectNext(world, 'critical storage-unavailable');
});

test('without a chain node, a storage fault is critical, and a risk only if no copy can exist', async () => {
	using world = await startHealthy(
		[ADAPTER, holding('s1', [1, 2]), holding('s2', [3, 4])],
		attached('damocles', 'shadow'),
	);
	for (const [fault, state] of Object.entries({
		'disk-unmounted /s1': 'unknown',
		'storage-role-removed s1': 'at-risk',
	})) {
		const repair = await inject(world, fault);
		await expectNext(world, 'critical storage-unavailable');
		assert.deepEqual(await statesOf(world), [state]);
		await repair();
		await expectNext(world, 'resolved storage-unavailable');
	}
});

test('a miner of Damocles is at risk without a storage node', async () => {
	using world = await startHealthy([ADAPTER, storage('s1')], attached('damocles', 'shadow'));
	await inject(world, 'storage-role-removed s1');
	assert.match((await expectNext(world, 'critical role-missing')).text, /roster set s1 --add-roles storage/);
	assert.deepEqual(await statesOf(world), ['at-risk']);
});

test("Curio proves without the storage node's worker, and the failed shadow proof leaves no alarm", async () => {
	using world = await startHealthy([WATCHER, ADAPTER, storage('s1')], attached('curio', 'shadow', 1));
	const repair = await inject(world, 'reader-out-of-memory s1');
	await expectNext(world, 'critical storage-unavailable');
	assert.deepEqual(await statesOf(world), ['unknown']);
	await world.until('the proof lands', () => world.chain.hasLanded(1000, 1));
	await repair();
	await expectNext(world, 'resolved storage-unavailable');
	assert.deepEqual(await statesOf(world), ['safe']);
});

test('a full node that hung is usable as soon as it answers again', async () => {
	using world = await startHealthy([{ ...complete('node'), fullNodes: [0, 1] }], { epochMs: 6000 });
	const repair = await inject(world, 'full-node-hangs lotus-1');
	await expectNext(world, 'warning full-node-unusable');
	await repair();
	await expectNext(world, 'resolved full-node-unusable');
});

test('a key that every full node has lost is one fault of the sender', async () => {
	const config = { rehearsal: { interval_epochs: 60 } };
	using world = await startHealthy([{ ...complete('node'), fullNodes: [0, 1], config }]);
	await inject(world, 'wallet-key-deleted f01000');
	await expectNext(world, 'critical sender-refused');
	await expectNone(world);
});

test('a sender that loses its store repeats no notification', async () => {
	using world = await startHealthy([{ ...CHAIN, roles: [...CHAIN.roles, 'prover'] }, storage('s1')]);
	await inject(world, 'disk-unmounted /s1/1000');
	await expectNext(world, 'critical storage-unavailable');
	await world.epochs(1);
	await inject(world, 'store-replaced chain');
	await expectNone(world);
});

test('a lost storage role is named, although only one of two miners has another storage node', async () => {
	const shared = { ...storage('s1'), disks: { '/s1': { 1000: [1, 2], 1001: SECTORS } } };
	const miners = [1000, 1001].map((id) => ({ id, deadlines: { [DUE]: SECTORS } }));
	using world = await startHealthy([CHAIN, PROVER, { ...holding('s2', [3, 4]), miners: [1000] }, shared], { miners });
	await inject(world, 'storage-role-removed s1');
	assert.match((await expectNext(world, 'critical role-missing')).text, /roster set s1 /);
	await world.epochs(12);
	assert.deepEqual(await statesOf(world), ['at-risk']);
});

test('a miner is not safe while the sample proof of its only slot hangs', async () => {
	using world = await startHealthy([{ ...complete('node'), config: { rehearsal: { proof_interval_epochs: 6 } } }]);
	await inject(world, 'prover-hangs node');
	await world.epochs(16);
	assert.deepEqual(await statesOf(world), ['unknown']);
});

test('a hung WinningPoSt prover is notified before a block needs it', async () => {
	const config = { rehearsal: { proof_interval_epochs: 6 } };
	using world = await startHealthy([{ ...ADAPTER, config }, storage('s1')], {
		...attached('curio', 'shadow'),
		hasWinning: true,
	});
	await inject(world, `prover-hangs ${ADAPTER.name}`);
	assert.match((await expectNext(world, 'critical rehearsal-failed')).text, /winning/);
});

test('a lost disk is critical, but no certain risk while the chain node cannot see its mirror', async () => {
	using world = await startHealthy([CHAIN, PROVER, storage('s1'), storage('s2')]);
	await inject(world, 'chain-storage-firewall chain s2');
	await expectNext(world, 'warning member-unreachable');
	await inject(world, 'disk-unmounted /s1/1000');
	await expectNext(world, 'critical storage-unavailable');
	await world.epochs(6);
	assert.deepEqual(await statesOf(world), ['unknown']);
});

test('a chain node that gets heads but no state leaves the reports to the other one', async () => {
	const chains = ['a', 'b'].map((name, index) => ({ ...CHAIN, name, fullNodes: [index] }));
	using world = await startHealthy([...chains, { ...storage('s1'), roles: ['storage', 'prover'] }]);
	for (const { name } of chains) {
		const repair = await inject(world, `token-revoked ${name}`);
		await expectNext(world, 'warning chain-permission');
		await expectNone(world, 20);
		assert.deepEqual(await statesOf(world), ['safe']);
		await repair();
		await expectNext(world, 'resolved chain-permission');
	}
});

test('a disk that is too slow for a block is notified before one is lost', async () => {
	const layout = { ...attached('curio', 'watch'), hasWinning: true, epochMs: 6000 };
	using world = await startHealthy([WATCHER, { ...ADAPTER, ...storage('s1'), roles: ['storage', 'prover'] }], layout);
	const repair = await inject(world, 'disk-slow /s1/1000');
	await expectNext(world, 'critical storage-slow');
	await repair();
	await expectNext(world, 'resolved storage-slow');
});

test('a spare prover does not make a miner safe whose Damocles cannot see the sectors', async () => {
	const spare = { ...WATCHER, roles: ['chain', 'prover'] } as const;
	using world = await startHealthy([spare, ADAPTER, storage('s1')], attached('ext-prover', 'watch'));
	await inject(world, 'prover-storage-firewall prover s1');
	assert.equal(world.callers[0].canRead(1000, SECTORS[0]), false);
	await expectNext(world, 'critical storage-unreachable');
	assert.deepEqual(await statesOf(world), ['unknown']);
});

test('the skips of a shadow proof page nobody while Curio supplies the sectors', async () => {
	const machines = [WATCHER, ADAPTER, holding('s1', [1, 2]), holding('s2', [3, 4])];
	using world = await startHealthy(machines, { ...attached('curio', 'shadow', 1), epochMs: 4000 });
	await inject(world, 'prover-storage-firewall prover s1');
	await expectNext(world, 'warning storage-unreachable');
	await world.until('the proof lands', () => world.chain.hasLanded(1000, 1));
	assert.ok(world.logs.some(({ facts }) => facts.alarm === 'unbacked-skip'));
	assert.deepEqual(world.chain.faults(1000), []);
	await expectNone(world, 0);
});

for (const fault of ['spool-full', 'checker-out-of-memory']) {
	test(`a block lands despite ${fault} on the adapter's node`, async () => {
		const other = { ...storage('s1'), roles: ['chain', 'storage', 'prover'] } as const;
		using world = await startHealthy([ADAPTER, other], {
			...attached('curio', 'watch'),
			hasWinning: true,
			epochMs: 6000,
		});
		await inject(world, `${fault} prover`);
		await world.runTo(world.chain.height + 1);
		assert.ok(await world.time.during(world.callers[0].mine(1000, SECTORS[0])));
	});
}

test('a wrong clock stays notified when another member gets the same wrong time', async () => {
	const relays = ['r1', 'r2', 'r3', 'r4'].map((name) => ({ name, roles: ['bootstrap'] }));
	using world = await startHealthy([complete('node'), ...relays]);
	await inject(world, 'clock-ahead r1');
	await expectNext(world, 'warning clock-skew');
	await inject(world, 'clock-ahead r2');
	await world.epochs(NOTICE_EPOCHS);
	assert.ok(world.notifications.every(({ status }) => status === 'firing'));
});
