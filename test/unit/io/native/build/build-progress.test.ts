import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BuildEstimate } from '../../../../../src/io/native/build/build-progress.ts';

/** A build that has finished 170 dependencies, one in each `paceMs`. */
function afterDependencies(paceMs: number, fresh: boolean): BuildEstimate {
	const estimate = new BuildEstimate(230);
	for (let crate = 1; crate <= 170; crate++) {
		estimate.record({ reason: 'compiler-artifact', package_id: `registry+${crate}`, fresh }, crate * paceMs);
		estimate.report(crate * paceMs);
	}
	return estimate;
}

test('the percentage and the time left keep moving while no crate finishes', () => {
	for (const paceMs of [0, 100, 1000]) {
		const estimate = afterDependencies(paceMs, paceMs === 0);
		let last = estimate.report(170 * paceMs);
		for (let step = 1; step <= 15; step++) {
			const next = estimate.report(170 * paceMs + step * 10_000);
			assert.ok(next.share >= last.share + 0.01 && next.share < 1, `${paceMs} ms a crate, step ${step}`);
			assert.ok(Number(next.leftMs) < Number(last.leftMs) && Number(next.leftMs) > 0);
			last = next;
		}
	}
});

test('a slower machine has more time left', () => {
	const [fast, slow] = [100, 1000].map((paceMs) => afterDependencies(paceMs, false).report(170 * paceMs).leftMs);
	assert.ok(Number(slow) > Number(fast));
});

test('the wait for the first crate is no progress', () => {
	assert.deepEqual(new BuildEstimate(230).report(600_000), { done: 0, total: 230, share: 0, leftMs: undefined });
});
