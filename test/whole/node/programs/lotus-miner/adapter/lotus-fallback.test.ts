/**
 * A faulty mesh must not cost lotus-miner a proof that it would have landed alone. If Lotus cannot prove alone, the
 * mesh keeps trying and pages.
 */
import assert from 'node:assert/strict';
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Layout, range } from '../../../../../sim/whole/layout.ts';
import { CHALLENGE, DUE } from '../../../../../sim/whole/plan.ts';
import type { LotusMiner } from '../../../../../sim/whole/programs/lotus.ts';
import { complete, expectAmong, inject, layoutOf, SECTORS } from '../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../../support/sweep.ts';

const DISKS = { '/a': { 1000: [1, 2] }, '/b': { 1000: [3, 4] } };
const NO_REHEARSAL = { rehearsal: { enabled: false } };

function create(more: Partial<Layout> = {}, config = {}): Promise<World> {
	const one = { ...complete('one'), roles: ['chain', 'storage', 'prover'], disks: DISKS, hasAdapter: true, config };
	const miners = [{ id: 1000, mode: 'watch', deadlines: { [DUE]: SECTORS } }];
	return World.create(layoutOf([one], { caller: 'lotus', miners, startEpoch: CHALLENGE - 10, epochMs: 5000, ...more }));
}

const lotusOf = (world: World): LotusMiner => world.callers[0] as LotusMiner;
const isWorker = (world: World, kind = 'window'): boolean => lotusOf(world).server.worker(kind) !== undefined;
const untilLanded = (world: World, epochs = 80) =>
	world.until('it lands', () => world.chain.hasLanded(1000, DUE), epochs);

async function attach(world: World, kind = 'window'): Promise<void> {
	await world.machine('one').start();
	await world.until('the worker registers', () => isWorker(world, kind), 8);
}

test('the worker registers after its first proof without an alarm, and needs no new proof after a restart', async () => {
	using world = await create({ proveMs: 100_000, startEpoch: 2800 });
	const node = world.machine('one');
	await node.start();
	await world.until('the worker registers', () => isWorker(world), 25);
	assert.deepEqual([node.hardware.proven.length, world.notifications], [1, []]);
	node.kill();
	await world.until('the worker is gone', () => !isWorker(world), 4);
	await attach(world);
});

test('damaged parameters fail the call after some retries, and a self-test brings the worker back', LONG, async () => {
	using world = await create({}, NO_REHEARSAL);
	await attach(world);
	const repair = await inject(world, 'params-damaged one');
	await world.runTo(CHALLENGE + 12);
	assert.ok(world.logs.some(({ message }) => message === 'a lotus-miner request failed'));
	await untilLanded(world);
	await world.machine('one').restart();
	assert.equal(await world.find(() => isWorker(world), 6), undefined);
	await repair();
	await world.until('the worker returns', () => isWorker(world), 10);
});

for (const kind of sweep(1, [
	'proofs-invalid',
	'prover-hangs',
	'spool-full',
	'verifier-out-of-memory',
	'prover-too-slow',
])) {
	test(`Lotus has time for its own proofs, and the pages name its prover, if ${kind} lasts`, SWEPT, async () => {
		const miners = [{ id: 1000, mode: 'watch', partitionSectors: 2, deadlines: { [DUE]: SECTORS } }];
		// A slot's pace is judged against the time that a request has on mainnet.
		const epochMs = kind === 'prover-too-slow' ? 30_000 : 2000;
		using world = await create({ miners, epochMs, proveMs: 44 * epochMs, startEpoch: CHALLENGE - 22 });
		const node = world.machine('one');
		node.hardware.proveMs = 12 * epochMs;
		await node.start();
		await world.runTo(CHALLENGE);
		assert.ok(isWorker(world));
		if (kind === 'prover-too-slow') node.hardware.proveMs *= 5;
		else await inject(world, `${kind} one`);
		await world.runTo(CHALLENGE + 40);
		const [{ fallback, reason }] = await world.verdicts();
		assert.equal(fallback, 'in-use');
		assert.match(reason, /miner software now proves without the mesh/);
		await untilLanded(world, 39);
		assert.ok(!isWorker(world), 'the next deadline stays with Lotus');
		const pages = world.notifications.filter(({ status, severity }) => status === 'firing' && severity === 'critical');
		assert.notEqual(pages.length, 0);
		for (const { text } of pages) assert.match(text, /your miner software.*its own prover/i);
	});
}

test('a slow prover leaves the deadline to Lotus, and its page blames no disk', LONG, async () => {
	using world = await create({ epochMs: 2000, startEpoch: CHALLENGE - 125 });
	world.machine('one').hardware.proveMs = 218_000;
	await world.machine('one').start();
	await untilLanded(world, 205);
	const pages = world.notifications.filter(({ severity }) => severity === 'critical').map(({ text }) => text);
	assert.match(pages.join(), /check that its own prover works.*too slow/s);
	assert.doesNotMatch(pages.join(), /f01000 active|sectors per second/);
});

