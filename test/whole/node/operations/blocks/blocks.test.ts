/** What becomes of WinningPoSt requests, the count of blocks on chain, and a mining loop that stops. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { beaconEntry, digestOf, draw, drawTag } from '../../../../../src/devnet/chain/randomness.ts';
import { withoutSender } from '../../../../../src/domain/roster.ts';
import { blockTrendOf } from '../../../../../src/node/operations/dashboard/block-trend.ts';
import { commROf, WINNING_TYPE } from '../../../../sim/whole/fakes/disk.ts';
import { type Layout, type MachineLayout, range } from '../../../../sim/whole/layout.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

const MINER = 'f01000';
/** The CBOR of the miner's address. */
const ENTROPY = Buffer.from('4300e807', 'hex');
/** A miner with a large share of the power is notified within this many epochs of its last block. */
const NOTICE_EPOCHS = 85;
const CHAIN: MachineLayout = { name: 'chain', roles: ['chain'], receivers: ['ops'] };

/** `sizes` are the miners' numbers of sectors. They have all the power, and no deadline is near. */
async function start(sizes: number[], changes: Partial<Layout> & { listed?: number } = {}): Promise<World> {
	const { machines = [], listed = Infinity } = changes;
	const miners = sizes.map((size, i) => ({
		id: 1000 + i,
		mode: 'watch' as const,
		deadlines: { 40: range(size) },
		isUnlisted: i >= listed,
	}));
	const disks = { '/disk': Object.fromEntries(miners.map(({ id, deadlines }) => [id, deadlines[40]])) };
	const node: MachineLayout = { name: 'node', roles: ['storage', 'prover'], disks, hasAdapter: true };
	const defaults = { startEpoch: 2880, epochMs: 2_000, caller: 'curio', miners } as const;
	const world = await World.create({ ...defaults, ...changes, machines: [CHAIN, node, ...machines] });
	world.chain.parts.node.chain.networkPowerFactor = 1n;
	for (const machine of world.machines) await machine.start();
	await world.untilHealthy();
	return world;
}

/** The miners take turns at the next blocks, which another worker proves. */
async function mine(world: World, epochs: number, ...miners: string[]): Promise<void> {
	const first = world.chain.height + 1;
	for (const i of range(epochs)) await world.chain.call('Devnet.SetWinner', miners[i % miners.length], first + i);
	await world.runTo(first + epochs - 1);
}

/** Requests the proof for the next epoch, by default at the time at which Lotus does. */
async function ask(world: World, { lands = false, afterMs = 10_000, sectors = [0], isTest = false } = {}) {
	const { chain } = world;
	await world.runTo(chain.height + 1);
	const height = chain.height + 1;
	const drawn = draw(drawTag.winningPost, digestOf(beaconEntry(chain.seed, height).data), isTest ? 0 : height, ENTROPY);
	const seed = Buffer.from(drawn, 'hex');
	seed[31] &= 0x3f;
	if (lands) await chain.call('Devnet.SetWinner', MINER, height);
	await world.time.run(afterMs);
	for (const sector of sectors) {
		const request = { miner: 1000, proofType: WINNING_TYPE, randomness: seed.toString('hex'), sector };
		const asked = world.machine('node').post('/winning-post', { ...request, commR: commROf(1000, sector) });
		await (sector === 0 ? asked : assert.rejects(asked, { code: 'winning-no-holder' }));
		await world.time.run(1);
	}
	return height;
}

const sent = (world: World) => world.notifications.map(({ status, code }) => `${status} ${code}`);
const report = (world: World, query = '') => world.machine('node').get(`/blocks?${query}`);
const printed = async (world: World, ...words) => (await world.machine('node').cli('blocks', ...words)).stdout;
const incidents = async (world: World, code: string) =>
	(await world.machine('chain').get('/alerts')).incidents.filter((one) => one.code === code);
