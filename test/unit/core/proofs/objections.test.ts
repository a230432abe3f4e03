/** When a storage node objects to skips and retracts refusals. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeRecord } from '../../../../src/codec/mesh/record.ts';
import type { Effect } from '../../../../src/core/api.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { type SectorNumber, sectorNumber, type WorkId } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { decided, itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE as challenge, MINER, published } from '../../../support/core.ts';
import { dueOf, secondsOf } from '../../../support/submit-bench.ts';
import { receiveResult, resultOf, showChain } from '../events.ts';

const NOW = 190;
const all = Bitfield.of([0, 1, 2, 3]);

/** A storage node that has read four sectors of each partition. */
function storage(partitions: number, open = all): CoreBench {
	const made = new CoreBench({ self: ['storage', 'chain'], p: ['prover'], other: ['storage'] });
	for (let i = 0; i < 24; i++) made.second();
	made.give({ type: 'holdings', miner: MINER, sectors: all });
	see(made, NOW, partitions);
	made.give({ type: 'manifest-held', root: itemOf(0).sectorRoot, sectors: all });
	for (let i = 0; i < partitions; i++) made.give({ type: 'opened', work: itemOf(i).id, ok: open, failed: [] });
	return made;
}

function see(made: CoreBench, at: number, partitions: number): readonly Effect[] {
	const due = Array.from({ length: partitions }, (_, i) => dueOf(i));
	return showChain(made, at, [{ challenge, due, posted: Bitfield.empty }]);
}

/** Delivers a verified result that skips these sectors. */
function prove(made: CoreBench, partition: number, skipped: Bitfield): readonly Effect[] {
	return receiveResult(made, 'p', resultOf(itemOf(partition).id, { skipped }), NOW);
}

function told(effects: readonly Effect[]): readonly NodeRecord[] {
	return published(effects, 'rec').flatMap((envelope) => (envelope.kind === 'rec' ? [envelope.body] : []));
}

test('each skipped sector gets one objection, however many partitions have skips', () => {
	const items = limits.recordObjections;
	const made = storage(items);
	const effects = Array.from({ length: items }, (_, i) => prove(made, i, all.subtract(Bitfield.of([3])))).flat();
	effects.push(...secondsOf(made, 5));
	assert.equal(decided(effects, 'object').length, items);
	const later = secondsOf(made, 60);
	assert.deepEqual(decided(later, 'object'), []);
	assert.ok(told(later).length <= 3, 'nothing new is told');
});

test('objections that do not fit in one record are published in rotation', () => {
	const items = limits.recordObjections;
	const made = storage(items);
	for (let i = 0; i < items; i++) prove(made, i, all.subtract(Bitfield.of([3])));
	const seen = new Set<WorkId>();
	for (let minutes = 0; minutes < 60 && seen.size < items; minutes++) {
		for (const { objections } of told(secondsOf(made, 30))) {
			assert.ok(objections.length <= limits.recordObjections);
			for (const { work } of objections) seen.add(work);
		}
	}
	assert.equal(seen.size, items);
});

test('published objections follow the skips of the best result', () => {
	const made = storage(1);
	const sectors = (effects: readonly Effect[]): readonly SectorNumber[] | undefined =>
		told(effects)
			.at(-1)
			?.objections.map(({ sector }) => sector);
	assert.deepEqual(sectors([...prove(made, 0, Bitfield.of([0, 1, 2])), ...made.second()]), [0, 1, 2]);
	const better = [...prove(made, 0, Bitfield.of([1])), ...made.second()];
	assert.deepEqual(sectors(better), [1]);
	assert.deepEqual(decided(better, 'object'), [], 'it was said of this sector already');
	assert.deepEqual(sectors([...prove(made, 0, Bitfield.empty), ...made.second()]), []);
	const other = storage(1);
	prove(other, 0, Bitfield.of([0, 1]));
	other.second();
	const moved = [...prove(other, 0, Bitfield.of([3])), ...other.second()];
	assert.equal(decided(moved, 'object').length, 1);
	assert.deepEqual(sectors(moved), [sectorNumber(3)]);
});

test('a refusal is retracted when the sector becomes readable', () => {
	const made = storage(1, Bitfield.empty);
	const { id } = itemOf(0);
	const failed = [1, 2].map((sector) => ({ sector: sectorNumber(sector), code: 'unreadable' }));
	made.give({ type: 'opened', work: id, ok: Bitfield.empty, failed });
	see(made, NOW + 1, 1);
	const refusals = (): readonly number[] => [
		...(made.state.refusals.get(id)?.get(made.id('self'))?.envelope.body.sectors ?? []),
	];
	const [refusal] = published(made.give({ type: 'opened', work: id, ok: Bitfield.empty, failed }), 'ref');
	assert.deepEqual(refusals(), [1, 2]);
	for (const ok of [Bitfield.of([1]), Bitfield.of([2])]) {
		const [newer] = published(made.give({ type: 'opened', work: id, ok, failed: [] }), 'ref');
		assert.ok(newer !== undefined && newer.kind === 'ref' && refusal?.kind === 'ref');
		const left = [...refusal.body.sectors.subtract(ok).intersect(newer.body.sectors)];
		assert.deepEqual(refusals(), left);
		// A peer's retraction has the same effect here.
		made.receive('other', { kind: 'ref', body: refusal.body }, NOW + 1);
		made.receive('other', { kind: 'ref', body: newer.body }, NOW + 1);
		const theirs = made.state.refusals.get(id)?.get(made.id('other'));
		assert.deepEqual([...(theirs?.envelope.body.sectors ?? [])], left);
	}
	assert.deepEqual(refusals(), []);
});
