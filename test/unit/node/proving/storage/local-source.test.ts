import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { limits } from '../../../../../src/domain/limits.ts';
import { LocalSource, PATH_PROBLEM_MS } from '../../../../../src/node/proving/storage/local-source.ts';
import { pathAlarms } from '../../../../../src/node/proving/storage/path-alarms.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';

/** Each path holds the sector of its own name. `scan` can delay a worker's scan, fail it, or return its problems. */
async function setUp(paths, listPaths?) {
	const world = {
		closed: [],
		switches: 0,
		paths,
		log: memoryLog(),
		clock: new ManualClock(),
		scan: (_generation) => Promise.resolve([]),
	};
	const open = (own, generation) => ({
		holdings: async () => ({ pages: own, problems: await world.scan(generation) }),
		generate: () => own,
		folderOf: (_miner, sector) => own.indexOf(sector),
		close: async () => world.closed.push(generation),
	});
	const source = new LocalSource({ ...world, open }, paths, listPaths);
	source.onSwitch(() => world.switches++);
	const scanned = async () => {
		await source.holdings(1000);
		await settle();
		return source.holdings(1000);
	};
	await scanned();
	const held = async () => (await scanned()).pages;
	const troubled = async () => (await scanned()).problems.map(({ path }) => path);
	return Object.assign(world, { source, held, troubled });
}

test('the old worker serves until its successor has listed its sectors, and then finishes its reads', async () => {
	const world = await setUp(['/a', '/b']);
	const { source, held, closed } = world;
	const listed = Promise.withResolvers();
	world.scan = (generation) => (generation === 1 ? listed.promise : []);
	source.configure(['/a', '/c']);
	assert.deepEqual(await held(), ['/a', '/b']);
	const reading = source.generate();
	await reading.next();
	listed.resolve([]);
	assert.deepEqual([await held(), world.paths, world.switches], [['/a', '/c'], ['/a', '/c'], 1]);
	assert.deepEqual([await Array.fromAsync(source.generate()), closed], [['/a', '/c'], []]);
	assert.deepEqual([await Array.fromAsync(reading), closed], [['/b'], [0]]);
	await source.close();
	assert.deepEqual(closed, [0, 1]);
});

test('a replaced path stays in service while the new one is still being listed, but not for ever', async () => {
	const world = await setUp(['/old']);
	world.scan = (generation) => (generation === 1 ? [{ path: '/new', kind: 'slow' }] : []);
	world.source.configure(['/new']);
	await settle();
	world.clock.advance(limits.pathListingMs - limits.pathListingPollMs);
	assert.deepEqual(await world.held(), ['/old']);
	world.clock.advance(limits.pathListingPollMs);
	assert.deepEqual(await world.held(), ['/new']);
});

test('paths that a second reload has undone never come into service', async () => {
	const { source, held, closed, ...world } = await setUp(['/a']);
	source.configure(['/typo']);
	source.configure(['/a']);
	assert.deepEqual([await held(), closed, world.log.entries], [['/a'], [1], []]);
});

test('a worker that does not start leaves the old one in service, is reported, and is tried again', async () => {
	const world = await setUp(['/a']);
	world.scan = (generation) => (generation > 0 ? Promise.reject(new Error('no memory')) : []);
	world.source.configure(['/a', '/b']);
	assert.deepEqual([await world.held(), await world.troubled()], [['/a'], ['/b']]);
	world.scan = () => [];
	assert.deepEqual([await world.held(), await world.troubled()], [['/a', '/b'], []]);
});

test('the alarm of a hung path outlasts the switch, and that of a removed path ends', async () => {
	const world = await setUp(['/hung', '/dead']);
	world.scan = (generation) => (generation === 0 ? world.paths.map((path) => ({ path, kind: 'unavailable' })) : []);
	assert.deepEqual(await world.troubled(), ['/hung', '/dead']);
	world.source.configure(['/hung']);
	assert.deepEqual(await world.troubled(), ['/hung']);
	world.clock.advance(PATH_PROBLEM_MS);
	assert.deepEqual(await world.troubled(), []);
});

test('the alarm of a lost path advises only the steps of its removal that are left', async () => {
	let listed = ['/old'];
	const listPaths = async () => listed;
	const world = await setUp([], listPaths);
	const scanned = Promise.withResolvers();
	world.scan = (generation) => (generation > 1 ? scanned.promise : [{ path: '/old', kind: 'unavailable', reason: '' }]);
	const advice = async () => {
		await world.held();
		const holdings = { ...(await world.source.holdings(1000)), pages: new Map() };
		return pathAlarms('s1', new Map([[1000, holdings]])).unavailable.get('/old').advice;
	};
	assert.match(await advice(), /for good, remove the path .* and run `poster-node reload`/);
	listed = [];
	assert.match(await advice(), /for good, run `poster-node reload`/);
	world.source.configure([], listPaths);
	assert.match(await advice(), /^\/old is already removed/);
});

test('a path does not inherit the read queue of a removed one', async () => {
	const { source, held } = await setUp(['/hung', '/b']);
	const before = source.queueOf(1000, '/b');
	source.configure(['/b']);
	await held();
	assert.deepEqual([source.folderOf(1000, '/b'), source.queueOf(1000, '/b')], [0, before]);
});

test('a listed path is added by itself, survives a reload, and is removed only by one', async () => {
	let listed = ['/b'];
	const { source, held } = await setUp(['/a'], async () => listed);
	assert.deepEqual(await held(), ['/a', '/b']);
	source.configure(['/a'], () => Promise.reject(new Error('the miner is down')));
	assert.deepEqual(await held(), ['/a', '/b']);
	source.configure(['/a'], async () => listed);
	await held();
	listed = [];
	assert.deepEqual(await held(), ['/a', '/b']);
	source.configure(['/a'], async () => listed);
	assert.deepEqual(await held(), ['/a']);
});

test('a listing that fails or hangs leaves the known paths in service', async (t) => {
	const hanging = t.mock.fn(() => Promise.withResolvers().promise);
	const failing = await setUp(['/a'], () => Promise.reject(new Error('unreadable')));
	for (const { held } of [failing, await setUp(['/a'], hanging)]) assert.deepEqual(await held(), ['/a']);
	const warnings = failing.log.entries.filter(({ level }) => level === 'warn');
	assert.deepEqual([warnings.length, hanging.mock.callCount()], [1, 1]);
});
