/** A submitter requests skipped sectors from their holders before it signs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { workItem } from '../../../../../src/codec/mesh/work-id.ts';
import type { Effect } from '../../../../../src/core/api.ts';
import { senderOf } from '../../../../../src/core/membership/index.ts';
import { objectedSectors, ownObjections } from '../../../../../src/core/proofs/index.ts';
import { objectionsOf } from '../../../../../src/core/proofs/state.ts';
import type { Message } from '../../../../../src/core/submission/index.ts';
import { addMessage } from '../../../../../src/core/submission/messages.ts';
import { QUESTION_SECTORS } from '../../../../../src/core/submission/schedule/skip-checks.ts';
import { availableSubmitters } from '../../../../../src/core/submission/schedule/turns.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { epoch, hex32, partitionIndex, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import type { DuePartition } from '../../../../../src/domain/work.ts';
import { CoreBench, DUE_CHALLENGE as challenge, idleRecord, MINER, published } from '../../../../support/core.ts';
import { messageOf, of, paramsOf } from '../../../../support/submit-bench.ts';
import { receiveResult, resultOf, showChain } from '../../events.ts';

const SECTORS = 2_000;
const EPOCH_MS = 30_000;
const NOW = challenge.open;
const range = (from: number, to: number): Bitfield =>
	Bitfield.of(Array.from({ length: to - from }, (_, i) => sectorNumber(from + i)));
const all = range(0, SECTORS);
const dueOf = (partition: number): DuePartition => ({
	partition: partitionIndex(partition),
	sectorCount: SECTORS,
	sectorRoot: hex32('33'.repeat(32)),
});
const workOf = (partition: number) => workItem('corenet', challenge, dueOf(partition));
const item = workOf(0);
const questions = (effects: readonly Effect[]) => of(effects, 'ask-holder');

/** A synced submitter with due partitions. Both storage nodes list every sector. */
function submitter({ partitions = 1, connected = ['store', 'other'], self = 'agrees' } = {}): CoreBench {
	const bench = new CoreBench({
		self: ['chain', 'submitter'],
		store: ['storage'],
		other: ['storage'],
		second: ['chain', 'submitter'],
		p: ['prover'],
	});
	for (let i = 0; i < 24; i++) bench.second();
	bench.give({ type: 'head', epoch: NOW });
	if (self === 'agrees') see(bench, NOW, partitions);
	else bench.receive('second', { kind: 'ann', body: { challenge, items: [dueOf(0)] } }, NOW);
	bench.give({ type: 'manifest-held', root: item.sectorRoot, sectors: all });
	for (const name of ['store', 'other'])
		bench.receive(name, { kind: 'hold', body: { miner: MINER, sectors: all } }, NOW);
	for (const name of connected) bench.give({ type: 'connected', peer: bench.id(name) });
	return bench;
}

function see(bench: CoreBench, at: number, partitions = 1): readonly Effect[] {
	const due = Array.from({ length: partitions }, (_, i) => dueOf(i));
	return showChain(bench, at, [{ challenge, due, posted: Bitfield.empty }]);
}

/** A verified result of the prover. */
function prove(bench: CoreBench, skipped: Bitfield, partition = 0): readonly Effect[] {
	return receiveResult(bench, 'p', resultOf(workOf(partition).id, { skipped }), NOW);
}

function answer(bench: CoreBench, name: string, ok: Bitfield, asked = true): readonly Effect[] {
	return bench.give({ type: 'holder-answered', work: item.id, peer: bench.id(name), ok, asked });
}

/** Lets an epoch pass by the clock. */
function wait(bench: CoreBench): readonly Effect[] {
	bench.now += EPOCH_MS;
	return bench.give({ type: 'tick' });
}

test('sectors of an unbacked skip are requested, and delivered ones are objected to', () => {
	const bench = submitter();
	const [question, ...more] = questions(prove(bench, Bitfield.of([7, 9])));
	assert.deepEqual(more, [], 'one holder at a time');
	assert.equal(question?.work.id, item.id);
	assert.deepEqual([...(question?.sectors ?? [])], [7, 9]);
	const name = question?.peer === bench.id('store') ? 'store' : 'other';
	const effects = [...answer(bench, name, Bitfield.of([9])), ...bench.second()];
	assert.deepEqual(questions(effects), [], 'the item is open again: nothing more is asked');
	const [record] = published(effects, 'rec').slice(-1);
	assert.deepEqual(record?.kind === 'rec' && record.body.objections, [
		{ work: item.id, sector: sectorNumber(9), holder: bench.id(name) },
	]);
});

test('an objection needs a sector that the requested holder delivered and that is still skipped', () => {
	const bench = submitter({ connected: ['store'] });
	prove(bench, Bitfield.of([7]));
	answer(bench, 'other', Bitfield.of([7]));
	answer(bench, 'store', Bitfield.of([8]));
	assert.deepEqual(ownObjections(bench.state), []);
	assert.equal(questions(wait(bench)).length, 1);
	prove(bench, Bitfield.empty);
	answer(bench, 'store', Bitfield.of([7]));
	assert.deepEqual(ownObjections(bench.state), []);
});

