/** A fault that the operator already knows of can last for days, and must not keep paging. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FAULTS } from '../../../../sim/whole/faults/index.ts';
import { type Layout, range } from '../../../../sim/whole/layout.ts';
import { commit, deleteFiles, loseForGood, markFaulty, store } from '../../../../sim/whole/sectors.ts';
import { diskOf, fired, headlines, pages, provider } from '../../../../sim/whole/steps/old-trouble.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const DAY = 2880;

/** Puts all roles but those of the named machines on chain-1, which saves CPU time. */
async function start(layout: Layout, ...apart: string[]): Promise<World> {
	const rest = layout.machines.filter(({ name }) => !apart.includes(name));
	const roles = [...new Set(rest.flatMap((one) => one.roles))];
	const disks = Object.assign({}, ...rest.map((one) => one.disks));
	const merged = { ...Object.assign({}, ...rest), name: 'chain-1', roles, disks };
	using stack = new DisposableStack();
	const machines = [merged, ...layout.machines.filter((one) => !rest.includes(one))];
	const world = stack.use(await World.start({ ...layout, machines }));
	await world.untilHealthy();
	stack.move();
	return world;
}

/** Types the command that the last page prints. The ack lasts one proving period. */
async function acknowledge(world: World): Promise<void> {
	const [, target] = /`poster-node alerts ack ([\w-]+)`/.exec(pages(world).at(-1).text);
	await world.machine('chain-1').post('/alerts/ack', { target, forMs: DAY * world.layout.epochMs });
}

const states = async (world: World) => (await world.verdicts()).map(({ state }) => state);

/** Only storage-2 has these sectors. */
function withServer(layout: Layout, sectors: number[]): Promise<World> {
	const all = Object.values(layout.miners[0].deadlines).flat();
	layout.machines[1].disks = { '/mnt/d0': { 1000: all.filter((one) => !sectors.includes(one)) } };
	layout.machines[2].disks = { '/mnt/d2': { 1000: sectors } };
	return start(layout, 'storage-2');
}

/** storage-2 dies with these sectors, and the operator acknowledges that. */
async function withDeadServer(layout: Layout, sectors: number[]): Promise<World> {
	const world = await withServer(layout, sectors);
	world.machine('storage-2').kill();
	for (const disk of world.machine('storage-2').disks) disk.outage = 'stale';
	await world.epochs(18);
	await acknowledge(world);
	return world;
}

for (const [share, sectors, { caller, partitionSectors }] of sweep(1, [
	['half of each partition', [2, 3, 6, 7], {}],
	['whole partitions', range(8), {}],
	['whole partitions of a lotus-miner', range(8), { caller: 'lotus' }],
	['one of two partitions in each deadline', [0, 1, 4, 5], { partitionSectors: 2 }],
] as const)) {
	test(`a dead server with ${share} pages once while its deadlines pass`, SWEPT, async () => {
		const layout = provider({ due: [1, 2, 30], per: 4, caller });
		Object.assign(layout.miners[0], { partitionSectors });
		using world = await withDeadServer(layout, [...sectors]);
		await world.runTo(world.chain.deadline(1000, 2).close + 12);
		assert.deepEqual(world.chain.faults(1000), sectors);
		assert.equal(world.notifications.length, 1, headlines(world.notifications).join('\n'));
		assert.deepEqual(await states(world), ['safe']);
	});
}

for (const [when, epochs, code] of sweep(1, [
	['before', 0, 'sectors-faulty'],
	['after', 18, 'member-down'],
] as const)) {
	test(`a server that is muted ${when} its page and then costs a partition pages once`, SWEPT, async () => {
		using world = await withServer(provider({ due: [1, 30], per: 4 }), range(4));
		world.machine('storage-2').kill();
		await world.epochs(epochs);
		await world.machine('chain-1').post('/alerts/mute', { node: 'storage-2', forMs: DAY * world.layout.epochMs });
		await world.runTo(world.chain.deadline(1000, 1).close + 12);
		assert.deepEqual(
			world.notifications.map((one) => [one.severity, one.code]),
			[['critical', code]],
		);
	});
}

test('a held proof that then does not land pages before the close', LONG, async () => {
	using world = await withDeadServer(provider({ due: [1, 30], per: 4 }), [2, 3, 6, 7]);
	const { close } = world.chain.deadline(1000, 1);
	await world.runTo(close - 13);
	await FAULTS['base-fee-spike'].inject(world, 'chain');
	await world.runTo(close - 5);
	assert.ok(pages(world, close - 13).length > 0);
	const { incidents } = await world.machine('chain-1').get('/alerts');
	assert.partialDeepStrictEqual(incidents, [{ code: 'deadline-at-risk', severity: 'critical' }]);
});

