import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { SectorChallenge } from '../../../../../src/codec/mesh/vanilla.ts';
import { type SectorNumber, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { readOf } from '../../../../../src/node/proving/storage/prefetch-plan.ts';
import { type ReadOutcome, ReadQueue, VANILLA_ASKED } from '../../../../../src/node/proving/storage/read-queue.ts';
import { VANILLA_READ_JOBS } from '../../../../../src/node/proving/storage/read-scheduling.ts';
import { MINER } from '../../../../support/core.ts';
import { FakeVanillaSource } from '../../../../support/fakes/fake-vanilla.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';

/** `opened` collects the sectors that were read. */
function setUp(t: TestContext, sectors: number) {
	const manifest = fakeManifest(...Array.from({ length: sectors }, (_, i) => i));
	const source = new FakeVanillaSource(MINER, manifest);
	const queue = new ReadQueue({ source, clock: systemClock, log: memoryLog() });
	const opened = new Set<SectorNumber>();
	t.after(() => queue.stop());
	const challenge = workOf(manifest);
	const read = (index: number, of: SectorChallenge) => queue.read(readOf(source, of, manifest[index]), true);
	const ask = (from: number, to: number): void => {
		for (const { number } of manifest.slice(from, to)) {
			void read(number, challenge).then((outcome) => 'proof' in outcome && opened.add(number));
		}
	};
	/** Reads a WinningPoSt sector. */
	const win = (index: number): Promise<ReadOutcome> => read(index, { ...challenge, proofType: 3 });
	const keyOf = (index: number): string => readOf(source, challenge, manifest[index]).key;
	const check = (index: number) => queue.check(readOf(source, challenge, manifest[index]));
	return { check, source, queue, opened, ask, win, keyOf };
}

test('hung reads block their own storage path only when they are many, and never another path', async (t) => {
	const { source, opened, ask } = setUp(t, 200);
	for (let sector = 0; sector < 100; sector++) {
		source.folders.set(sectorNumber(sector), 1);
		if (sector < limits.vanillaWindow - 1) source.hung.add(sectorNumber(sector));
	}
	ask(0, 200);
	await until('all others are opened', () => opened.size === 200 - source.hung.size);
	source.die();
	await until('those that hung are tried again', () => opened.size === 200);
});

test('a hung disk does not delay other disks', async (t) => {
	const { source, opened, ask } = setUp(t, 200);
	for (let sector = 0; sector < 100; sector++) {
		source.folders.set(sectorNumber(sector), 1);
		source.hung.add(sectorNumber(sector));
	}
	ask(0, 200);
	await until('all others are opened', () => opened.size === 100);
	assert.equal(source.attempts.filter((sector) => sector < 100).length, limits.vanillaWindow);
});

test('reads are retried after a worker crash, and a sector that keeps crashing it fails alone', async (t) => {
	const { source, queue, opened, ask, keyOf } = setUp(t, 100);
	source.fatal.add(sectorNumber(4));
	ask(0, 100);
	await until(
		'all others are opened, and it is set aside',
		() => opened.size === 99 && queue.failureOf(keyOf(4)) !== undefined,
	);
	assert.equal(source.attempts.filter((sector) => sector === 4).length, 3);
});

test('a WinningPoSt sector never waits for WindowPoSt sectors, even after a worker crash', async (t) => {
	const { source, opened, ask, win } = setUp(t, 100);
	const all = Array.from({ length: limits.vanillaWindow }, (_, i) => sectorNumber(i));
	for (const sector of all) source.hung.add(sector);
	ask(0, 98);
	source.fatal.add(sectorNumber(99));
	await win(99);
	assert.ok('proof' in (await win(98)));
	assert.deepEqual(source.attempts, [...all, ...[99, 99, 99, 98].map(sectorNumber)]);
	assert.equal(opened.size, 0);
});

test('missing is cached for an epoch, and unavailable is not cached', async (t) => {
	const { source, queue, keyOf, ask } = setUp(t, 2);
	source.failures.set(sectorNumber(0), 'unavailable');
	source.failures.set(sectorNumber(1), 'missing');
	ask(0, 2);
	await until('it is known', () => queue.failureOf(keyOf(1)) !== undefined);
	assert.equal(queue.failureOf(keyOf(0)), undefined);
});

test('a full queue answers unavailable, except for a WinningPoSt sector', async (t) => {
	const { source, opened, ask, win } = setUp(t, limits.vanillaWindow + VANILLA_ASKED + 2);
	source.hold();
	ask(0, limits.vanillaWindow + VANILLA_ASKED + 1);
	const won = win(limits.vanillaWindow + VANILLA_ASKED + 1);
	source.release();
	assert.ok('proof' in (await won));
	await until('all others are opened', () => opened.size === limits.vanillaWindow + VANILLA_ASKED);
});

test('checks wait behind requested sectors, and run one at a time while a proof reads', async (t) => {
	const { source, opened, ask, check } = setUp(t, 200);
	for (const sector of [0, 101]) source.hung.add(sectorNumber(sector));
	ask(0, 100);
	const openedBefore: number[] = [];
	const checks = [100, 101, 102].map((index) => check(index).then(() => openedBefore.push(opened.size)));
	await until('the requests and one check are done', () => opened.size === 99 && openedBefore.length > 0);
	ask(110, 200);
	await until('later requests are done', () => opened.size === 189);
	assert.equal(openedBefore.length, 1);
	assert.ok((openedBefore[0] ?? 0) >= 100 - limits.vanillaWindow);
	source.die();
	await Promise.all(checks);
});

test('a healthy path keeps several reads in flight, however many paths hang', async (t) => {
	for (const paths of [1, 6, 40]) {
		const hung = paths * limits.vanillaWindow;
		const { source, ask } = setUp(t, hung + 100);
		for (let sector = 0; sector < hung + 100; sector++) {
			source.folders.set(sectorNumber(sector), Math.min(paths, Math.floor(sector / limits.vanillaWindow)));
			source.hung.add(sectorNumber(sector));
		}
		ask(0, hung + 100);
		await new Promise(setImmediate);
		const depth = source.attempts.filter((sector) => sector >= hung).length;
		assert.ok(depth >= { 1: limits.vanillaWindow, 6: 4, 40: 1 }[paths], `${depth} beside ${paths}`);
		assert.ok(source.attempts.length <= VANILLA_READ_JOBS);
	}
});

test('the requests and checks that wait for a hung path leave room for those of other paths', async (t) => {
	const hung = VANILLA_ASKED + 2 * limits.vanillaWindow;
	const { source, opened, ask, check } = setUp(t, hung + 2);
	for (let sector = 0; sector < hung; sector++) {
		source.folders.set(sectorNumber(sector), 1);
		source.hung.add(sectorNumber(sector));
	}
	void check(0);
	await until('the check hangs', () => source.attempts.length === 1);
	ask(1, hung + 1);
	await until('the healthy sector is read', () => opened.size === 1);
	assert.ok('proof' in (await check(hung + 1)));
});
