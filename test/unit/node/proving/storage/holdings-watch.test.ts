import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { actorId } from '../../../../../src/domain/ids.ts';
import { HOLDINGS_SCAN_MS, HoldingsWatch } from '../../../../../src/node/proving/storage/holdings-watch.ts';
import type { Holdings } from '../../../../../src/ports/vanilla.ts';
import { recordedAlarms } from '../../../../support/alarms.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { until } from '../../../../support/until.ts';

function held(sectors: number[], problems: Holdings['problems'] = []) {
	const pages = [...Map.groupBy(sectors, (sector) => sector >> 16)];
	return { pages: new Map(pages.map(([page, numbers]) => [page, Bitfield.of(numbers)])), problems };
}

function watching(t: TestContext, holdings: () => Promise<Holdings>, miners = [1001]) {
	const clock = new ManualClock();
	const log = memoryLog();
	const events: { miner: number }[] = [];
	const provided: unknown[] = [];
	const { alarms, changes } = recordedAlarms();
	const directory = { provide: (_miner: number, hasSectors: boolean) => provided.push(hasSectors) };
	const watch = new HoldingsWatch(
		{ source: { holdings }, directory, alarms, clock, log },
		{ miners: () => miners.map(actorId), name: () => 'store-1', enqueue: (event) => events.push(event) },
	);
	watch.start(assert.ifError);
	t.after(() => watch.stop());
	const idle = () => until('the scan has ended', () => clock.timers === 1);
	const rescans = async (count: number) => {
		await idle();
		for (let i = 0; i < count; i++) {
			clock.advance(HOLDINGS_SCAN_MS);
			await idle();
		}
	};
	return { watch, log, events, provided, alarms, changes, rescans };
}

test('the first scan reports all sectors, and later scans report only changes', async (t) => {
	const scans = [held([1, 1023, 1024, 70_000]), held([1, 1023, 1024, 70_000]), held([2, 1023])];
	const { events, provided, log, rescans } = watching(t, async () => scans.shift() ?? assert.fail());
	await rescans(2);
	assert.deepEqual(events, [
		{ type: 'holdings', miner: 1001, sectors: Bitfield.of([1, 1023, 1024, 70_000]) },
		{ type: 'holdings-changed', miner: 1001, added: Bitfield.of([2]), removed: Bitfield.of([1, 1024, 70_000]) },
	]);
	assert.deepEqual(provided, [true, true]);
	assert.deepEqual(
		log.entries.filter(({ level }) => level === 'warn').map(({ facts }) => facts),
		[{ miner: 1001, gone: 3, first: [1, 1024, 70_000] }],
	);
});

test('a new miner is scanned at once, even if it was added during a scan', async (t) => {
	const miners = [1001];
	const { watch, events } = watching(t, async () => held([1]), miners);
	for (const miner of [1002, 1003]) {
		miners.push(miner);
		watch.rescan();
		await until('the miner is reported', () => events.at(-1)?.miner === miner);
	}
	assert.equal(events.length, 3);
});

test('a storage problem raises an alarm until a scan shows its end, and the holdings stay', async (t) => {
	const troubled = (kind: string) => held([1], [{ path: '/nfs', kind, reason: 'test' }]);
	const scans = [troubled('slow'), troubled('unavailable'), undefined, held([1])];
	const dead = new PosterError('vanilla-unavailable', 'test');
	const { changes, events, rescans } = watching(t, async () => scans.shift() ?? Promise.reject(dead));
	await rescans(3);
	assert.deepEqual(changes, [
		'+storage-slow /nfs',
		'+storage-unavailable /nfs',
		'+storage-unavailable worker',
		'-storage-unavailable /nfs',
		'-storage-unavailable worker',
		// A resolve of this warning would mislead while the path is unavailable.
		'-storage-slow /nfs',
	]);
	assert.equal(events.length, 1);
});

test('a hung scan does not block shutdown', async (t) => {
	const { watch, events } = watching(t, () => new Promise(() => undefined), [1001, 1002]);
	await watch.stop();
	assert.deepEqual(events, []);
});

test('a path alarm names the node, the path, and the miners and sectors that are stored there', async (t) => {
	const paths = ['/a', '/nfs'].map((path) => ({ path, id: null }));
	const problems = [{ path: '/nfs', kind: 'unavailable', reason: 'it hangs' }];
	const runs = { 1001: [1, 5, 0, 6, 8, 1], 1002: [1, 5, 0], 1003: [1, 1, 1] };
	const scan = async (miner) => ({
		...held([1], problems),
		paths,
		copies: new Map([[0, Uint16Array.from(runs[miner])]]),
	});
	const { alarms, rescans } = watching(t, scan, [1001, 1002, 1003]);
	await rescans(0);
	const [{ facts }] = alarms.list();
	assert.partialDeepStrictEqual(facts, { node: 'store-1', path: '/nfs', miner: 'f01001,f01003', count: 4 });
	assert.match(facts.advice, /store-1.*\/nfs/);
	assert.match(facts.advice, /`poster-node sectors give-up --miner all --node store-1 --path \/nfs`/);
});