for (const when of sweep(1, ['before', 'after'])) {
	test(`Lotus gets back only the deadline for which the slots become too few ${when} its start`, SWEPT, async () => {
		const deadlines = { [DUE]: [1, 2, 3, 4, 5, 6], [DUE + 1]: [7] };
		const miners = [{ id: 1000, mode: 'watch', partitionSectors: 1, deadlines }];
		const disks = { '/a': { 1000: Object.values(deadlines).flat() } };
		const one = { ...complete('one'), roles: ['chain', 'storage', 'prover'], disks, hasAdapter: true };
		const machines = [one, { name: 'two', roles: ['prover'] }];
		const more = { caller: 'lotus', miners, startEpoch: CHALLENGE - 30, epochMs: 2000, proveMs: 40_000 };
		using world = await World.create(layoutOf(machines, more));
		// Two slots need 60 epochs for the six partitions, and one needs 90. Lotus needs 40.
		for (const { hardware } of world.machines) hardware.proveMs = 30_000;
		for (const machine of world.machines) await machine.start();
		await world.runTo(CHALLENGE + (when === 'before' ? -8 : 5));
		assert.ok(isWorker(world));
		world.machine('two').kill();
		await untilLanded(world, 88);
		const delivered = () => world.logs.filter(({ message }) => message === 'a requested proof was delivered').length;
		const before = delivered();
		await world.until('the next deadline lands', () => world.chain.hasLanded(1000, DUE + 1), 60);
		assert.equal(delivered(), before + 1, 'the mesh proves the next deadline');
		assert.deepEqual(world.chain.faults(1000), []);
	});
}

// 400 sectors take 88 or 48 epochs to read, and the deadline closes 80 epochs after its challenge.
for (const [readMs, isKept] of sweep(1, [
	[1_100, false],
	[600, true],
])) {
	test(`the mesh ${isKept ? 'keeps' : 'hands back'} a deadline whose reads take ${readMs} ms each`, SWEPT, async () => {
		const sectors = range(400);
		const miners = [{ id: 1000, mode: 'watch', partitionSectors: 400, deadlines: { [DUE]: sectors } }];
		const one = { ...complete('one'), roles: ['chain', 'storage', 'prover'], disks: { '/a': { 1000: sectors } } };
		const more = { caller: 'lotus', miners, startEpoch: CHALLENGE - 30, epochMs: 5000 };
		using world = await World.create(layoutOf([{ ...one, hasAdapter: true }], more));
		world.machine('one').disks[0].readMs = readMs;
		await world.machine('one').start();
		await world.runTo(CHALLENGE - 2);
		assert.ok(isWorker(world));
		await world.runTo(CHALLENGE + 4);
		assert.equal(isWorker(world), isKept);
		await untilLanded(world, 75);
		assert.deepEqual(world.chain.faults(1000), []);
	});
}

test('beside standby too, Lotus gets back a deadline for which the slots are too few', async () => {
	const sectors = [1, 2, 3, 4, 5, 6];
	const miners = [{ id: 1000, mode: 'standby', partitionSectors: 1, deadlines: { [DUE]: sectors } }];
	const one = { ...complete('one'), disks: { '/a': { 1000: sectors } }, hasAdapter: true };
	const more = { caller: 'lotus', miners, startEpoch: CHALLENGE - 40, epochMs: 2000, proveMs: 70_000 };
	using world = await World.create(layoutOf([one], more));
	// The slot needs 120 epochs for the six partitions. Lotus needs 70, so it must get them from the start.
	world.machine('one').hardware.proveMs = 40_000;
	await world.machine('one').start();
	await world.runTo(CHALLENGE - 8);
	assert.ok(isWorker(world));
	await untilLanded(world, 88);
});

test("the mesh keeps a deadline that ends inside the margin, although Lotus's prover is on", LONG, async () => {
	const sectors = [1, 2, 3, 4, 5];
	const miners = [{ id: 1000, mode: 'watch', partitionSectors: 1, deadlines: { [DUE]: sectors } }];
	const one = {
		...complete('one'),
		roles: ['chain', 'storage', 'prover'],
		disks: { '/a': { 1000: sectors } },
		hasAdapter: true,
	};
	const more = { caller: 'lotus', miners, startEpoch: CHALLENGE - 60, epochMs: 5000, proveMs: 450_000 };
	using world = await World.create(layoutOf([one], more));
	world.machine('one').hardware.proveMs = 72_000;
	for (const machine of world.machines) await machine.start();
	await world.runTo(CHALLENGE + 1);
	assert.match(JSON.stringify(world.notifications), /plan-does-not-fit/);
	await untilLanded(world);
});