const WINNING = { hasWinning: true, epochMs: 30_000 };

test('two chain nodes count each block once, and notify a stopped mining loop once', LONG, async () => {
	using world = await start([1], { caller: 'lotus', machines: [{ ...CHAIN, name: 'chain-2' }] });
	await mine(world, NOTICE_EPOCHS, MINER);
	const last = world.chain.height;
	await world.epochs(8);
	assert.deepEqual(sent(world), []);
	assert.match(await printed(world), /f01000 +0 +0 +0 +85 +[\d.]+(?!.*so few blocks)/s);
	assert.equal(
		blockTrendOf(await report(world)).bars.reduce((sum, bar) => sum + bar.included, 0),
		85,
	);
	await world.epochs(NOTICE_EPOCHS);
	assert.deepEqual(sent(world), ['firing blocks-missing']);
	assert.match(world.notifications[0].text, new RegExp(`completed mineOne.*since epoch ${last}`, 's'));
	assert.ok((await world.verdicts()).every(({ state }) => state === 'safe'));
	assert.match(await printed(world), /85 +[\d.]+\n.*so few blocks of f01000/s);
	await mine(world, 30, MINER);
	assert.deepEqual(sent(world), ['firing blocks-missing', 'resolved blocks-missing']);
});

test('restarts neither hide a stop nor repeat its notification', LONG, async () => {
	using world = await start([1]);
	for (const _ of range(5)) {
		await world.epochs(30);
		await world.machine('chain').restart();
	}
	assert.deepEqual(sent(world), ['firing blocks-missing']);
});

test(
	'a Curio that stops mining for miners of different sizes causes one notification and one resolve',
	LONG,
	async () => {
		// A smaller miner wins less often, so their alarms are due after about 60, 100, 135 and 195 epochs.
		using world = await start([120, 4, 3, 2]);
		await world.until(
			'three miners are missed',
			async () => (await incidents(world, 'blocks-missing')).length === 3,
			170,
		);
		await world.epochs(15);
		await mine(world, NOTICE_EPOCHS, MINER, 'f01001', 'f01002');
		assert.deepEqual(sent(world), ['firing blocks-missing', 'resolved blocks-missing']);
		assert.match(world.notifications[0].fix, /EnableWinningPost/);
	},
);

test('a miner that stops later has its own notification', LONG, async () => {
	using world = await start([1, 1], { caller: 'lotus' });
	await mine(world, NOTICE_EPOCHS, MINER);
	await world.epochs(NOTICE_EPOCHS);
	assert.deepEqual(sent(world), ['firing blocks-missing', 'firing blocks-missing']);
});

test('missing blocks are reported even while another incident is open', async () => {
	using world = await start([1], { caller: 'lotus' });
	world.machine('node').kill();
	await world.epochs(NOTICE_EPOCHS);
	assert.equal((await incidents(world, 'blocks-missing')).length, 1);
});

test(
	'no block is expected in null rounds, in an outage of the full node, before an import or in fee debt',
	LONG,
	async () => {
		using world = await start([1, 1], { listed: 1 });
		await world.skipTo(world.chain.height + 500);
		world.chain.fullNodes[0].kill();
		await world.epochs(NOTICE_EPOCHS);
		world.chain.fullNodes[0].start();
		await world.epochs(15);
		await mine(world, 1, MINER);
		await world.editRoster((roster) => ({ ...roster, miners: [...roster.miners, withoutSender(1001)] }));
		await world.chain.call('Devnet.SetFeeDebt', MINER, `${10n ** 30n}`);
		await mine(world, NOTICE_EPOCHS, 'f01001');
		const [indebted, imported] = (await report(world)).miners;
		assert.ok(indebted.expected < 60, `${indebted.expected}`);
		assert.ok(imported.expected > 60 && imported.expected < imported.onChain, JSON.stringify(imported));
		assert.ok(!world.logs.some(({ facts }) => facts.alarm === 'blocks-missing'));
		assert.match(await printed(world), /Warning: f01000 is not eligible for blocks\. It has fee debt\./);
		assert.match(await world.machine('node').get('/metrics'), /poster_miner_eligible\{miner="f01000"\} 0/);
	},
);

