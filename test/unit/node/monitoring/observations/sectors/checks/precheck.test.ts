import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rendezvousOrder } from '../../../../../../../src/core/reader.ts';
import { Bitfield } from '../../../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../../../src/domain/errors.ts';
import { Precheck } from '../../../../../../../src/node/monitoring/observations/sectors/checks/precheck.ts';
import { PrecheckCursors } from '../../../../../../../src/node/monitoring/observations/sectors/checks/precheck-cursors.ts';
import { MINER as MINER_QUERY } from '../../../../../../../src/node/monitoring/observations/sectors/wire.ts';
import { EPOCH_MS, localMiners, MINER, partition } from '../../../../../../support/local-miners.ts';

const PERIOD = 2880;
const range = (start: number, end: number) => [...Bitfield.ofBounds([start, end])];

const { signal } = new AbortController();

/** The cursors of each chain node, which all of them can read. A second call for a name is a restart. */
function sharedCursors() {
	const shared = new Map();
	return (name: string) =>
		new PrecheckCursors({
			list: () => [...shared.values()],
			publish: ({ schema }, subject, value) => void shared.set(name + subject, { subject, value: schema.parse(value) }),
		});
}

/** Each deadline has 600 sectors, so a miner needs 20 a minute. Time passes only in the pre-check's pauses. */
function setup(ids = [MINER], startEpochs?: number) {
	const layout = range(0, 48).map((i) => [0, 300].map((at) => partition(range(600 * i + at, 600 * i + at + 300))));
	const cursorsOf = sharedCursors();
	const holders = [];
	const miners = localMiners({ ...layout }, [], cursorsOf('reader'));
	const checked = new Map(ids.map((miner) => [miner, new Set<number>()]));
	const readEpochs: number[] = [];
	const faults = { isChainDown: false };
	const sleep = async (ms: number) => {
		miners.inputs.height += Math.ceil(ms / EPOCH_MS) - 1;
		await miners.pass(1);
	};
	/** Runs a new process until the given epoch, and returns the alarms. */
	const run = async (name: string, sectorsPerMinute: number, end: number) => {
		await sleep(0);
		const members = {
			self: name,
			miners: () => ids,
			chain: () => [],
			storage: () => holders,
			epochMs: () => EPOCH_MS / 5,
		};
		const precheck = new Precheck(
			{ queries: { handle() {} }, members, clock: { sleep }, cursors: cursorsOf(name), signal },
			{
				health: {
					state: (miner) => ({ ...miners.report().state, miner }),
					check: async (miner, sectors) => {
						if (faults.isChainDown) throw new PosterError('chain-timeout', 'test');
						readEpochs.push(miners.inputs.height);
						for (const sector of sectors) checked.get(miner).add(sector);
					},
				},
				sectorsPerMinute: () => sectorsPerMinute,
				recheckEpoch: () => -1,
				startEpochs: () => startEpochs,
				isFollowing: () => miners.inputs.height < end,
			},
		);
		for (await precheck.run(); miners.inputs.height < end; await precheck.run())
			await sleep((startEpochs ? 1 : 60) * EPOCH_MS);
		return miners.report().alarms;
	};
	return { miners, holders, checked, faults, readEpochs, run };
}

/** In sectors per minute. The test stretches each batch from 6 s to an epoch, so the effective rate is a fifth. */
const SLOW = 60;
const FAST = 600;

