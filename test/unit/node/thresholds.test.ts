/**
 * Both sides of the node's rules that count sectors or paths. A 2 KiB partition has two sectors, so most tests reach
 * only one side. Further thresholds are tested in these files:
 *
 * test/unit/node/proving/gather/gatherer.test.ts
 * - a stream is dropped: 16 invalid sectors
 * test/unit/node/operations/recovery/recovery.test.ts
 * - a recovery is split: `[recovery]` limits
 * native/poster-native/tests/vanilla_mode.rs
 * - a path gets no further reads: 32 hung sectors
 * native/poster-native/tests/vanilla_paths.rs
 * - a scan lists new sectors without checking their files: over 1,056
 * - a sector's further copies are not tried: 16 pairs of replica and cache
 * - a scan omits the list of paths: over 40 KiB, about 330 paths
 * - a scan omits failed paths: a 64 KiB header, about 200 paths
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { limits } from '../../../src/domain/limits.ts';
import { CHECK_SEARCHES } from '../../../src/node/monitoring/observations/sectors/checks/checker.ts';
import { planPadding } from '../../../src/node/proving/prover/padding.ts';
import { DamageStore } from '../../../src/node/proving/storage/damage-store.ts';
import { PrefetchPlan } from '../../../src/node/proving/storage/prefetch-plan.ts';
import { ReadLimiter, VANILLA_READ_JOBS } from '../../../src/node/proving/storage/read-scheduling.ts';
import { MemoryStore } from '../../support/fakes/memory-store.ts';
import { checkOn, holder, MINER } from '../../support/local-miners.ts';
import { fakeManifest, workOf } from '../../support/work-items.ts';
import { ZERO_SECTOR_TYPE, zeroManifest } from '../../support/zero-sectors.ts';

const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

test('the time of a proof enters the estimates from 95% of a full partition on', () => {
	const times = { isOwn: () => true, planningMs: () => 1000 };
	const counts = (sectors: number): boolean => {
		const statement = { proofType: ZERO_SECTOR_TYPE, sectors: zeroManifest(sectors) };
		return planPadding(times, 'slot0', statement).isRepresentative({ ms: 1, engine: 'own' });
	};
	assert.deepEqual([counts(2231), counts(2232)], [false, true]);
});

test('the first 256 partitions of a list are prefetched, and no later one', () => {
	const works = range(limits.vanillaWorks + 1).map((number) => {
		const manifest = fakeManifest(number);
		return { work: workOf(manifest), manifest, sectors: Bitfield.of([number]) };
	});
	const plan = new PrefetchPlan({ folderOf: () => 0 });
	plan.replace(works);
	const read = works.flatMap(() => plan.next(new ReadLimiter(), () => true)?.sector.number ?? []);
	assert.deepEqual(read, range(limits.vanillaWorks));
});

test('one path reads 32 sectors at once, and each further path gets a read until the worker is full', () => {
	const limiter = new ReadLimiter();
	while (limiter.allows(0)) limiter.enter(0);
	assert.equal(limiter.readsOf(0), limits.vanillaWindow);
	let paths = 1;
	while (limiter.allows(paths)) limiter.enter(paths++);
	assert.equal(limiter.total, VANILLA_READ_JOBS);
});

test('a check searches the disks for 16 unlisted sectors, and calls the others missing', async () => {
	for (const count of [CHECK_SEARCHES, CHECK_SEARCHES + 1]) {
		const { good, bad } = await checkOn([holder('s1', { path: '/a', sectors: [100] })], range(count));
		assert.deepEqual([good.size, bad.size], [CHECK_SEARCHES, count - CHECK_SEARCHES]);
	}
});

test('a restart remembers as many damaged sectors as a running node does', async () => {
	const { proofType, miner, randomness } = workOf(fakeManifest(0));
	const failure = { path: '/a', cause: 'failed', detail: 'x'.repeat(500) } as const;
	const store = new MemoryStore();
	const failed = fakeManifest(...range(limits.failedSectors)).map((sector) => ({
		challenge: { proofType, miner, randomness },
		sector,
		failure,
	}));
	await new DamageStore(store).save(MINER, failed);
	assert.equal((await new DamageStore(store).load(MINER)).length, failed.length);
});