test(
	'a submitter without its full node stops reporting a held proof once lotus-miner has landed one',
	LONG,
	async () => {
		const disks = { '/a': { 1000: [0, 1] } };
		using world = await World.start({
			machines: [
				{ name: 'blind', roles: ['chain', 'submitter'], receivers: ['ops'] },
				{ name: 'main', roles: ['chain', 'submitter', 'storage', 'prover'], disks, hasAdapter: true },
			],
			miners: [{ id: 1000, mode: 'standby', deadlines: { 1: [0, 1] } }],
			caller: 'lotus',
			startEpoch: DAY + 15,
			epochMs: 6_000,
		});
		await world.untilHealthy();
		deleteFiles(world, 1000, [1]);
		await FAULTS['full-node-firewall'].inject(world, 'blind');
		await world.until('the proof lands', () => world.chain.hasLanded(1000, 1));
		assert.ok(world.logs.some(({ source, facts }) => source === 'blind' && facts.alarm === 'proof-held'));
		await world.epochs(10);
		const { incidents } = await world.machine('blind').get('/alerts');
		assert.doesNotMatch(JSON.stringify(incidents), /proof-held/);
	},
);

test('three sectors that are lost for good send one warning a day after their acks have run out', LONG, async () => {
	const layout = provider({ miners: 3, due: [47], per: 8 });
	for (const miner of layout.miners) miner.periodOffset = 0;
	using world = await start(layout);
	for (const { id } of layout.miners) {
		await loseForGood(world, id, [3]);
		await world.epochs(4);
		await acknowledge(world);
	}
	await world.epochs(4);
	const from = world.chain.height;
	await world.warpTo(world.chain.deadline(1000, 47).challenge);
	await world.epochs(36);
	for (const round of range(6)) {
		await world.warpTo(from + DAY + 481 * round);
		if (round === 2) await world.machine('chain-1').restart();
		await world.epochs(20);
	}
	assert.deepEqual(await states(world), ['safe', 'safe', 'safe']);
	assert.deepEqual(
		fired(world, from).map(({ text }) => text.split('\n')[0]),
		['[warning] Sectors are still faulty: f01000, f01001 and f01002'],
	);
	markFaulty(world, 1001, [4]);
	const page = await world.until('a page about the growth', () => pages(world, from)[0], 15);
	assert.match(page.text, /^\[critical\] Sectors are faulty: f01001\n/);
});

test('files that are ten minutes late page nobody, and missing ones page with 20 minutes left', LONG, async () => {
	using world = await start(provider({ due: [6, 30], per: 8 }));
	for (const number of range(6, 100)) {
		commit(world, 1000, number, 6);
		await world.epochs(20);
		store(world, 1000, number, diskOf(world, number));
		await world.epochs(20);
	}
	assert.deepEqual(headlines(world.notifications), []);
	commit(world, 1000, 106, 6);
	await world.runTo(world.chain.deadline(1000, 6).challenge - 39);
	assert.partialDeepStrictEqual(pages(world), [{ code: 'sectors-at-risk' }]);
});

test(
	'of two faults that begin together, the more urgent one gives the title, the advice and the time',
	LONG,
	async () => {
		for (const [soon, late] of [
			[0, 5],
			[1, 4],
		]) {
			using world = await start(provider({ due: [4, 30], per: 4 }));
			deleteFiles(world, 1000, [soon, late]);
			const { text, fix, epochsLeft } = await world.until('a page', () => pages(world)[0], 30);
			const [verdict] = await world.verdicts();
			for (const title of [text.split('\n')[0], verdict.reason]) assert.ok(title.includes(`/mnt/d${soon}`), title);
			for (const advice of [fix, verdict.advice]) assert.match(advice, /--deadline 4`/);
			assert.ok(Math.max(epochsLeft, verdict.epochsLeft) < 300);
		}
	},
);

test('one newly faulty sector pages, even just after two acknowledged ones were declared recovered', async () => {
	using world = await start(provider({ due: [4, 30], per: 4 }));
	markFaulty(world, 1000, [1, 2]);
	await world.until('a page', () => pages(world)[0], 20);
	await acknowledge(world);
	const incidents = async () => (await world.machine('chain-1').get('/alerts')).incidents;
	await world.until('the declaration', async () => (await incidents()).some(({ recovering }) => recovering), 30);
	await world.epochs(1);
	markFaulty(world, 1000, [5]);
	const page = await world.until('a page about the new loss', () => pages(world)[1], 30);
	assert.equal(page.code, 'sectors-faulty');
});
