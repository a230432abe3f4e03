/** WinningPoSt on a mesh without a chain node: a holder, two warm provers, a prover crash and the rate limit. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parameterFiles } from '../../../../../src/domain/proofs/parameters.ts';
import { commROf, WINNING_TYPE } from '../../../../sim/whole/fakes/disk.ts';
import { CHALLENGE, DUE } from '../../../../sim/whole/plan.ts';
import { complete, layoutOf, SECTORS } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { tagProof } from '../../../../support/fakes/tag-verifier.ts';
import { LONG } from '../../../../support/sweep.ts';

const MINER = 1300;
const PER_EPOCH = 5;
const SECTOR = { number: 0, commR: commROf(MINER, 0) };
const OTHER_COMM_R = commROf(MINER, 1);

const randomnessOf = (byte: number): string => `${byte.toString(16).padStart(2, '0').repeat(31)}1b`;

function requestOf(byte: number, commR = SECTOR.commR) {
	return { miner: MINER, proofType: WINNING_TYPE, randomness: randomnessOf(byte), sector: SECTOR.number, commR };
}

function assertValid(byte: number, proof: string): void {
	assert.deepEqual(Buffer.from(proof, 'base64'), tagProof({ ...requestOf(byte), sectors: [SECTOR] }));
}

test('the mesh computes the WinningPoSt of a block', async (t) => {
	const config = { winning: {} };
	using world = await World.start({
		startEpoch: 0,
		machines: [
			{ name: 'asker', roles: ['bootstrap'], config: { winning: { per_epoch: PER_EPOCH } } },
			{ name: 'holder', roles: ['storage'], disks: { '/disk': { [MINER]: [0, 1] } }, config },
			{ name: 'off', roles: ['storage'], disks: { '/copy': { [MINER]: [0, 1] } } },
			{ name: 'prover-1', roles: ['prover'], config },
			{ name: 'prover-2', roles: ['prover'], config },
		],
		miners: [{ id: MINER, deadlines: { 1: [0, 1] } }],
	});
	const [asker, , off, ...provers] = world.machines;
	const ask = (...what: Parameters<typeof requestOf>) => asker.post('/winning-post', requestOf(...what));
	const made = () => provers.flatMap(({ hardware }) => hardware.proven).filter(({ miner }) => miner === MINER).length;
	await world.epochs(1);

	await t.test('through a node that neither holds the sector nor proves', async () => {
		const { proof, prover } = await ask(1);
		assertValid(1, proof);
		assert.ok(provers.some(({ id }) => id === prover));
	});

	await t.test('an unknown sector is reported without using a prover', async () => {
		const before = made();
		await assert.rejects(ask(2, OTHER_COMM_R), { code: 'winning-no-holder' });
		assert.equal(made(), before);
	});

	await t.test('`blocks` shows each request on every member, and claims no loss without a chain node', async () => {
		await world.until('the rows reach a prover', async () => (await provers[0].get('/blocks')).rows.length === 2, 5);
		const blocks = async (...words) => (await provers[0].cli('blocks', ...words)).stdout;
		assert.match(await blocks('--csv'), /winning-no-holder/);
		const { rows, miners } = JSON.parse(await blocks('--json'));
		const { node, storage, path, outcome } = rows.find(({ error }) => error === null);
		assert.deepEqual([node, storage, path, outcome], ['asker', 'holder', '/disk', 'unknown']);
		assert.deepEqual([miners[0].unknown, miners[0].lost, miners[0].expected], [2, 0, null]);
		assert.match(await blocks(), /unknown .* prover-\d +holder:.*need a chain node/s);
	});

	await t.test('a node without [winning] neither requests nor serves proofs', async () => {
		await assert.rejects(off.post('/winning-post', requestOf(3)), { code: 'winning-off' });
	});

	await t.test('while a prover crashes during the proof', async () => {
		const [fast] = provers;
		fast.hardware.winningMs /= 2;
		world.time.heap.after(fast.hardware.winningMs / 2, () => fast.kill());
		const { proof, prover } = await ask(4);
		assertValid(4, proof);
		assert.equal(prover, provers[1].id);
	});

	await t.test('within its rate limit', async () => {
		await world.epochs(1);
		// Requests for an unknown sector fail, but still count.
		const send = (byte: number) =>
			asker.send('POST', '/winning-post', Buffer.from(JSON.stringify(requestOf(byte, OTHER_COMM_R))));
		const answers = await world.time.during(Promise.all(Array.from({ length: PER_EPOCH + 1 }, (_, i) => send(16 + i))));
		assert.deepEqual(
			answers.map(({ body }) => JSON.parse(Buffer.from(body as Uint8Array).toString()).error.code),
			[...Array.from({ length: PER_EPOCH }, () => 'winning-no-holder'), 'winning-budget'],
		);
	});
});

const WINNING_ONLY = { name: 'blocks', roles: ['prover'], config: { prover: { slots: 0 } } };

function withLotus(mode: string, main: object, ...others: object[]): Promise<World> {
	const one = { ...complete('one'), disks: { '/a': { 1000: SECTORS } }, hasAdapter: true, ...main };
	const miners = [{ id: 1000, mode, deadlines: { [DUE]: SECTORS } }];
	const more = { caller: 'lotus', hasWinning: true, miners, startEpoch: CHALLENGE - 20, epochMs: 5000 };
	return World.start(layoutOf([one, ...others], more));
}

const workersOf = (world: World) => ['window', 'winning'].filter((kind) => world.callers[0].server.worker(kind));
const verdictOf = async (world: World) => (await world.machine('one').get('/verdicts')).verdicts[0];

test('a prover without slots is offered for blocks, and never stands in for the WindowPoSt prover', LONG, async () => {
	const window = { name: 'window', roles: ['prover'], config: { winning: false } };
	using world = await withLotus('watch', { roles: ['chain', 'storage'] }, window, WINNING_ONLY);
	const [one, prover, blocks] = world.machines;
	await world.until('the deadline lands', () => world.chain.hasLanded(1000, DUE), 60);
	assert.deepEqual(workersOf(world), ['window', 'winning']);
	assert.deepEqual(new Set(blocks.hardware.proven.map(({ proofType }) => proofType)), new Set([WINNING_TYPE]));
	assert.deepEqual([(await verdictOf(world)).state, world.notifications], ['safe', []]);
	assert.match((await one.cli('nodes')).stdout, /^blocks .* winning /m);
	assert.match((await one.cli('plan', '--lose', 'window')).stdout, /no: no prover/);

	prover.kill();
	await world.until('Lotus keeps only the worker for blocks', () => workersOf(world).join() === 'winning', 20);
	assert.notEqual((await verdictOf(world)).state, 'safe');
	assert.match((await one.cli('roster', 'remove', 'window')).stderr, /no prover/);
});

test('a mesh that proves only the blocks of lotus-miner needs no WindowPoSt prover, and no slot in the roster', async () => {
	const main = { roles: ['chain', 'storage'], config: { lotus_worker: { window: false } } };
	using world = await withLotus('watch', main, { ...WINNING_ONLY, slots: 0 });
	await world.until('the deadline lands', () => world.chain.hasLanded(1000, DUE), 60);
	assert.deepEqual([workersOf(world), (await verdictOf(world)).state, world.notifications], [['winning'], 'safe', []]);
});

test('an active miner whose only prover has no slots is not safe, and the alarm says why', async () => {
	using world = await withLotus('active', { roles: ['chain', 'storage', 'submitter'] }, WINNING_ONLY);
	await world.epochs(10);
	assert.notEqual((await verdictOf(world)).state, 'safe');
	assert.match((await world.machine('one').cli('alerts')).stdout, /prove only WinningPoSt/);
});

test('[curio] alone serves blocks, and a node without their key starts and pages', async () => {
	const machine = { ...complete('one'), roles: ['chain', 'storage', 'prover'], hasAdapter: true };
	const miners = [{ id: 1000, mode: 'watch', deadlines: { [DUE]: SECTORS } }];
	using world = await World.create(
		layoutOf([machine], { caller: 'curio', miners, startEpoch: CHALLENGE - 100, epochMs: 5000 }),
	);
	const [one] = world.machines;
	one.editConfig((config) => delete config.winning);
	await one.start();
	await world.untilHealthy();
	assert.ok(await world.time.during(world.callers[0].mine(1000, 1)));

	await one.stop();
	for (const { name } of parameterFiles([WINNING_TYPE], true)) rmSync(join(one.hardware.params, name));
	await one.start();
	const page = await world.until('a page', () => world.notifications.find(({ severity }) => severity === 'critical'));
	assert.match(page.text, /params fetch/);
	assert.partialDeepStrictEqual(await verdictOf(world), { powerBytes: null, epochsLeft: null });
	await world.until('the deadline lands', () => world.chain.hasLanded(1000, DUE), 180);
});

test("a node with [curio] proves Curio's blocks itself, and pages at once if it and the provers cannot", async () => {
	const main = { ...complete('one'), roles: ['chain', 'storage'], hasAdapter: true };
	const machines = [main, { name: 'gpu', roles: ['prover'], config: { winning: false } }];
	const miners = [{ id: 1000, mode: 'watch', deadlines: { [DUE]: SECTORS } }];
	const more = { caller: 'curio', hasWinning: true, miners, startEpoch: CHALLENGE - 100, epochMs: 30_000 };
	using world = await World.start(layoutOf(machines, more));
	await world.untilHealthy();
	assert.ok(await world.time.during(world.callers[0].mine(1000, 1)));
	await world.epochs(6);
	assert.deepEqual([world.notifications, (await verdictOf(world)).state], [[], 'safe']);

	const one = world.machine('one');
	const { name } = parameterFiles([WINNING_TYPE], true).find(({ name }) => name.endsWith('.params'));
	await one.stop();
	rmSync(join(one.hardware.params, name));
	await one.start();
	const page = await world.until('a page', () => world.notifications[0], 6);
	assert.match(page.text, /^\[critical\] No prover makes WinningPoSt.*params fetch/s);
	assert.match(page.fix, /`winning = false`.*delete any \[winning] section/);
	assert.notEqual((await verdictOf(world)).state, 'safe');
	const gpu = world.machine('gpu');
	gpu.editConfig((config) => Object.assign(config, { winning: {} }));
	await gpu.restart();
	await world.untilHealthy();
	assert.ok(await world.time.during(world.callers[0].mine(1000, 1)));
});
