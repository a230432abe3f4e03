import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { sectorNumber } from '../../../../../src/domain/ids.ts';
import {
	SECTOR_BATCH,
	SECTOR_BATCH_MS,
	SectorBatch,
	type SectorOutcomes,
} from '../../../../../src/node/proving/gather/sector-batch.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { systemClock } from '../../../../support/system-clock.ts';

function setUp() {
	const timers = new Set<() => void>();
	const clock: Clock = {
		...systemClock,
		after: (ms, run) => {
			assert.equal(ms, SECTOR_BATCH_MS);
			timers.add(run);
			return () => timers.delete(run);
		},
	};
	const out: SectorOutcomes[] = [];
	return { batch: new SectorBatch(clock, (outcomes) => out.push(outcomes)), out, timers };
}

test('a full batch is emitted, and the next one starts empty', () => {
	const { batch, out, timers } = setUp();
	for (let i = 0; i < SECTOR_BATCH + 1; i++) batch.add(sectorNumber(i));
	assert.equal(out.length, 1);
	assert.equal(out[0]?.ok.size, SECTOR_BATCH);
	assert.equal(timers.size, 1);
});

test('a partial batch is emitted after a timeout', () => {
	const { batch, out, timers } = setUp();
	batch.add(sectorNumber(5));
	batch.add(sectorNumber(9), 'missing');
	batch.add(sectorNumber(2), 'short');
	assert.deepEqual([out.length, timers.size], [0, 1]);
	for (const run of timers) run();
	const failed = [
		{ sector: 2, code: 'short' },
		{ sector: 9, code: 'missing' },
	];
	assert.deepEqual(out, [{ ok: Bitfield.of([5]), failed }]);
});

test('no outcome is emitted twice or after a drop', () => {
	const { batch, out, timers } = setUp();
	batch.add(sectorNumber(1));
	batch.flush();
	batch.flush();
	batch.add(sectorNumber(2));
	batch.drop();
	assert.deepEqual(out, [{ ok: Bitfield.of([1]), failed: [] }]);
	assert.equal(timers.size, 0);
});
