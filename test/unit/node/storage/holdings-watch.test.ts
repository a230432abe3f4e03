import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actorId, sectorNumber } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { HoldingsWatch } from '../../../../src/node/storage/holdings-watch.ts';
import type { Directory } from '../../../../src/ports/directory.ts';
import type { VanillaSource } from '../../../../src/ports/vanilla.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { memoryLog } from '../../../support/memory-log.ts';
import { systemClock } from '../../../support/system-clock.ts';
import { until } from '../../../support/until.ts';

test('sectors that vanish from this machine are named in the log', async () => {
	const found = [[1, 2, 3], [2]].map((sectors) => sectors.map(sectorNumber));
	const clock = new ManualClock();
	const log = memoryLog();
	const source: Partial<VanillaSource> = { holdings: async () => found.shift() ?? [] };
	const directory: Partial<Directory> = { provide: () => undefined };
	let told = 0;
	const watch = new HoldingsWatch(
		{ source: source as VanillaSource, directory: directory as Directory, clock, log },
		{ miners: () => [actorId(1001)], enqueue: () => void told++ },
	);
	watch.start((error) => assert.fail(String(error)));
	await until('they were looked at', () => told === 1 && clock.timers === 1);
	clock.advance(limits.holdingsScanMs);
	await until('they were looked at again', () => told === 2);
	await watch.stop();
	assert.deepEqual(
		log.entries.filter(({ level }) => level === 'warn').map(({ facts }) => facts),
		[{ miner: 1001, gone: 2, first: [1, 3] }],
	);
});

test('a disk that hangs keeps no node from ending', async () => {
	const asked = Promise.withResolvers<void>();
	const source: Partial<VanillaSource> = {
		holdings: () => {
			asked.resolve();
			return new Promise(() => undefined);
		},
	};
	const failures: unknown[] = [];
	const watch = new HoldingsWatch(
		{ source: source as VanillaSource, directory: {} as Directory, clock: systemClock, log: memoryLog() },
		{ miners: () => [actorId(1001), actorId(1002)], enqueue: () => assert.fail() },
	);
	watch.start((error) => failures.push(error));
	await asked.promise;
	await watch.stop();
	assert.deepEqual(failures, []);
});