test('requests to a holder are small, an epoch apart, and made at most twice per sector', () => {
	const bench = submitter({ connected: ['store'] });
	const skipped = range(100, 100 + QUESTION_SECTORS + 4);
	const asked: number[][] = [];
	let effects = prove(bench, skipped);
	for (let i = 0; i < 8; i++) {
		for (const { sectors } of questions(effects)) asked.push([...sectors]);
		assert.deepEqual(questions(answer(bench, 'store', Bitfield.empty)), [], 'not twice in an epoch');
		effects = wait(bench);
	}
	const most = [...skipped].slice(0, QUESTION_SECTORS);
	const rest = [...skipped].slice(QUESTION_SECTORS);
	assert.deepEqual(asked, [most, rest, most, rest]);
});

test('after one holder the next is asked at once', () => {
	const bench = submitter();
	const [question] = questions(prove(bench, Bitfield.of([7])));
	const [first, then] = question?.peer === bench.id('store') ? ['store', 'other'] : ['other', 'store'];
	assert.equal(questions(answer(bench, first as string, Bitfield.empty))[0]?.peer, bench.id(then as string));
});

test('a local failure does not count as an attempt', () => {
	const bench = submitter({ connected: ['store'] });
	let count = questions(prove(bench, Bitfield.of([7]))).length;
	for (let i = 0; i < 5; i++) {
		answer(bench, 'store', Bitfield.empty, false);
		count += questions(wait(bench)).length;
	}
	assert.equal(count, 6);
});

test('only unbacked skips are checked', () => {
	const bench = submitter();
	const refusal = { kind: 'ref', body: { work: item.id, sectors: Bitfield.of([7]), first: epoch(NOW - 1) } } as const;
	for (const name of ['store', 'other']) bench.receive(name, refusal, NOW);
	assert.deepEqual(questions(prove(bench, Bitfield.of([7]))), []);
	const silent = submitter();
	silent.receive('store', refusal, NOW);
	assert.equal(questions(prove(silent, Bitfield.of([7]))).length, 1);
});

test('skips are checked only by submitters, for partitions in the local view', () => {
	const blind = submitter({ self: 'unknown' });
	assert.deepEqual(questions(prove(blind, Bitfield.of([7]))), []);
	assert.ok(blind.state.results.get(item.id)?.best, 'it has the result');
	const bench = submitter();
	Object.assign(bench.state.config, { roles: ['chain'] });
	assert.deepEqual(questions(prove(bench, Bitfield.of([7]))), []);
});

test('concurrent checks are bounded', () => {
	const partitions = limits.questions + 3;
	const bench = submitter({ partitions });
	const asked = Array.from({ length: partitions }, (_, i) => questions(prove(bench, Bitfield.of([7]), i))).flat();
	assert.equal(asked.length, limits.questions);
});

test('a submitter waits for better-ranked ones to check first', () => {
	const bench = submitter({ connected: ['store'] });
	bench.receive('second', { kind: 'rec', body: idleRecord({ chain: true }) }, NOW);
	const work = bench.state.partitions.get(item.id);
	assert.ok(work !== undefined);
	const rank = availableSubmitters(bench.state, work).indexOf(bench.id('self'));
	assert.equal(availableSubmitters(bench.state, work).length, 2);
	let waited = 0;
	for (let effects = prove(bench, Bitfield.of([7])); questions(effects).length === 0;) {
		effects = see(bench, NOW + ++waited);
	}
	assert.equal(waited, rank * limits.turnEpochs);
	assert.ok(rank > 0, 'the roster of the test ranks this node second');
});

test('skips are not checked once a message is signed', () => {
	const bench = submitter({ connected: ['store'] });
	prove(bench, Bitfield.of([7]));
	const work = bench.state.partitions.get(item.id);
	assert.ok(work !== undefined);
	const params = paramsOf(0, { skipped: Bitfield.of([7]) });
	const submission = { ...messageOf({ sender: senderOf(bench.state, item.miner) }, params), work: item.id };
	const message: Message = addMessage(bench.state, work, submission);
	Object.assign(message, { proofCheck: 'passed', signatureCheck: 'passed' });
	answer(bench, 'store', Bitfield.empty);
	assert.deepEqual(questions(wait(bench)), []);
});

test("a flood of objections from one member does not block another's", () => {
	const bench = submitter({ connected: [] });
	prove(bench, Bitfield.of([7]));
	const object = (name: string, sectors: readonly number[]): void => {
		const objections = sectors.map((sector) => ({
			work: item.id,
			sector: sectorNumber(sector),
			holder: bench.id(name),
		}));
		bench.receive(name, { kind: 'rec', body: idleRecord({ objections }) }, NOW);
	};
	for (let i = 0; i < 8; i++) object('store', [...range(100 + 32 * i, 132 + 32 * i)]);
	const work = bench.state.partitions.get(item.id);
	assert.ok(work !== undefined && objectionsOf(bench.state, work).length < 64);
	object('other', [7]);
	assert.deepEqual([...objectedSectors(bench.state, work)], [7]);
});

test("the submitter does not repeat the holder's own objection", () => {
	const bench = submitter({ connected: ['store'] });
	assert.equal(questions(prove(bench, Bitfield.of([7]))).length, 1);
	const objections = [{ work: item.id, sector: sectorNumber(7), holder: bench.id('store') }];
	bench.receive('store', { kind: 'rec', body: idleRecord({ objections }) }, NOW);
	const effects = answer(bench, 'store', Bitfield.of([7]));
	assert.deepEqual(ownObjections(bench.state), []);
	assert.ok(effects.every((effect) => effect.type !== 'decision' || effect.decision.name !== 'object'));
});
