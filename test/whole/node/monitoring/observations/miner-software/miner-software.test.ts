/** A mesh without an adapter knows the miner software from its record, and notices within ten minutes that it has stopped. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { CallerKind, Layout, MachineLayout, Mode } from '../../../../../sim/whole/layout.ts';
import type { Curio } from '../../../../../sim/whole/programs/curio.ts';
import type { Notification } from '../../../../../sim/whole/receivers.ts';
import {
	complete,
	DUE,
	expectNext,
	expectNone,
	inject,
	SECTORS,
	startHealthy,
	statesOf,
} from '../../../../../sim/whole/steps/monitored.ts';
import type { World } from '../../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../../support/sweep.ts';

const MINUTE_MS = 60_000;
const FIL = 10n ** 18n;
const ONE: MachineLayout = { ...complete('one'), hasRecord: true };
const WATCHER: MachineLayout = { ...ONE, roles: ['chain', 'storage'] };
const PAGE = 'critical miner-software-down';
const WARNING = 'warning miner-software-down';
const RESOLVED = 'resolved miner-software-down';
/** For the tests that measure no time. */
const QUICK = { epochMs: 4_000 };

function beside(caller: CallerKind, mode: Mode, more: Partial<Layout> = {}): Promise<World> {
	const machines = [mode === 'watch' || mode === 'shadow' ? WATCHER : ONE];
	const miners = [{ id: 1000, mode, deadlines: { [DUE]: SECTORS } }];
	return startHealthy(machines, { caller, miners, epochMs: 30_000, ...more });
}

async function expectInTenMinutes(t: TestContext, world: World, expected: string): Promise<Notification> {
	const startMs = world.time.now;
	const notification = await expectNext(world, expected);
	const minutes = (world.time.now - startMs) / MINUTE_MS;
	t.diagnostic(`notified after ${minutes} virtual minutes`);
	assert.ok(minutes <= 10);
	return notification;
}

for (const [caller, mode, fault, text] of sweep(1, [
	['curio', 'standby', 'caller-killed', /Curio does not answer.*Start Curio on curio\.invalid.*mines no blocks/s],
	['lotus', 'watch', 'caller-killed', /lotus-miner does not answer.*128 GiB of power/s],
	['damocles', 'shadow', 'caller-killed', /Damocles does not answer/],
	['curio', 'shadow', 'curio-database-stopped', /Curio cannot use its database/],
	['curio', 'shadow', 'curio-window-post-off', /No Curio machine runs WindowPoSt.*EnableWindowPost/s],
	['curio', 'shadow', 'caller-daemon-killed', /Curio cannot use its full node/],
	['lotus', 'standby', 'caller-daemon-stalled', /full node of lotus-miner has stalled/],
] as const)) {
	test(`${fault} beside ${caller} in ${mode} mode puts the miner at risk, and pages once`, SWEPT, async (t) => {
		using world = await beside(caller, mode);
		const repair = await inject(world, `${fault} f01000`);
		const page = await expectInTenMinutes(t, world, PAGE);
		assert.match(page.text, text);
		assert.equal(/of power/.test(page.text), mode !== 'standby', 'in standby the mesh keeps the power');
		assert.deepEqual(await statesOf(world), ['at-risk']);
		await repair();
		await expectNext(world, RESOLVED);
		assert.deepEqual(await statesOf(world), ['safe']);
	});
}

for (const [fault, hasFallback] of sweep(1, [
	['caller-daemon-killed', true],
	['caller-daemon-stalled', true],
	['caller-daemon-stalled', false],
] as const)) {
	test(
		`${fault} pages once if the mesh uses that daemon ${hasFallback ? 'and a second one' : 'alone'}`,
		SWEPT,
		async (t) => {
			const fallback = hasFallback ? ['ws://lotus-1.invalid:1234/rpc/v1'] : [];
			const chain = { url: 'ws://lotus-2.invalid:1234/rpc/v1', fallback };
			using world = await beside('lotus', 'watch', { machines: [{ ...WATCHER, config: { chain } }] });
			await inject(world, `${fault} f01000`);
			await expectInTenMinutes(t, world, PAGE);
			await expectNone(world);
			assert.deepEqual(await statesOf(world), ['at-risk']);
		},
	);
}