test('a pre-check that cannot keep up continues where it stopped, across restarts and chain nodes', async () => {
	const { miners, checked, run } = setup();
	assert.deepEqual(await run('chain-1', SLOW, PERIOD), [], 'one unfinished pass raises no alarm');
	const { precheck, live } = miners.report().summary;
	assert.ok(checked.get(MINER).size < 0.7 * live);
	assert.ok(Math.abs(precheck.checked - checked.get(MINER).size) <= 18, 'only the last batches are not shared yet');
	const [alarm] = await run('chain-2', SLOW, 2 * PERIOD + 60);
	assert.equal(checked.get(MINER).size >= live - 600, true, `${checked.get(MINER).size} of ${live}`);
	assert.partialDeepStrictEqual(alarm, { code: 'precheck-behind', subject: 'f01000' });
	assert.match(alarm.facts.advice, /need more than 20\./);
	await miners.ask(MINER_QUERY, { miner: MINER + 1, fresh: true });
	assert.match((await miners.pass(1))[0].facts.advice, /need more than 40\./, 'a second miner shares the rate');
	assert.deepEqual(await run('chain-2', FAST, 2 * PERIOD + 900), []);
	assert.equal(miners.report().summary.precheck.checked, live);
});

test('pre-checks avoid the reads of Curio, and reach every sector even if no proof lands', async () => {
	const { miners, checked, readEpochs, run } = setup([MINER], 20);
	assert.deepEqual(await run('chain', FAST, PERIOD), []);
	assert.equal(checked.get(MINER).size, miners.report().summary.live);
	assert.deepEqual(
		readEpochs.filter((epoch) => epoch % 60 < 20),
		[],
		'Curio reads when a deadline opens',
	);
});

test('miners with the same deadlines get equal shares of a rate that is too low for both', async () => {
	const { checked, run } = setup([MINER, 1001]);
	await run('chain', SLOW, 200);
	const [first, second] = [...checked.values()].map(({ size }) => size);
	assert.ok(first > 500 && Math.abs(first - second) <= 6, `${first} and ${second}`);
});

test('a failed batch does not count, and its sectors are checked later', async () => {
	const { miners, checked, faults, run } = setup();
	faults.isChainDown = true;
	await run('chain', FAST, 10);
	assert.equal(miners.report().summary.precheck, undefined);
	faults.isChainDown = false;
	await run('chain', FAST, 80);
	assert.deepEqual([...checked.get(MINER)].slice(0, 600), range(1200, 1800));
});

test('the pre-check waits for a storage node, because a pass without one reads nothing', async () => {
	const { holders, checked, run } = setup();
	const listed = Bitfield.of([1]);
	holders.push({ reachable: true, listed: null }, { reachable: false, listed });
	await run('chain', FAST, 10);
	assert.equal(checked.get(MINER).size, 0);
	holders[0].listed = listed;
	await run('chain', FAST, 80);
	assert.ok(checked.get(MINER).size > 0);
});

test('pre-checks take the nearest deadline first, keep to the rate, and run on one chain node', async () => {
	const miners = localMiners({
		0: [partition([99])],
		30: [partition([20])],
		4: [partition(range(10, 20))],
		2: [partition(range(0, 10))],
	});
	await miners.pass(1);
	const read = [];
	const cursorsOf = sharedCursors();
	const answers = new Map();
	let sleptMs = 0;
	const clock = { sleep: async (ms) => (sleptMs += ms) };
	const health = { state: () => miners.report().state, check: async (_miner, sectors) => read.push(...sectors) };
	const on = (self: string, other: string, rate: number) => {
		const members = { self, miners: () => [MINER], chain: () => [other], storage: () => [], epochMs: () => EPOCH_MS };
		const queries = {
			handle: (_query, answer) => answers.set(self, answer),
			ask: async (peer, _query, miner) => answers.get(peer)(miner),
		};
		const options = { health, sectorsPerMinute: () => rate, isFollowing: () => true, recheckEpoch: () => -1 };
		return new Precheck(
			{ queries, members, clock, cursors: cursorsOf(self), signal },
			{ ...options, startEpochs: () => undefined },
		);
	};
	const [first, second] = rendezvousOrder(`precheck/${MINER}`, ['a', 'b']);
	await on(first, second, 0).run();
	const leader = on(first, second, 60);
	await on(second, first, 60).run();
	assert.equal(read.length, 0);
	await leader.run();
	await leader.run();
	assert.deepEqual([read, sleptMs], [range(0, 21), 21_000]);
});
