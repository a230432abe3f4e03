import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PrefetchPlan, readOf } from '../../../../../src/node/proving/storage/prefetch-plan.ts';
import type { SectorRead } from '../../../../../src/node/proving/storage/read-queue.ts';
import { ReadLimiter } from '../../../../../src/node/proving/storage/read-scheduling.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';

const manifest = fakeManifest(1, 2, 3);
const list = (...numbers: readonly number[]) => [{ work: workOf(manifest), manifest, sectors: Bitfield.of(numbers) }];

/** Each sector has its own storage path. */
const newPlan = (): PrefetchPlan => new PrefetchPlan({ folderOf: (_miner, sector) => sector });

/** Ignores the read and cache limits. */
const nextOf = (plan: PrefetchPlan): SectorRead | undefined => plan.next(new ReadLimiter(1), () => true);

/** Takes all pending sectors. Odd ones succeed and even ones fail. */
function openAll(plan: PrefetchPlan): number[] {
	const opened: number[] = [];
	for (let read = nextOf(plan); read !== undefined; read = nextOf(plan)) {
		opened.push(read.sector.number);
		const good = read.sector.number % 2 === 1;
		plan.settle(read, good ? { proof: new Uint8Array(1) } : { failure: 'missing', detail: '' });
	}
	return opened;
}

test('each listed sector is returned once', () => {
	const plan = newPlan();
	plan.replace(list(1, 3));
	assert.deepEqual(openAll(plan), [1, 3]);
	assert.deepEqual(openAll(plan), []);
});

test('a sector keeps its progress while listed and is read again after being relisted', () => {
	const plan = newPlan();
	plan.replace(list(1, 2, 3));
	assert.deepEqual(openAll(plan), [1, 2, 3]);
	plan.replace(list(1, 2));
	assert.deepEqual(openAll(plan), []);
	plan.replace(list(1));
	plan.replace(list(1, 2, 3));
	assert.deepEqual(openAll(plan), [2, 3]);
});

test('a retry returns only the failed sectors', () => {
	const plan = newPlan();
	plan.replace(list(1, 2));
	openAll(plan);
	plan.retryFailed();
	assert.deepEqual(openAll(plan), [2]);
});

test('a sector that exceeds the read or cache limit stays next in line', () => {
	const plan = newPlan();
	plan.replace(list(1, 2));
	const limiter = new ReadLimiter(1);
	limiter.enter(1);
	const next = (fitsCache = true) => plan.next(limiter, () => fitsCache);
	assert.equal(next()?.sector.number, 2);
	assert.equal(next(), undefined);
	limiter.leave(1);
	assert.equal(next(false), undefined);
	assert.equal(next()?.sector.number, 1);
});

test('a sector belongs to the listed partitions with the same commitment and challenge', () => {
	const plan = newPlan();
	plan.replace(list(1, 2));
	const read = nextOf(plan) as SectorRead;
	assert.equal(plan.wants(read), true);
	assert.equal(plan.wants({ ...read, group: 'another' }), false);
	const { commR } = manifest[1] as (typeof manifest)[0];
	assert.equal(plan.wants({ ...read, sector: { ...read.sector, commR } }), false);
	plan.replace(list(2));
	assert.equal(plan.wants(read), false);
	assert.deepEqual(plan.settle(read, { proof: new Uint8Array(1) }), []);
});

test('the failure of an unlisted sector concerns its partition only if the sector is being copied', () => {
	const plan = newPlan();
	plan.replace(list(1));
	const read = readOf({ folderOf: () => undefined }, workOf(manifest), manifest[1]);
	const missing = { failure: 'missing', detail: '' } as const;
	assert.deepEqual(plan.settle(read, missing), []);
	assert.deepEqual(plan.settle(read, { ...missing, arriving: 'sealed/fetching/s-t01000-2' }), [workOf(manifest)]);
});
