import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePages } from '../../../../src/codec/mesh/holdings-page.ts';
import { workItem } from '../../../../src/codec/mesh/work-id.ts';
import type { SectorFault } from '../../../../src/core/api.ts';
import { holdersOf, holdingsOf } from '../../../../src/core/sectors/index.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { actorId, epoch, hex32, partitionIndex, sectorNumber } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import type { Role } from '../../../../src/domain/roster.ts';
import type { DuePartition } from '../../../../src/domain/work.ts';
import { CoreBench, DUE_CHALLENGE as challenge, MINER, OTHER_MINER, published } from '../../../support/core.ts';
import { fc } from '../../../support/seeded.ts';
import { of } from '../../../support/submit-bench.ts';
import { showView } from '../events.ts';

const sectors = Bitfield.of([1, 2, 3, 4]);

test('unchanged holdings are republished before they expire', () => {
	const bench = new CoreBench({ store: ['storage', 'chain'], other: ['prover'] });
	bench.give({ type: 'head', epoch: epoch(100) });
	assert.equal(published(bench.give({ type: 'holdings', miner: MINER, sectors }), 'hold').length, 1);
	assert.equal(published(bench.second(), 'hold').length, 0);
	bench.give({ type: 'head', epoch: epoch(100 + limits.holdingsEpochs / 2 - 1) });
	assert.equal(published(bench.second(), 'hold').length, 0);
	bench.give({ type: 'head', epoch: epoch(100 + limits.holdingsEpochs / 2) });
	const [again] = published(bench.second(), 'hold');
	assert.equal(again?.epoch, 100 + limits.holdingsEpochs / 2);
	assert.equal(published(bench.second(), 'hold').length, 0);
});

test('holdings published without an epoch are republished once it is known', () => {
	const bench = new CoreBench({ store: ['storage', 'chain'], other: ['prover'] });
	assert.equal(published(bench.give({ type: 'holdings', miner: MINER, sectors }), 'hold')[0]?.epoch, -1);
	assert.equal(published(bench.second(), 'hold').length, 0);
	bench.give({ type: 'head', epoch: epoch(100) });
	assert.equal(published(bench.second(), 'hold')[0]?.epoch, 100);
	assert.equal(published(bench.second(), 'hold').length, 0);
});

test('peer holdings last seven days, counted from the first known epoch if they are undated', () => {
	const bench = new CoreBench({ self: ['chain'], dated: ['storage'], undated: ['storage'] });
	bench.receive('dated', { kind: 'hold', body: { miner: MINER, sectors } }, 100);
	bench.receive('undated', { kind: 'hold', body: { miner: MINER, sectors } }, -1);
	bench.give({ type: 'head', epoch: epoch(101) });
	bench.second();
	const counting = (at: number): readonly boolean[] => {
		bench.give({ type: 'head', epoch: epoch(at) });
		return ['dated', 'undated'].map((name) => holdingsOf(bench.state, bench.id(name), MINER) !== null);
	};
	assert.deepEqual(counting(100 + limits.holdingsEpochs), [true, true]);
	assert.deepEqual(counting(101 + limits.holdingsEpochs), [false, true]);
	assert.deepEqual(counting(102 + limits.holdingsEpochs), [false, false]);
});

test('the cached holders of a set of sectors follow every change of the holdings, the roster and the epoch', async () => {
	const members = { self: ['storage', 'chain'], a: ['storage'], b: ['storage'] };
	const change = fc.record({
		kind: fc.constantFrom('own', 'hold', 'page', 'roster', 'head'),
		name: fc.constantFrom('a', 'b'),
		miner: fc.constantFrom(MINER, OTHER_MINER),
		held: fc.constantFrom(Bitfield.of([2]), Bitfield.of([9])),
	});
	const play = (changes): void => {
		const bench = new CoreBench(members);
		let now = 100;
		bench.give({ type: 'head', epoch: epoch(now) });
		for (const [step, { kind, name, miner, held }] of changes.entries()) {
			const page = { key: `holdings/${miner}/0`, expires: now + 1, data: encodePages(held, 1).get(0) };
			const roster = bench.rosterOf({ ...members, [name]: held.has(2) ? ['storage'] : ['prover'] }, 2 + step);
			if (kind === 'own') bench.give({ type: 'holdings', miner, sectors: held });
			if (kind === 'hold') bench.receive(name, { kind: 'hold', body: { miner, sectors: held } }, now);
			if (kind === 'page') bench.receive(name, { kind: 'ext', body: page }, now);
			if (kind === 'roster') bench.give({ type: 'roster', roster, hash: hex32(String(step).padStart(64, '0')) });
			if (kind === 'head') now += limits.holdingsEpochs + 1;
			bench.give({ type: 'head', epoch: epoch(now) });
			const ids = Object.keys(members).map((one) => bench.id(one));
			for (const asked of [MINER, miner, MINER]) {
				const direct = ids.filter((id) => holdingsOf(bench.state, id, asked)?.intersect(sectors).size > 0);
				assert.deepEqual(holdersOf(bench.state, asked, sectors), direct.sort());
			}
		}
	};
	await fc.assert(fc.property(fc.array(change, { minLength: 10 }), play), { numRuns: 50 });
});

const kept = (bench: CoreBench): readonly string[] => [...bench.disk.keys()].filter((key) => key.startsWith('h/'));

