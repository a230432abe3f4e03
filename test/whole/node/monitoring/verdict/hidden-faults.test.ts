/**
 * A prover or a program can be broken although it still answers, and that must page. A member that merely lacks
 * information, such as access to a wallet, must not page.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MachineLayout } from '../../../../sim/whole/layout.ts';
import { webhookOf } from '../../../../sim/whole/receivers.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { complete, layoutOf, PROVER, startHealthy, statesOf, storage } from '../../../../sim/whole/steps/monitored.ts';
import { pages } from '../../../../sim/whole/steps/old-trouble.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

const ALONE: MachineLayout = {
	...storage('one'),
	roles: ['chain', 'storage', 'prover', 'submitter'],
	receivers: ['ops'],
};
const { challenge, close } = epochsOf(2);
const deadlines = { 2: [1, 2, 3, 4] };

for (const [times, isPaged] of [
	[6, true],
	[2.5, false],
] as const) {
	test(`the only prover becomes ${times} times slower, and ${isPaged ? 'is named in time' : 'lands without a page'}`, async () => {
		const proveMs = 7.5 * 60_000;
		const miners = [{ id: 1000, deadlines }];
		using world = await startHealthy([{ ...ALONE, slots: 2 }], {
			epochMs: 30_000,
			proveMs,
			startEpoch: challenge - 90,
			miners,
		});
		await world.skipTo(challenge - 3);
		world.machine('one').hardware.proveMs = times * proveMs;
		await world.find(() => pages(world).length > 0 || world.chain.hasLanded(1000, 2), 80);
		assert.deepEqual([pages(world).length, await statesOf(world)], isPaged ? [1, ['at-risk']] : [0, ['safe']]);
		if (!isPaged) return;
		assert.match(pages(world)[0].text, /A proof is overdue.* on one/);
		assert.ok(close - world.chain.height >= 40);
	});
}

test(
	'a prover that is three times slower is named while a second one can still save three partitions',
	LONG,
	async () => {
		const proveMs = 6 * 60_000;
		const sectors = [1, 2, 3, 4, 5, 6];
		const miners = [{ id: 1000, partitionSectors: 2, deadlines: { 2: sectors } }];
		const machines = [
			{ ...ALONE, slots: 1, disks: { '/a': { 1000: sectors } } },
			{ ...PROVER, slots: 1 },
		];
		using world = await World.create(
			layoutOf(machines, { epochMs: 30_000, proveMs, startEpoch: challenge - 25, miners }),
		);
		await world.machine('one').start();
		await world.runTo(challenge - 1);
		const before = pages(world).length;
		assert.deepEqual(await statesOf(world), ['safe']);
		world.machine('one').hardware.proveMs = 3 * proveMs;
		const { text } = await world.until('a page', () => pages(world)[before], 20);
		assert.match(text, /Start another prover.*A proof on one needs 18/s);
		// The operator needs ten minutes.
		await world.epochs(20);
		await world.machine(PROVER.name).start();
		await world.until('it lands', () => world.chain.hasLanded(1000, 2), close - world.chain.height);
		assert.equal(pages(world).filter(({ code }) => code === 'slot-fails').length, 1);
	},
);

const ATTACHED: MachineLayout = { ...ALONE, roles: ['chain', 'storage', 'prover'], hasAdapter: true };
const LOTUS = {
	caller: 'lotus',
	epochMs: 6_000,
	miners: [{ id: 1000, mode: 'watch', deadlines: { 9: [1, 2, 3, 4] } }],
} as const;

test(
	"a prover that is too slow for lotus-miner's three partitions is named, and gets no further deadline",
	LONG,
	async () => {
		const proveMs = 6 * 60_000;
		const sectors = [1, 2, 3, 4, 5, 6];
		const miners = [{ id: 1000, mode: 'watch', partitionSectors: 2, deadlines: { 2: sectors } }];
		const machine = { ...ATTACHED, slots: 1, disks: { '/a': { 1000: sectors } } };
		using world = await World.create(
			layoutOf([machine], { caller: 'lotus', epochMs: 30_000, proveMs, startEpoch: challenge - 18, miners }),
		);
		await world.machine('one').start();
		await world.runTo(challenge - 1);
		world.machine('one').hardware.proveMs = 3 * proveMs;
		await world.until(
			'it is named',
			() => world.notifications.some(({ text }) => /A proof on one needs 18/.test(text)),
			25,
		);
		await world.runTo(challenge + 62);
		assert.ok(world.chain.hasLanded(1000, 2));
		assert.ok(!world.callers[0].server.worker('window'), 'an equally slow sample does not bring the worker back');
	},
);

test("lotus-miner's dead daemon pages, although the mesh's full node works", async (t) => {
	using world = await startHealthy([ATTACHED], LOTUS);
	const { mock } = t.mock.method(world.callers[0].server.methods, 'ActorSectorSize', (_address) => {
		throw new Error('websocket connection closed');
	});
	const page = await world.until('a page', () => pages(world)[0], 30);
	assert.match(page.text, /lotus-miner cannot use its full node/);
	assert.equal(page.code, 'miner-software-down');
	assert.deepEqual(await statesOf(world), ['at-risk']);
	mock.restore();
	await world.untilHealthy(20);
	assert.equal(pages(world).length, 1);
});

test('a chain node that cannot see the wallet does not page if another finds the key of the paying owner there', async () => {
	using world = await World.create(layoutOf([ATTACHED, { name: 'blind', roles: ['chain'] }], LOTUS));
	const { chain } = world;
	const { worker: owner, control } = chain.miner(1000);
	world.callers[0].server.addresses.DisableOwnerFallback = false;
	await chain.call('Devnet.SetBalance', chain.senderOf(1000), `${3n * 10n ** 18n}`);
	chain.parts.node.chain.amend((state) => {
		const miner = { ...state.miners.get(1000), owner, worker: control[0], control: [] };
		return { ...state, miners: new Map(state.miners).set(1000, miner) };
	});
	await world.machine('one').installToken('write');
	for (const machine of world.machines) {
		await machine.start();
		await world.epochs(6);
	}
	await world.untilHealthy(20);
	assert.deepEqual(pages(world), []);
});

test('members that have joined but never run do not make a node isolated', async () => {
	using world = await World.create(layoutOf([complete('one'), PROVER, { ...PROVER, name: 'other' }]));
	await world.machine('one').start();
	await world.epochs(60);
	assert.deepEqual([pages(world), await statesOf(world)], [[], ['safe']]);
});

test('a removed member that still runs sends no page or heartbeat, and calls no other member down', async () => {
	const alerts = { webhook: [webhookOf('removed')], heartbeat: webhookOf('ping') };
	using world = await World.start(
		layoutOf([complete('one'), { ...complete('removed'), config: { alerts } }], { epochMs: 10_000 }),
	);
	await world.untilHealthy(20);
	await world.editRoster((roster) => ({ ...roster, peers: roster.peers.filter(({ name }) => name !== 'removed') }));
	await world.epochs(1);
	const { heartbeats } = world.receivers;
	assert.ok(heartbeats > 0);
	await world.epochs(20);
	assert.equal(world.receivers.heartbeats, heartbeats);
	const { verdicts, incidents } = await world.machine('removed').get('/alerts');
	assert.match(verdicts[0].reason, /The other members refuse this node/);
	assert.deepEqual([pages(world), incidents.map(({ code }) => code)], [[], []]);
});