test('forty miners cost three calls per epoch and a win two more, and empty rows are left out', LONG, async (t) => {
	using world = await start([500, ...range(39).map(() => 1)], { hasWinning: true, epochMs: 6_000, proveMs: 1_000 });
	await world.runTo(world.chain.height + 10);
	const answer = t.mock.method(world.chain.fullNodes[0].server, 'answer');
	const end = world.chain.height + 20;
	await ask(world, { lands: true, afterMs: 2_000 });
	await world.runTo(end);
	const calls = await Promise.all(answer.mock.calls.map(({ arguments: [, text] }) => text()));
	const methods = ['MinerGetBaseInfo', 'ChainGetTipSetByHeight', `FromBeacon","params":[${drawTag.winningPost},`];
	assert.deepEqual(
		methods.map((method) => calls.filter((text) => text.includes(method)).length),
		[40, 21, 1],
	);
	const text = await printed(world);
	assert.deepEqual(text.match(/^f0\d+/gm), [MINER]);
	assert.match(text, /Not shown: 39 miners/);
	assert.equal((await report(world)).miners.length, 40);
});

test('a WinningPoSt uses the faster source of its sector, and lets the read of lotus-miner finish', async (t) => {
	using world = await start([1], { ...WINNING, caller: 'lotus' });
	const [lotus] = world.callers;
	const send = t.mock.method(world.web, 'send');
	const { vanilla } = lotus.server;
	const win = async (lotusMs: number) => {
		lotus.server.vanilla = (body) => lotus.clock.sleep(lotusMs).then(() => vanilla(body));
		await world.runTo(world.chain.height + 1);
		assert.ok(await world.time.during(lotus.mine(1000, 0)));
		return (await report(world)).rows.at(-1);
	};
	const ours = await win(10_000);
	world.machine('node').disks[0].readMs = 60_000;
	const theirs = await win(50);
	assert.deepEqual([ours.storage, theirs.storage], ['node', null]);
	assert.ok(Math.max(ours.readMs, theirs.readMs) < 500);
	const reads = send.mock.calls.filter(({ arguments: [, url] }) => url.pathname.endsWith('/vanilla/single'));
	const ends = await Promise.allSettled(reads.map(({ result }) => Promise.resolve(result)));
	assert.deepEqual(
		ends.map(({ status }) => status),
		['fulfilled', 'fulfilled'],
	);
});

