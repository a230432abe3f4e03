/** The ordinary troubles of a GPU, judged by what the operator is told and by what lands on chain. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Cards } from '../../../../sim/whole/fakes/cards.ts';
import { CALLER_KINDS, type Layout } from '../../../../sim/whole/layout.ts';
import { epochsOf, untilLanded } from '../../../../sim/whole/steps/deadline-steps.ts';
import {
	CHAIN,
	complete,
	DUE,
	expectNext,
	expectNone,
	layoutOf,
	minersOf,
	statesOf,
	storage,
} from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const { challenge, open } = epochsOf(DUE);
const onCards = (devices: readonly number[]) => ({
	slots: devices.length,
	config: { prover: { slots: devices.map((device) => ({ kind: 'gpu', device })) } },
});

/** The last machine has the cards. `before` changes them before its start. */
async function start(devices: readonly number[], more: Partial<Layout> = {}, before?: (cards: Cards) => unknown) {
	const attached = more.caller && { roles: ['chain', 'storage', 'prover'], hasAdapter: true };
	const miners = minersOf(1000).map((miner) => ({ ...miner, ...(more.caller && { mode: 'watch' }) }));
	const one = { ...complete('one'), ...onCards(devices), ...attached };
	const world = await World.create(layoutOf([one], { miners, epochMs: 6_000, ...more }));
	const node = world.machines.at(-1);
	const { cards } = node.hardware;
	before?.(cards);
	for (const machine of world.machines) await machine.start();
	if (before === undefined) await world.untilHealthy();
	const out = async (): Promise<string[]> =>
		(await node.get('/status')).slotsOut.map(({ slot, reason }) => `${slot}: ${reason}`);
	return Object.assign(world, { node, cards, out });
}

const pages = ({ notifications }: World) => notifications.filter(({ status }) => status === 'firing');

for (const [name, more, freeMib] of sweep(1, [
	['active', { epochMs: 30_000 }],
	['no room for a context', {}, 100],
	...CALLER_KINDS.map((caller) => [caller, { caller, hasNoBuiltin: caller === 'lotus' }]),
] as [string, Partial<Layout>, number?][])) {
	test(
		`${name}: a sealer fills the only card for 20 epochs, the page names it, and the proof lands`,
		SWEPT,
		async () => {
			using world = await start([0], more);
			await world.skipTo((name === 'curio' ? open : challenge) - 2);
			const release = world.cards.fill(0, freeMib);
			await world.epochs(21);
			const attempts = world.cards.used.length;
			assert.match(
				pages(world)[0]?.text,
				/^\[critical\].*GPU memory.*MiB free, lotus-worker \(pid 4242\) uses 2\d+ MiB/s,
			);
			release();
			// A caller has its own pauses.
			await world.until('the proof starts', () => world.cards.used.length > attempts, more.caller ? 5 : 2);
			await untilLanded(world, [1000], DUE);
			await world.untilHealthy(20);
			assert.deepEqual(
				pages(world).map(({ code }) => code),
				['slot-out-of-service'],
			);
		},
	);
}

for (const caller of sweep(1, CALLER_KINDS)) {
	test(`${caller}: a request that arrives while the slot waits for memory is proven afterwards`, SWEPT, async () => {
		using world = await start([0], { caller, hasNoBuiltin: caller === 'lotus' });
		const release = world.cards.fill();
		await world.node.restart();
		await world.until('the rehearsed proof fails', async () => (await world.out()).length > 0, 10);
		const attempts = world.cards.used.length;
		await world.skipTo(open);
		await world.epochs(20);
		assert.equal(world.cards.used.length, attempts, 'the sealer is left alone');
		release();
		await untilLanded(world, [1000], DUE);
	});
}

const LOCKED = { kind: 'gpu', device: 0, lock_dir: '/tmp' };
const withSlots = (...slots: readonly object[]) => ({
	machines: [{ ...complete('one'), slots: 2, config: { prover: { slots } } }],
	epochMs: 30_000,
});

test('a card is safe again after a sealer that ignores the lock has filled it', LONG, async () => {
	using world = await start([], withSlots(LOCKED));
	await world.skipTo(challenge - 2);
	const release = world.cards.fill();
	await world.epochs(8);
	release();
	await untilLanded(world, [1000], DUE);
	await world.untilHealthy(5);
	assert.equal(pages(world).length, 1);
});

test('rehearsed proofs leave such a card alone until its memory is free', async () => {
	using world = await start([], withSlots(LOCKED));
	const release = world.cards.fill();
	await world.node.restart();
	await world.epochs(6);
	const attempts = world.cards.used.length;
	await world.epochs(20);
	assert.equal(world.cards.used.length, attempts);
	release();
	await world.untilHealthy(10);
});

