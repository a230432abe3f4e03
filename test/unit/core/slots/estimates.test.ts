import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createState, step } from '../../../../src/core/poster.ts';
import { nodeProofMs, ownEstimates, planningMs } from '../../../../src/core/slots/index.ts';
import { limits } from '../../../../src/domain/limits.ts';
import type { SimNode } from '../../../sim/core/node.ts';
import { drawPlan } from '../../../sim/core/plan.ts';
import { World } from '../../../sim/core/world.ts';
import { ClaimBench, itemOf } from '../../../support/claim-bench.ts';
import { MINER } from '../../../support/core.ts';
import { ProverWorld } from '../../../support/prover-world.ts';

test('the latest durations of each proof type survive a restart', () => {
	const [{ config }] = new World(drawPlan({ seed: 1, nodes: 1, kind: 'short', classes: [] })).nodes as [SimNode];
	const state = createState(config, []);
	const store = new Map<string, Uint8Array>();
	const measure = (proofType: number, ms: number): void => {
		for (const write of step(state, { type: 'measured', proofType, sectors: 2, ms }, 0).persist) {
			if (write.type === 'put') store.set(write.key, write.value);
		}
	};
	measure(13, 90_000);
	for (let ms = 1; ms <= limits.durations + 3; ms++) measure(10, ms);
	const restarted = createState(config, store);
	assert.deepEqual(ownEstimates(restarted), ownEstimates(state));
	assert.deepEqual(
		ownEstimates(restarted).map(({ proofType, p95Ms, p99Ms }) => [proofType, p95Ms, p99Ms]),
		[
			[10, limits.durations + 2, limits.durations + 3],
			[13, 90_000, 90_000],
		],
	);
});

test("without local timings, a node uses the median of its peers' estimates", () => {
	const bench = new ClaimBench({ others: 5 });
	bench.announce(itemOf(0));
	const partition = bench.state.partitions.get(itemOf(0).id);
	for (const [i, ms] of [0, 0, 60_000, 70_000, 80_000].entries()) {
		const estimates = [{ proofType: 10, device: 'cpu', p50Ms: ms, p95Ms: ms, p99Ms: ms }];
		bench.beacon(bench.others[i] ?? '', [], { estimates });
	}
	assert.equal(nodeProofMs(bench.state, partition), 60_000);
	bench.give({ type: 'measured', proofType: 10, sectors: 4, ms: 90_000 });
	assert.equal(nodeProofMs(bench.state, partition), 90_000);
});

test('estimates are published by proof type and device, using the slowest of identical devices', () => {
	const bench = new ClaimBench();
	bench.give({ type: 'measured', proofType: 11, sectors: 2, ms: 50 });
	const give = (slot: string, device: string, ms: number): unknown =>
		bench.give({ type: 'slot-time', slot, estimate: { proofType: 10, device, p50Ms: ms, p95Ms: ms, p99Ms: ms } });
	give('a', 'L4', 100);
	give('b', 'L4', 200);
	give('c', 'cpu', 900);
	const told = ownEstimates(bench.state).map(({ proofType, device, p95Ms }) => [proofType, device, p95Ms]);
	assert.deepEqual(told, [
		[10, 'L4', 200],
		[10, 'cpu', 900],
		[11, '', 50],
	]);
});

test('one outlier does not move the planning time, and two slow proofs in a row do', () => {
	for (const length of [1, 2, 5, 19, limits.durations - 3]) {
		const after = (...latest: number[]): number => planningMs([...Array(length).fill(10), ...latest]);
		assert.deepEqual([after(20), after(20, 10), after(3), after(20, 19)], [10, 10, 10, 19], `after ${length} proofs`);
	}
	assert.equal(planningMs([20, 10, 10]), 10, 'a slow first proof');
});

test('the time of a slot that has left service is not published beside that of a working one', () => {
	const bench = new ClaimBench();
	const devices = () => ownEstimates(bench.state).map(({ device }) => device);
	bench.timeSlot('removed', 900);
	assert.deepEqual(devices(), ['removed']);
	bench.timeSlot('slot0', 100);
	assert.deepEqual(devices(), ['slot0']);
});

test('a proof that hangs until the close costs the next deadline no sectors', () => {
	const miners = [{ miner: MINER, due: { 160: 1, 260: 2 }, near: 600 }];
	const far = (at: number): number => (at < 250 ? 0 : 200);
	const world = new ProverWorld({ miners, far, proofMs: 600_000, slotMs: [600_000], hangs: 0 });
	world.runTo(162);
	const [{ work }] = world.bench.state.jobs.values();
	world.give({ type: 'prove-progress', work, slot: 'slot0', phase: 'prove', permille: 10 });
	world.runTo(310);
	assert.deepEqual(world.leftOut(), [undefined, 0, 0]);
});

test('two unfinished proofs in a row raise the planning time', () => {
	const miners = [{ miner: MINER, due: { 160: 1, 240: 1 }, near: 600 }];
	const world = new ProverWorld({ miners, far: () => 0, proofMs: 3_600_000 });
	world.bench.timeSlot('slot0', 600_000);
	const minutesAt = (at: number): number => {
		world.runTo(at);
		return Math.floor(ownEstimates(world.bench.state)[0].p95Ms / 60_000);
	};
	assert.deepEqual([242, 322].map(minutesAt), [10, 39]);
});