test('restarts of Curio and of its daemon that take four minutes notify nobody', LONG, async () => {
	using world = await beside('curio', 'standby');
	for (const fault of ['caller-killed', 'caller-daemon-killed']) {
		const repair = await inject(world, `${fault} f01000`);
		await world.epochs(8);
		await repair();
		await expectNone(world, 6);
	}
	assert.deepEqual(await statesOf(world), ['safe']);
});

test('one dead Curio machine of two is a warning, and a cordon on the other pages', async (t) => {
	using world = await beside('curio', 'shadow');
	const [first, second] = (world.callers[0] as Curio).machines;
	second.kill();
	assert.match((await expectInTenMinutes(t, world, WARNING)).text, /still safe.*curio-2\.invalid/s);
	first.isCordoned = true;
	assert.match((await expectInTenMinutes(t, world, PAGE)).text, /is cordoned/);
});

test('in active mode Curio needs no WindowPoSt task, and its death pages for the blocks', async () => {
	using world = await beside('curio', 'active', QUICK);
	await inject(world, 'curio-window-post-off f01000');
	await expectNone(world, 16);
	await inject(world, 'caller-killed f01000');
	await expectNext(world, PAGE);
	assert.partialDeepStrictEqual(await world.verdicts(), [{ state: 'safe', despite: 'Curio does not answer: f01000' }]);
});

test("a failed probe only warns while another member's passes, and the verdict is unknown if nobody probes", async () => {
	const probers = ['a', 'b'].map((name) => ({ name, roles: ['bootstrap'], hasRecord: true }) as const);
	using world = await beside('lotus', 'shadow', { ...QUICK, machines: [{ ...WATCHER, hasRecord: false }, ...probers] });
	world.firewall(world.machine('a'), world.callers[0]);
	await world.epochs(20);
	await expectNext(world, WARNING);
	assert.deepEqual(await statesOf(world), ['safe']);
	for (const { name } of probers) world.machine(name).kill();
	await world.until('unknown', async () => /No member checks lotus-miner/.test((await world.verdicts())[0].reason), 30);
});

test('forty lotus-miners that lose their one daemon page once', LONG, async () => {
	const ids = Array.from({ length: 40 }, (_, index) => 1000 + index);
	const miners = ids.map((id) => ({ id, mode: 'shadow' as const, deadlines: { [DUE]: SECTORS } }));
	const machines = [{ ...WATCHER, disks: complete('one', ids).disks }];
	using world = await beside('lotus', 'shadow', { epochMs: 2_000, miners, machines });
	await inject(world, 'caller-daemon-killed f01000');
	assert.match((await expectNext(world, PAGE)).text, /37 more miners are at risk/);
	await expectNone(world, 4);
});

test('a program is unknown until a reload adds its record, and then the advised amount lets Curio pay', async () => {
	using world = await beside('curio', 'shadow', { ...QUICK, machines: [{ ...WATCHER, hasRecord: false }] });
	const { chain } = world;
	const node = world.machine('one');
	assert.match((await world.verdicts())[0].reason, /does not know which miner software/);
	node.editConfig((config) => Object.assign(config, { miner_software: [world.callers[0].record()] }));
	assert.equal((await node.cli('reload')).code, 0);
	await world.until('its settings', async () => /Curio.*test\.$/.test((await world.verdicts())[0].reason), 10);

	for (const key of [chain.workerOf(1000), chain.senderOf(1000)]) await chain.call('Devnet.SetBalance', key, '0');
	const { fix } = await expectNext(world, 'critical sender-refused');
	const [, address, amount] = /Fund (\w+) with (\d+) FIL/.exec(fix);
	await chain.call('Devnet.SetBalance', address, `${BigInt(amount) * FIL}`);
	await expectNext(world, 'resolved sender-refused');
	await world.skipTo(chain.deadline(1000, DUE).open - 2);
	await world.until('the proof', () => chain.hasLanded(1000, DUE), 12);
});

test('the page for a proof that Curio gave up on has the SQL that makes Curio send it', async () => {
	using world = await beside('curio', 'shadow', QUICK);
	const repair = await inject(world, 'caller-wallet-locked f01000');
	const { open, close } = world.chain.deadline(1000, DUE);
	await world.skipTo(open - 2);
	await world.runTo(close - 22);
	const { text } = await expectNext(world, 'critical deadline-at-risk');
	await repair();
	(world.callers[0] as Curio).executeAll(text);
	await world.until('the proof', () => world.chain.hasLanded(1000, DUE), 10);
});
