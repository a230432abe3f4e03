/** What the operator is sent when one event has many effects, or none that matter. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commROf, WINNING_TYPE } from '../../../../sim/whole/fakes/disk.ts';
import { RECEIVER_HOST } from '../../../../sim/whole/receivers.ts';
import {
	CHAIN,
	complete,
	DUE,
	expectAmong,
	expectNext,
	expectNone,
	inject,
	layoutOf,
	minersOf,
	NOTICE_EPOCHS,
	PROVER,
	startHealthy,
	statesOf,
	storage,
} from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const NODE = { ...CHAIN, roles: [...CHAIN.roles, 'prover'] } as const;
const RELAY = { name: 'relay', roles: ['bootstrap'] } as const;

test('a lost rack causes one notification, with its site, its members and all their power', async () => {
	const rack = [1000, 1001, 1002].map((id, index) => ({ ...storage(`s${index}`, [id]), site: 'rack-7' }));
	using world = await startHealthy([NODE, ...rack, { ...PROVER, site: 'rack-7' }], {
		miners: minersOf(1000, 1001, 1002),
	});
	const repair = await inject(world, 'rack-lost s0 s1 s2');
	await world.until('the rack is notified', () => world.notifications.length > 0);
	const { text } = await expectNext(world, 'critical member-down');
	assert.match(text, /^\[critical\] 3 members are down at the site rack-7: s0, s1, s2\n/);
	assert.match(text, /384 GiB of power/);
	await expectNone(world);
	await repair();
	await expectNext(world, 'resolved member-down');
	await expectNone(world);
});

test('a lost rack is resolved only when its last member is back, in any order', LONG, async () => {
	const names = ['s0', 's1', 's2'];
	const ids = [1000, 1001, 1002];
	for (const order of [names, names.toReversed()]) {
		const rack = names.map((name, index) => storage(name, [ids[index]]));
		using world = await startHealthy([NODE, RELAY, ...rack], { miners: minersOf(...ids) });
		await inject(world, 'rack-lost s0 s1 s2');
		await world.until('the rack is notified', () => world.notifications.length > 0);
		const { fix } = await expectNext(world, 'critical member-down');
		for (const name of order) {
			assert.ok(fix.includes(name), fix);
			await expectNone(world, NOTICE_EPOCHS + 2);
			await world.machine(name).start();
		}
		await expectNext(world, 'resolved member-down');
	}
});

test(
	'the fix of a group names the member that costs power, and a mute of the other does not hide it',
	LONG,
	async () => {
		using world = await startHealthy([NODE, RELAY, PROVER, storage('disks')]);
		await inject(world, 'prover-killed prover');
		await world.epochs(2);
		await inject(world, 'storage-killed disks');
		await world.until('the members are notified', () => world.notifications.length > 0);
		assert.match(
			(await expectNext(world, 'critical member-down')).fix,
			/^Start the poster-node service on disks.*for prover/,
		);
		await world.machine('chain').cli('alerts', 'mute', '--node', 'prover', '--for', '1h');
		await world.epochs(2);
		const { incidents } = await world.machine('chain').get('/alerts');
		const open = incidents.filter(({ silenced }) => !silenced).map(({ code, subject }) => `${code} ${subject}`);
		assert.deepEqual(open.slice(0, 2), ['member-down disks', 'sectors-at-risk f01000 disks']);
	},
);

test('a split between sites is reported as a split, without advice to start nodes that are running', LONG, async () => {
	const remote = [PROVER, storage('copy')].map((machine) => ({ ...machine, site: 'west' }));
	const local = [complete('node'), RELAY].map((machine) => ({ ...machine, site: 'east' }));
	using world = await startHealthy([...local, ...remote]);
	await inject(world, 'sites-split prover copy');
	await world.until('the split is notified', () => world.notifications.length > 0);
	const { text } = await expectNext(world, 'warning member-down');
	assert.match(text, /east cannot reach west, so the mesh is split/);
	assert.doesNotMatch(text, /poster-node start/);
	await expectNone(world);
});

test('the maintenance of one member does not hide the death of another', LONG, async () => {
	using world = await startHealthy([complete('node'), RELAY, PROVER, { ...PROVER, name: 'other' }]);
	await world.machine('node').cli('alerts', 'mute', '--node', 'prover', '--for', '1h');
	await inject(world, 'rack-lost prover other');
	assert.match((await expectNext(world, 'warning member-down')).text, /down: other\n/);
	await expectNone(world);
});

for (const others of sweep(1, [[PROVER], []])) {
	test(`one of ${others.length + 2} members that was cut off does not page after its return`, SWEPT, async () => {
		using world = await startHealthy([complete('node'), ...others, { ...storage('copy'), receivers: ['ops'] }]);
		const repair = await inject(world, 'cable-pulled copy');
		await world.until('the member is notified', () => world.notifications.length > 0);
		await expectNext(world, 'warning member-down');
		await expectNone(world);
		await repair();
		await expectNext(world, 'resolved member-down');
		await expectNone(world, NOTICE_EPOCHS);
	});
}

test('the empty sender of a miner without sectors pages nobody', async () => {
	const miners = [...minersOf(1000), { id: 1001, deadlines: { [DUE]: [] } }];
	using world = await World.start(layoutOf([complete('node')], { miners }));
	await world.until('f01000 is safe', async () => (await statesOf(world)).join() === 'safe');
	await inject(world, 'sender-empty f01001');
	await expectNone(world, 2 * NOTICE_EPOCHS);
	assert.ok((await world.troubles()).join().includes('sender-refused'));
	assert.deepEqual(await statesOf(world, 'f01001'), ['unknown']);
});

test('a prover that hangs in a real proof is notified before the close', async () => {
	using world = await startHealthy([{ ...complete('node'), slots: 2 }], { epochMs: 6000 });
	await inject(world, 'prover-hangs node');
	const { challenge, close } = world.chain.deadline(1000, DUE);
	await world.skipTo(challenge - 2);
	await world.until('the hang is notified', () => world.notifications.length > 0, close - challenge);
	assert.ok(world.chain.height < close - 30, `${close - world.chain.height} epochs left`);
	await expectNext(world, 'critical slot-fails');
	assert.notDeepEqual(await statesOf(world), ['safe']);
});

test('the last running member reports its isolation once it can reach the receiver again', async () => {
	using world = await startHealthy([complete('node'), PROVER, RELAY]);
	const unblock = world.web.block(world.machine('node').host, RECEIVER_HOST);
	await inject(world, 'rack-lost prover relay');
	await expectNone(world, 2 * NOTICE_EPOCHS);
	unblock();
	await world.until('the outage is notified', () => world.notifications.length > 0);
	await expectNext(world, 'critical node-isolated');
});

test('a failed WinningPoSt is notified without a chain node', async () => {
	const config = { winning: {} };
	const node = { ...storage('node'), roles: ['storage', 'prover'], receivers: ['ops'], config } as const;
	using world = await World.start(layoutOf([node]));
	await world.epochs(NOTICE_EPOCHS);
	const request = {
		miner: 1000,
		proofType: WINNING_TYPE,
		randomness: '1b'.repeat(32),
		sector: 9,
		commR: commROf(1000, 9),
	};
	await assert.rejects(world.machine('node').post('/winning-post', request), { code: 'winning-no-holder' });
	await world.until('the block is notified', () => world.notifications.some(({ code }) => code === 'block-lost'));
});

test('a hung mount that no prover reads is critical', async () => {
	using world = await startHealthy([CHAIN, storage('disks'), PROVER], { epochMs: 6000 });
	await inject(world, 'prover-storage-firewall prover disks');
	await expectNext(world, 'critical storage-unreachable');
	await inject(world, 'mount-hangs /disks/1000');
	await expectAmong(world, 'critical storage-unavailable');
});

test('a wrong clock causes one notification, even if the other members cannot compare theirs', async () => {
	using world = await startHealthy([CHAIN, storage('disks'), PROVER], { epochMs: 4000 });
	await inject(world, 'chain-prover-firewall chain prover');
	await expectNext(world, 'warning member-unreachable');
	await inject(world, 'clock-behind disks');
	assert.match((await expectNext(world, 'warning clock-skew')).fix, /disks/);
	await expectNone(world, 6);
});