test('holdings of miners that the roster does not name are not kept', () => {
	const bench = new CoreBench({ self: ['prover'], liar: ['storage'] });
	for (const miner of [MINER, actorId(5000), actorId(5001)]) {
		bench.receive('liar', { kind: 'hold', body: { miner, sectors } }, 100);
	}
	assert.deepEqual(kept(bench), [`h/${bench.id('liar')}/${MINER}`]);
});

test("one member's holdings cannot exceed its memory quota", () => {
	const bench = new CoreBench({ self: ['prover'], liar: ['storage'], store: ['storage'] });
	const miners = Array.from({ length: 10 }, (_, i) => ({ miner: actorId(5000 + i), sender: `f1${i}` }));
	const roster = { ...bench.state.roster.roster, version: 2, miners };
	bench.give({ type: 'roster', roster, hash: hex32('44'.repeat(32)) });
	const scattered = Bitfield.of(Array.from({ length: limits.bitfieldRuns }, (_, i) => 2 * i));
	for (const { miner } of miners) bench.receive('liar', { kind: 'hold', body: { miner, sectors: scattered } }, 100);
	assert.equal(kept(bench).length, limits.holdingsRuns / limits.bitfieldRuns);
	// New holdings for a miner replace the old ones, and each member has its own quota.
	bench.receive('liar', { kind: 'hold', body: { miner: actorId(5000), sectors } }, 100);
	for (const name of ['liar', 'store'])
		bench.receive(name, { kind: 'hold', body: { miner: actorId(5009), sectors } }, 100);
	assert.equal(kept(bench).length, limits.holdingsRuns / limits.bitfieldRuns + 2);
});

test('holdings are deleted when their member loses the role or the miner', () => {
	const members = { self: ['prover'], store: ['storage'], other: ['storage'] } as const;
	const bench = new CoreBench(members);
	for (const name of ['store', 'other']) {
		for (const miner of [MINER, OTHER_MINER]) bench.receive(name, { kind: 'hold', body: { miner, sectors } }, 100);
	}
	const roster = bench.rosterOf({ ...members, other: ['prover'] }, 2);
	const miners = roster.miners.filter(({ miner }) => miner === MINER);
	bench.give({ type: 'roster', roster: { ...roster, miners }, hash: hex32('44'.repeat(32)) });
	assert.deepEqual(kept(bench), [`h/${bench.id('store')}/${MINER}`]);
	assert.equal(bench.state.holdings.statements.size, 1);
});

const due: DuePartition = { partition: partitionIndex(0), sectorCount: 4, sectorRoot: hex32('33'.repeat(32)) };
const work = workItem('corenet', challenge, due);
const missing = (...numbers: number[]): SectorFault[] =>
	numbers.map((number) => ({ sector: sectorNumber(number), code: 'missing' }));

function storageWithItem(more: Readonly<Record<string, readonly Role[]>> = {}): CoreBench {
	const bench = new CoreBench({ store: ['storage', 'chain'], other: ['prover'], ...more });
	bench.give({ type: 'head', epoch: epoch(165) });
	bench.give({ type: 'holdings', miner: MINER, sectors });
	bench.receive('other', { kind: 'hold', body: { miner: MINER, sectors } }, 165);
	showView(bench, 165, [{ challenge, due: [due], posted: null }]);
	return bench;
}

test('sectors stay on the prefetch list after they were read or failed', () => {
	const bench = storageWithItem();
	const [order] = of(bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors }), 'prefetch');
	assert.deepEqual(order?.type === 'prefetch' && order.works.map((entry) => [...entry.sectors]), [[1, 2, 3, 4]]);
	const told = bench.give({ type: 'opened', work: work.id, ok: Bitfield.of([1, 2, 3]), failed: missing(4) });
	assert.deepEqual(of(told, 'prefetch'), []);
});

test('nothing is prefetched for a partition that the local full node contradicts', () => {
	const bench = storageWithItem({ liar: ['chain'] });
	const truly = bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors });
	assert.equal(truly.filter(({ type }) => type === 'prefetch').length, 1);
	const items = [{ ...due, partition: partitionIndex(7) }];
	const falsely = bench.receive('liar', { kind: 'ann', body: { challenge, items } }, 165);
	assert.deepEqual(of([...falsely, ...bench.second()], 'prefetch'), []);
});

test('the first failure of one sector does not spoil the refusal of another', () => {
	const bench = storageWithItem();
	bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors });
	bench.give({ type: 'opened', work: work.id, ok: Bitfield.empty, failed: missing(1) });
	bench.give({ type: 'head', epoch: epoch(166) });
	const both = bench.give({ type: 'opened', work: work.id, ok: Bitfield.empty, failed: missing(1, 2) });
	const bodies = (effects: typeof both) =>
		published(effects, 'ref').map(({ body }) =>
			'sectors' in body && 'first' in body ? [[...body.sectors], body.first] : [],
		);
	assert.deepEqual(bodies(both), [[[1], 165]]);
	bench.give({ type: 'head', epoch: epoch(167) });
	const rest = bench.give({ type: 'opened', work: work.id, ok: Bitfield.empty, failed: missing(2) });
	assert.deepEqual(bodies(rest), [[[1, 2], 166]]);
	assert.deepEqual(
		[...(bench.state.refusals.get(work.id)?.get(bench.id('store'))?.envelope.body.sectors ?? [])],
		[1, 2],
	);
});
