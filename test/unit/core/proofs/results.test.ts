/** Verification and ordering of results. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resultHash } from '../../../../src/codec/mesh/work-id.ts';
import type { Effect } from '../../../../src/core/api.ts';
import { compareResults } from '../../../../src/core/proofs/results.ts';
import { buildDigest } from '../../../../src/core/sync/digest.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { deadlineIndex, epoch, hex32, type WorkId } from '../../../../src/domain/ids.ts';
import type { WorkItem } from '../../../../src/domain/work.ts';
import { ClaimBench, decided, itemOf } from '../../../support/claim-bench.ts';
import { MINER, published } from '../../../support/core.ts';
import { runs } from '../../../support/runs.ts';
import { fc } from '../../../support/seeded.ts';
import { of } from '../../../support/submit-bench.ts';
import { gatherAll, receiveResult, resultOf } from '../events.ts';

const four = Bitfield.of([0, 1, 2, 3]);

test('the order of results is total: fewest skips, then the lower hash', async () => {
	const ranked = fc.record({ skips: fc.nat({ max: 3 }), byte: fc.nat({ max: 5 }) }).map(({ skips, byte }) => {
		const result = resultOf('00'.repeat(32), { fill: byte, skipped: four.slice(0, skips) });
		return { result, hash: hex32(`0${byte}`.repeat(32)) };
	});
	await fc.assert(
		fc.property(ranked, ranked, ranked, (a, b, c) => {
			const sign = (x: typeof a, y: typeof a): number => Math.sign(compareResults(x, y));
			assert.equal(sign(a, b) + sign(b, a), 0);
			assert.equal(sign(a, b) === 0, a.hash === b.hash && a.result.skipped.size === b.result.skipped.size);
			if (sign(a, b) <= 0 && sign(b, c) <= 0) assert.ok(sign(a, c) <= 0);
			if (a.result.skipped.size < b.result.skipped.size) assert.equal(sign(a, b), -1);
		}),
		{ numRuns: runs(200) },
	);
});

test('an unverified result is not stored, counted or served, and an invalid one gets its author distrusted', () => {
	const bench = new ClaimBench({ others: 2 });
	const item = itemOf(0);
	bench.give({ type: 'slots', slots: [] });
	bench.announce(item);
	const before = buildDigest(bench.state);
	const lie = resultOf(item.id, { fill: 1 });
	const asked = bench.receive('p', { kind: 'res', body: lie }, 165);
	assert.equal(asked.filter(({ type }) => type === 'verify').length, 1);
	assert.deepEqual(buildDigest(bench.state), before);
	assert.ok(!bench.disk.has(`r/${item.id}`));
	const hash = resultHash(lie.proof, lie.skipped);
	assert.equal(
		decided(bench.give({ type: 'verified', work: item.id, hash, verdict: 'bad' }), 'result-refused').length,
		1,
	);
	assert.ok(!bench.disk.has(`r/${item.id}`));
	assert.deepEqual(of(bench.receive('p', { kind: 'res', body: resultOf(item.id, { fill: 2 }) }, 165), 'verify'), []);
	// Other authors are not affected.
	const effects = receiveResult(bench, 'q', resultOf(item.id, { fill: 3 }), 165);
	assert.equal(decided(effects, 'result-stored').length, 1);
	assert.ok(bench.disk.has(`r/${item.id}`));
});

test('a better result replaces a worse one, and never the reverse', () => {
	const bench = new ClaimBench({ others: 2 });
	const item = itemOf(0);
	bench.give({ type: 'slots', slots: [] });
	bench.announce(item);
	const receive = (byte: number, skipped: Bitfield): readonly Effect[] => {
		const body = resultOf(item.id, { fill: byte, skipped });
		const heard = bench.receive('p', { kind: 'res', body }, 165);
		const hash = resultHash(body.proof, skipped);
		return [...heard, ...bench.give({ type: 'verified', work: item.id, hash, verdict: 'good' })];
	};
	assert.equal(decided(receive(1, Bitfield.of([0, 1])), 'result-stored')[0]?.reason, 'first');
	assert.equal(decided(receive(2, Bitfield.of([0])), 'result-stored')[0]?.reason, 'better');
	assert.deepEqual(decided(receive(3, Bitfield.of([0, 1, 2])), 'result-stored'), []);
	assert.equal(bench.state.results.get(item.id)?.best?.result.skipped.size, 1);
});

test('a lease lasts until its proof is verified, and ends in the step that publishes the result', () => {
	const bench = new ClaimBench({ others: 1, roles: ['storage'] });
	const item = bench.itemOfRank(0);
	bench.give({ type: 'holdings', miner: MINER, sectors: four });
	bench.announce(item);
	const { id } = item;
	gatherAll(bench, item);
	bench.give({ type: 'gather-ended', work: id, peer: bench.id('self'), code: null });
	bench.second();
	bench.give({ type: 'prove-progress', work: id, slot: 'slot0', phase: 'groth16', permille: 500 });
	const leased = (effects: readonly Effect[]): readonly boolean[] =>
		published(effects, 'rec').map(({ kind, body }) => kind === 'rec' && body.leases.some(({ work }) => work === id));
	const { proof } = resultOf(id);
	const proved = [...bench.give({ type: 'proved', work: id, slot: 'slot0', proof, proveMs: 1_000 }), ...bench.second()];
	assert.ok(leased(proved).length > 0 && leased(proved).every(Boolean), 'the lease stands while the proof is verified');
	assert.deepEqual(published(proved, 'res'), []);
	const hash = resultHash(proof, Bitfield.empty);
	bench.now += 60;
	const verified = bench.give({ type: 'verified', work: id, hash, verdict: 'good' });
	assert.equal(published(verified, 'res').length, 1);
	assert.deepEqual([...new Set(leased([...verified, ...bench.second()]))], [false]);
	assert.ok(bench.disk.has(`r/${id}`));
});

test('results are verified by earliest close, with closed deadlines last', () => {
	const deadlines = [180, 181, 100].map((open, i) => ({
		deadline: deadlineIndex([3, 4, 2][i] ?? 0),
		challenge: epoch(open - 20),
		open: epoch(open),
		close: epoch(open + 60),
	}));
	const bench = new ClaimBench({ others: 1 });
	bench.give({ type: 'slots', slots: [] });
	// Their ids sort in the opposite order.
	const items: WorkItem[] = [];
	for (let partition = 0; items.length < deadlines.length; partition++) {
		const item = itemOf(partition, deadlines[items.length]);
		if (items.every(({ id }) => item.id < id)) items.push(item);
	}
	const busyWith = itemOf(999);
	for (const item of [busyWith, ...items]) bench.announce(item);
	const receive = ({ id }: WorkItem) => bench.receive('p', { kind: 'res', body: resultOf(id) }, 165);
	const order: WorkId[] = [];
	for (let effects = [busyWith, ...items].flatMap(receive); ;) {
		const [verify] = effects.flatMap((effect) => (effect.type === 'verify' ? [effect] : []));
		if (verify === undefined) break;
		order.push(verify.work.id);
		effects = [...bench.give({ type: 'verified', work: verify.work.id, hash: verify.hash, verdict: 'good' })];
	}
	assert.deepEqual(
		order.slice(1),
		items.map(({ id }) => id),
	);
});
