/** Whose give-ups count, in which order, and for which deadlines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCbor } from '../../../../src/codec/cbor.ts';
import { decodeGiveUp, encodeGiveUp } from '../../../../src/codec/mesh/give-up.ts';
import { givenUp } from '../../../../src/core/sectors/index.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { epoch } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, MINER, OTHER_MINER } from '../../../support/core.ts';

const item = itemOf(0);
const decision = (numbers: number[], changes = {}) => ({
	miner: MINER,
	version: 1,
	undo: false,
	sectors: Bitfield.of(numbers),
	lastClose: item.close,
	...changes,
});

function givenUpAfter(...decisions: readonly (readonly [string, ReturnType<typeof decision>])[]): number[] {
	const bench = new CoreBench({ self: ['submitter'], store: ['storage'], gpu: ['prover'], door: ['bootstrap'] });
	for (const [name, made] of decisions) bench.receive(name, { kind: 'ext', body: encodeGiveUp(made) }, item.challenge);
	bench.restart();
	return [...givenUp(bench.state, { item } as never, Bitfield.of([0, 1, 2, 3]))];
}

test('the highest version decides each sector in any order of arrival, and an undo wins a tie', () => {
	const decisions = [
		['store', decision([0, 1, 2])],
		['gpu', decision([1, 2], { version: 2, undo: true })],
		['store', decision([1], { version: 2 })],
		['gpu', decision([2], { version: 3 })],
	] as const;
	assert.deepEqual(givenUpAfter(...decisions), [0, 2]);
	assert.deepEqual(givenUpAfter(...decisions.toReversed()), [0, 2]);
});

test('a give-up counts only for its miner, from a node of that miner, and up to its last close', () => {
	assert.deepEqual(givenUpAfter(['store', decision([1], { miner: OTHER_MINER })]), []);
	assert.deepEqual(givenUpAfter(['door', decision([1])]), []);
	assert.deepEqual(givenUpAfter(['store', decision([1], { lastClose: epoch(item.close - 1) })]), []);
});

test('the largest give-up fits in an extension, and malformed data is ignored', () => {
	const step = 2 ** 40;
	const runs = Array.from({ length: limits.giveUpRuns }, (_, i) => ({ start: i * step, end: i * step + 200 }));
	const largest = decision([], { sectors: Bitfield.ofRuns(runs), version: Date.UTC(2100, 0) });
	const extension = encodeGiveUp(largest);
	assert.ok(extension.data.length <= limits.extensionBytes);
	assert.deepEqual(decodeGiveUp(extension), largest);
	for (const data of [new Uint8Array(), encodeCbor([1, 2]), Uint8Array.of(0xff)]) {
		assert.equal(decodeGiveUp({ ...extension, data }), null);
	}
});
