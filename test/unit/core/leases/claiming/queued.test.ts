/** How many partitions a busy node queues, and which peers it counts on. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Partition } from '../../../../../src/core/deadlines/index.ts';
import { canProve } from '../../../../../src/core/leases/claiming/capacity.ts';
import { claimDelayMs, currentLoad } from '../../../../../src/core/leases/index.ts';
import { createJob } from '../../../../../src/core/leases/jobs.ts';
import { neededMs } from '../../../../../src/core/leases/planning/load.ts';
import { claimOf } from '../../../../../src/core/leases/state.ts';
import type { PoStProofType } from '../../../../../src/domain/proofs/proof.ts';
import { CoreBench, DUE_CHALLENGE as challenge, idleRecord } from '../../../../support/core.ts';
import { dueOf, workIn } from '../../../../support/submit-bench.ts';
import { showChain } from '../../events.ts';

const NOW = challenge.challenge + 5;

/** Two synced provers and five partitions. Nobody stores a sector. */
function provers(): { readonly bench: CoreBench; readonly works: readonly Partition[] } {
	const bench = new CoreBench({ self: ['prover', 'chain'], other: ['prover'] });
	for (let i = 0; i < 24; i++) bench.second();
	const due = [0, 1, 2, 3, 4].map(dueOf);
	showChain(bench, NOW, [{ challenge, due, posted: null }]);
	return { bench, works: due.map(({ partition }) => workIn(bench, partition)) };
}

test('a peer with estimates only for other proof types is neither waited for nor counted', () => {
	const { bench, works } = provers();
	const [work] = works as [Partition];
	const other = bench.id('other');
	assert.equal(canProve(bench.state, other, work), false, 'never heard');
	const told = (proofType: PoStProofType) => ({ proofType, device: 'cpu', p50Ms: 1, p95Ms: 1, p99Ms: 1 });
	const ours = told(work.item.proofType);
	for (const [estimates, fitting, ms] of [
		// Five partitions in two slots, at the default of 10 s per proof.
		[[], true, 30_000],
		[[told(13)], false, 50_000],
		[[told(13), ours], true, 3],
	] as const) {
		bench.receive('other', { kind: 'rec', body: idleRecord({ estimates }) }, NOW);
		assert.equal(canProve(bench.state, other, work), fitting);
		assert.equal(neededMs(bench.state, work, currentLoad(bench.state)), ms);
	}
	bench.receive('other', { kind: 'rec', body: idleRecord({ synced: false }) }, NOW);
	assert.equal(canProve(bench.state, other, work), false, 'not in sync');
	bench.receive('other', { kind: 'rec', body: idleRecord({ slots: 0, idle: 0 }) }, NOW);
	assert.equal(canProve(bench.state, other, work), false, 'without a slot');
});

/** A node with one slot in service, more in the roster, and the given number of leases. */
function busy(jobs: number, rosterSlots: number) {
	const { bench, works } = provers();
	const { state } = bench;
	Object.assign(state.roster.byId.get(bench.id('self')) ?? {}, { slots: rosterSlots });
	for (const work of works.slice(0, jobs))
		createJob(state, work, { term: 1, backup: false, replaces: null, reserve: null });
	return { bench, state, work: works.at(-1) as Partition };
}

test('a busy node queues abandoned partitions up to its lease quota', () => {
	const orphaned = (jobs: number, rosterSlots: number): number | null => {
		const { bench, state, work } = busy(jobs, rosterSlots);
		claimOf(bench.state, work).lastHolder = bench.id('other');
		return claimDelayMs(state, work);
	};
	assert.equal(typeof orphaned(1, 3), 'number', 'one item ahead');
	assert.equal(typeof orphaned(2, 3), 'number');
	assert.equal(typeof orphaned(3, 3), 'number');
	assert.equal(orphaned(4, 3), null, 'more leases than slots + 1 are not honoured');
	assert.equal(orphaned(2, 1), null);
});

test('a busy node does not queue a new partition, or an abandoned one that a free prover can take', () => {
	const { bench, state, work } = busy(2, 3);
	assert.equal(claimDelayMs(state, work), null);
	claimOf(bench.state, work).lastHolder = bench.id('other');
	assert.equal(typeof claimDelayMs(state, work), 'number');
	bench.receive('other', { kind: 'rec', body: idleRecord() }, NOW);
	assert.equal(claimDelayMs(state, work), null);
});
