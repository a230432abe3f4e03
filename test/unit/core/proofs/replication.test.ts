/** How long a prover republishes its result. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resultHash, workItem } from '../../../../src/codec/mesh/work-id.ts';
import { MAX_OFFERS, OFFER_MS } from '../../../../src/core/proofs/replication.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { hex32, partitionIndex } from '../../../../src/domain/ids.ts';
import { decided } from '../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE as challenge, idleRecord, published } from '../../../support/core.ts';
import { receiveResult, resultOf, showChain } from '../events.ts';

const NOW = challenge.open;
const due = { partition: partitionIndex(0), sectorCount: 4, sectorRoot: hex32('33'.repeat(32)) };
const item = workItem('corenet', challenge, due);
const keys = hex32('22'.repeat(32));
const empty = idleRecord({ keys });
const telling = idleRecord({ keys, have: [{ key: item.key, partitions: Bitfield.of([0]) }] });

/** A prover with a result of its own among members that can verify. */
function prover(skipped = Bitfield.empty): CoreBench {
	const bench = new CoreBench({
		self: ['prover', 'chain'],
		p1: ['prover'],
		p2: ['prover'],
		sub: ['chain', 'submitter'],
	});
	for (let i = 0; i < 24; i++) bench.second();
	showChain(bench, NOW, [{ challenge, due: [due], posted: null }]);
	for (const name of ['p1', 'p2', 'sub']) bench.receive(name, { kind: 'rec', body: empty }, NOW);
	bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of([1, 2, 3, 4]) });
	receiveResult(bench, 'self', resultOf(item.id, { skipped }), NOW);
	assert.equal(bench.state.results.get(item.id)?.best?.statement.envelope.from, bench.id('self'));
	return bench;
}

/** Counts the offers made in the given number of intervals. */
function offers(bench: CoreBench, pauses: number): number {
	let count = 0;
	for (let ms = 0; ms < pauses * OFFER_MS; ms += 1_000) count += published(bench.second(), 'res').length;
	return count;
}

test('a result is offered until three nodes store it, including a submitter', () => {
	const bench = prover();
	assert.equal(offers(bench, 2), 2);
	// Neither two replicas nor three without a submitter are enough.
	bench.receive('p1', { kind: 'rec', body: telling }, NOW);
	assert.equal(offers(bench, 2), 2);
	bench.receive('p2', { kind: 'rec', body: telling }, NOW);
	assert.equal(offers(bench, 2), 2, 'the submitter does not have it');
	bench.receive('sub', { kind: 'rec', body: telling }, NOW);
	assert.equal(offers(bench, 2), 0);
	assert.equal(bench.state.results.get(item.id)?.acknowledged, true);
});

test('two replicas are not enough, even with a submitter', () => {
	const bench = prover();
	bench.receive('sub', { kind: 'rec', body: telling }, NOW);
	assert.equal(offers(bench, 2), 2);
});

test('offers of an unacknowledged result eventually stop', () => {
	const bench = prover();
	let told = 0;
	for (let i = 0; i < MAX_OFFERS + 5; i++) {
		told += offers(bench, 1);
		bench.receive('sub', { kind: 'rec', body: empty }, NOW);
	}
	assert.equal(told, MAX_OFFERS);
});

test('skip alarms list the first skipped sectors', () => {
	const { state } = prover(Bitfield.of([2, 4]));
	for (const code of ['many-skips', 'unbacked-skip']) {
		const facts = state.alarms.get(`${code}/${item.id}`)?.alarm.facts;
		assert.deepEqual([facts?.['skipped'], facts?.['first']], [2, '2,4'], code);
	}
});

test('a result from a previous run is logged as recovered', () => {
	const bench = prover();
	bench.restart();
	const hash = resultHash(new Uint8Array(192), Bitfield.empty);
	const told = bench.give({ type: 'verified', work: item.id, hash, verdict: 'good' });
	assert.equal(decided(told, 'result-stored')[0]?.reason, 'recovered');
});