test('a node that only proves starts with a broken driver, names it, and uses the card after the repair', async () => {
	const machines = [
		{ ...storage('chain'), ...CHAIN, roles: [...CHAIN.roles, 'storage'] },
		{ name: 'gpu', roles: ['prover'], ...onCards([0]) },
	];
	using world = await start([0], { machines }, (cards) => cards.breakDriver());
	const { text } = await expectNext(world, 'critical slot-out-of-service');
	assert.match(text, /CUDA error 803.*Driver\/library version mismatch/s);
	world.cards.driver.fault = undefined;
	await world.untilHealthy(10);
	assert.equal((await world.machines[0].get('/plan')).fits, true);
	await world.skipTo(open);
	await untilLanded(world, [1000], DUE);
});

for (const hasSmi of sweep(1, [true, false])) {
	test(`an idle card falls off the bus, ${hasSmi ? 'with' : 'without'} nvidia-smi`, SWEPT, async () => {
		using world = await start([0], { epochMs: 30_000 });
		const { node, cards } = world;
		cards.hasSmi = hasSmi;
		assert.equal((await node.get('/plan')).fits, true);
		const repair = cards.lose();
		const { text } = await world.until('the page', () => pages(world)[0], 10);
		assert.match(text, hasSmi ? /Unable to determine the device handle for GPU0/ : /no CUDA-capable device/);
		assert.deepEqual([await statesOf(world), (await node.get('/plan')).fits], [['at-risk'], false]);
		const { stdout } = await node.cli('doctor');
		assert.match(stdout, /^FAIL .*out of service: gpu-0-device-0/m);
		assert.doesNotMatch(stdout, /^ok +slots/m);
		repair();
		const before = cards.used.length;
		await world.until('a rehearsed proof tests the card', () => cards.used.length > before, 10);
		await world.untilHealthy(10);
	});
}

test("a slot keeps its card when the numbers shift, never takes the sealer's, and adopts a replacement", async () => {
	const cards = [{ uuid: 'GPU-aa' }, { uuid: 'GPU-bb' }, { uuid: 'GPU-sealer' }];
	using world = await start([0, 1], {}, ({ driver }) => Object.assign(driver, { cards, failsTogether: true }));
	await world.untilHealthy();
	world.cards.lose(0);
	const { severity } = await world.until('the warning', () => pages(world)[0], 10);
	assert.deepEqual([severity, (await world.out()).length], ['warning', 1]);
	cards.shift();
	await world.node.restart();
	world.cards.used.length = 0;
	await world.skipTo(open);
	await untilLanded(world, [1000], DUE);
	assert.deepEqual(new Set(world.cards.used), new Set(['GPU-bb']));
	assert.match((await world.out()).join('\n'), /^gpu-0-device-0: .*GPU-aa is not listed.*delete gpus\.json.*$/);
	cards.unshift({ uuid: 'GPU-new' });
	await world.until('the new card proves', () => world.cards.used.includes('GPU-new'), 10);
});

test('a card that is too small takes out only its slot, and the other one is timed', async () => {
	const one = { ...complete('one'), ...onCards([0, 1]) };
	const machines = [{ ...one, config: { ...one.config, rehearsal: { proof_interval_epochs: 0 } } }];
	using world = await start([], { machines }, ({ driver }) => Object.assign(driver.cards[0], { totalMib: 4_096 }));
	await world.until('the plan fits', async () => (await world.node.get('/plan').catch(() => ({}))).fits, 10);
	assert.match((await world.out()).join('\n'), /^gpu-0-device-0: .*4096 MiB.*needs 4608 MiB$/);
	await world.skipTo(open);
	await untilLanded(world, [1000], DUE);
});

test('sealing between proofs and a hung nvidia-smi are no news, and a driver upgrade only warns', async () => {
	using world = await start([0]);
	const release = world.cards.fill();
	await expectNone(world);
	release();
	world.cards.driver.fault = 'hangs';
	await expectNone(world, 20);
	world.cards.breakDriver();
	const { text } = await expectNext(world, 'warning prover-resources');
	assert.match(text, /when its worker restarts.*version mismatch/s);
	await world.skipTo(open);
	await untilLanded(world, [1000], DUE);
});

test('a card whose kernels fail for no visible reason pages once, and is tried until it works', LONG, async () => {
	using world = await start([0], { epochMs: 30_000 });
	world.cards.kernelError = 'unspecified launch failure';
	await world.skipTo(challenge);
	await world.epochs(25);
	assert.equal(world.notifications.length, 1);
	assert.match(pages(world)[0].text, /unspecified launch failure/);
	world.cards.kernelError = undefined;
	await untilLanded(world, [1000], DUE, world.chain.height + 10);
});

test('lotus-miner uses its own prover while the kernels fail', LONG, async () => {
	using world = await start([0], { caller: 'lotus', epochMs: 30_000 });
	world.cards.kernelError = 'no kernel image is available for execution on the device';
	await world.skipTo(open);
	await untilLanded(world, [1000], DUE);
});