test('every member tells blocks that landed from lost ones and from tests, and names the cause', async () => {
	using world = await start([1], { ...WINNING, machines: [{ name: 'other', roles: ['bootstrap'] }] });
	const [, node, other] = world.machines;
	const cases = [
		[{ isTest: true, sectors: [9] }, 'test', null],
		[{ lands: true }, 'included', null],
		[{}, 'lost', 'after-answer'],
		[{ lands: true, sectors: [9] }, 'included', null],
		[{ afterMs: 29_000 }, 'lost', 'caller'],
		[{ lands: true }, 'included', null],
		[{}, 'lost', 'slow'],
		[{ sectors: [9] }, 'lost', 'error'],
	];
	const heights = [];
	for (const [request, , cause] of cases) {
		node.disks[0].readMs = cause === 'slow' ? 1_900 : 10;
		heights.push(await ask(world, request));
	}
	await world.epochs(2);
	assert.equal((await report(world)).rows.at(-1).outcome, 'unknown');
	await world.epochs(5);
	const all = await other.get('/blocks');
	const { rows } = all;
	assert.deepEqual(
		rows.map(({ outcome, cause, epoch }) => [outcome, cause, epoch]),
		cases.map(([, outcome, cause], i) => [outcome, cause, outcome === 'test' ? null : heights[i]]),
	);
	const [slow, failed, ...others] = await incidents(world, 'block-lost');
	assert.deepEqual(
		[slow.subject, failed.subject, others],
		[`${MINER} epoch ${heights[6]}`, `${MINER} epoch ${heights[7]}`, []],
	);
	assert.equal(
		slow.detail,
		'The mesh was too slow: it answered after 21s. Reading sector 0 in /disk on node took 19s.',
	);
	assert.match(failed.detail, /^The mesh failed with winning-no-holder: /);
	assert.match(await other.get('/metrics'), /poster_miner_blocks\{miner="f01000",outcome="lost"\} 4/);
	const text = await printed(world);
	assert.match(text, /included +1\d\dms +2\.0s +2\.1s +17s +node +node:\/disk/);
	assert.match(text, /The block producer asked late\. The mesh answered in 2\.1s, 1\.1s after the block was due\./);
	assert.match(text, /f01000 +3 +4 +0 +3 /);
	assert.match(await printed(world, '--csv'), /,lost,slow,,control,node,0,node,"\/disk",node,19\d+,2\d+,21\d+,-1\d+$/m);
	const total = (field) => Math.round(blockTrendOf(all).bars.reduce((sum, bar) => sum + bar[field], 0));
	assert.deepEqual(['included', 'lost', 'expected'].map(total), [3, 4, Math.round(all.miners[0].expected)]);

	const part = await report(
		world,
		`miner=${MINER}&sinceWallMs=${rows[1].wallMs}&untilWallMs=${rows[3].wallMs}&limit=2`,
	);
	const [{ included, onChain, expected }] = part.miners;
	assert.deepEqual([part.rows, part.requests, included, onChain, Math.round(expected)], [rows.slice(2, 4), 3, 2, 1, 2]);
	await assert.rejects(report(world, 'miner=f09'), { code: 'miner-unknown' });
	await world.until('the alarms end', async () => (await incidents(world, 'block-lost')).length === 0, 65);
	for (const machine of world.machines) await machine.stop();
	await other.start();
	assert.deepEqual((await other.get('/blocks')).rows, rows, 'a restart keeps the rows');
});

test(
	'a repeated request is one block, a null round is a loss, and a second orphan in a row is a warning',
	LONG,
	async () => {
		using world = await start([1], WINNING);
		await ask(world, { sectors: [9, 0], lands: true });
		await world.chain.call('Devnet.NullRounds', 1);
		await world.epochs(8);
		const { requests, miners } = await report(world);
		assert.deepEqual([requests, miners[0].lost, await incidents(world, 'block-lost')], [2, 1, []]);
		await ask(world);
		await world.epochs(8);
		assert.deepEqual(
			(await incidents(world, 'block-lost')).map(({ severity }) => severity),
			['warning'],
		);
	},
);

test(
	'a block that is mined while the full node is down is found later, from the time of its request',
	LONG,
	async () => {
		using world = await start([1], WINNING);
		world.chain.fullNodes[0].kill();
		await world.epochs(10);
		const height = await ask(world, { lands: true });
		await world.epochs(10);
		assert.equal((await report(world)).rows[0].outcome, 'unknown');
		world.chain.fullNodes[0].start();
		await world.epochs(3);
		const [{ outcome, epoch }] = (await report(world)).rows;
		assert.deepEqual([outcome, epoch], ['included', height]);
	},
);

test('with a wrong clock, a lost block still has the right epoch, and its proof is not called late', async () => {
	using world = await start([1], WINNING);
	for (const machine of world.machines) machine.setClock(3_600_000);
	const height = await ask(world);
	await world.epochs(8);
	const [{ epoch, marginMs, cause }] = (await report(world)).rows;
	assert.deepEqual([epoch, marginMs, cause], [height, null, 'after-answer']);
});