test('a restart does not resolve the page about a slow slot, but its repair does', LONG, async () => {
	const miners = [{ id: 1000, mode: 'watch', partitionSectors: 1, deadlines: { [DUE + 10]: SECTORS } }];
	using world = await create({ miners, epochMs: 30_000, pollMs: 1_000 });
	const node = world.machine('one');
	// The slot's first sample makes it too slow for the four partitions.
	node.hardware.proveMs = 10 * 60_000;
	await node.start();
	const sent = () => world.notifications.filter(({ code }) => code === 'plan-does-not-fit').map(({ status }) => status);
	await world.until('the page', () => sent().length > 0, 40);
	node.kill();
	await node.start();
	await world.epochs(12);
	assert.deepEqual(sent(), ['firing']);
	node.hardware.proveMs = 2 * 60_000;
	node.kill();
	await node.start();
	await world.until('the resolve', () => sent().includes('resolved'), 120);
});

test('Lotus proves its blocks while the spool of the only prover is full', async () => {
	using world = await create({ hasWinning: true, startEpoch: 2800 });
	await attach(world, 'winning');
	const repair = await inject(world, 'spool-full one');
	await world.until('both workers leave', () => !isWorker(world, 'winning') && !isWorker(world), 20);
	assert.ok(await world.time.during(lotusOf(world).mine(1000, 1)));
	await repair();
	await world.until('both workers return', () => isWorker(world, 'winning') && isWorker(world), 20);
});

test('after one invalid WinningPoSt, Lotus proves its blocks until a self-test passes', async () => {
	using world = await create({ hasWinning: true, startEpoch: 2800 }, NO_REHEARSAL);
	await attach(world, 'winning');
	const repair = await inject(world, 'proofs-invalid one');
	await world.time.during(lotusOf(world).mine(1000, 1));
	await world.runTo(world.chain.height + 4);
	assert.ok(await world.time.during(lotusOf(world).mine(1000, 1)));
	await repair();
	await world.until('the worker returns', () => isWorker(world, 'winning'), 20);
});

test('a prover that is too slow for a block registers only if Lotus has no other prover', async () => {
	using world = await create({ hasWinning: true, startEpoch: 2800 }, { winning: { max_proof_ms: 1000 } });
	await attach(world);
	assert.equal(await world.find(() => isWorker(world, 'winning'), 6), undefined);
	writeFileSync(join(lotusOf(world).repo, 'config.toml'), '[Proving]\nDisableBuiltinWinningPoSt = true');
	await world.until('the worker registers', () => isWorker(world, 'winning'), 6);
});

for (const hasNoBuiltin of [true, false]) {
	test(
		`the mesh pages and keeps trying for a Lotus ${hasNoBuiltin ? 'without a prover' : 'with remote sectors'}`,
		LONG,
		async () => {
			using world = await create({ hasNoBuiltin });
			if (!hasNoBuiltin) lotusOf(world).moveToWorkers(['/b']);
			await attach(world);
			const repair = await inject(world, 'params-damaged one');
			assert.equal(await world.find(() => !isWorker(world), 35), undefined);
			assert.ok(world.notifications.some(({ severity }) => severity === 'critical'));
			await repair();
			await untilLanded(world, 10);
			assert.equal(world.chain.miner(1000).deadlines[DUE].partitions[0].faults.size, 0);
		},
	);
}

for (const [store, info, severity] of [
	['a read-only store', { CanSeal: false, CanStore: false }, 'critical'],
	['a sealing store', { CanSeal: true, CanStore: false }, 'warning'],
] as const) {
	test(`a lost adapter is ${severity} if a lotus-worker has sectors in ${store}`, async () => {
		using world = await create({ startEpoch: 2800 });
		lotusOf(world).moveToWorkers(['/b'], info);
		await attach(world);
		await world.untilHealthy();
		await inject(world, 'lotus-token-changed f01000');
		const { text } = await expectAmong(world, `${severity} adapter-disconnected`);
		const texts = text + (await world.troubles()).join();
		assert.deepEqual([/falls back/.test(texts), /only local paths/.test(texts)], [info.CanSeal, !info.CanSeal]);
	});
}

test('the verdict names the error in the config of lotus-miner, and does not quote the file', async () => {
	using world = await create({ startEpoch: 2800 });
	writeFileSync(join(lotusOf(world).repo, 'config.toml'), '[Subsystems]\nSealerApiInfo = "SECRET');
	await attach(world);
	await world.untilHealthy();
	const [{ reason }] = await world.verdicts();
	assert.match(reason, /config\.toml on one is not a valid config\.toml \(syntax error in line 2\)/);
	const logged = world.logs.filter(({ message }) => message.includes('config of the miner software'));
	assert.equal(logged.length, 1);
	assert.doesNotMatch(JSON.stringify([reason, logged]), /SECRET/);
});

test('the verdict names the error in the config of Damocles', async () => {
	using world = await create({ caller: 'damocles', startEpoch: 2800 });
	appendFileSync(join(world.folder, 'sector-manager.cfg'), '\n[[Miners]]\nActor = "one"');
	await world.machine('one').start();
	await world.untilHealthy();
	assert.match((await world.verdicts())[0].reason, /sector-manager\.cfg on one .*miners\.1\.actor/);
});
