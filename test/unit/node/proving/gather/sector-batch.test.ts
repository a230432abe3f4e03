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
import { ManualClock } from '../../../../support/manual-clock.ts';

function setUp() {
	const clock = new ManualClock();
	const out: SectorOutcomes[] = [];
	return { batch: new SectorBatch(clock, (outcomes) => out.push(outcomes)), out, clock };
}

test('a full batch is emitted, and the next one starts empty', () => {
	const { batch, out, clock } = setUp();
	for (let i = 0; i < SECTOR_BATCH + 1; i++) batch.add(sectorNumber(i));
	assert.equal(out.length, 1);
	assert.equal(out[0]?.ok.size, SECTOR_BATCH);
	assert.equal(clock.timers, 1);
});

test('a partial batch is emitted after a timeout', () => {
	const { batch, out, clock } = setUp();
	batch.add(sectorNumber(5));
	batch.add(sectorNumber(9), 'missing');
	batch.add(sectorNumber(2), 'short');
	clock.advance(SECTOR_BATCH_MS - 1);
	assert.deepEqual([out.length, clock.timers], [0, 1]);
	clock.advance(1);
	const failed = [
		{ sector: 2, code: 'short' },
		{ sector: 9, code: 'missing' },
	];
	assert.deepEqual(out, [{ ok: Bitfield.of([5]), failed }]);
});

test('no outcome is emitted twice or after a drop', () => {
	const { batch, out, clock } = setUp();
	batch.add(sectorNumber(1));
	batch.flush();
	batch.flush();
	batch.add(sectorNumber(2));
	batch.drop();
	assert.deepEqual(out, [{ ok: Bitfield.of([1]), failed: [] }]);
	assert.equal(clock.timers, 0);
});
