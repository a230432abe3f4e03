/** What backs a skip, and who may reopen a partition. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect } from '../../../../src/core/api.ts';
import { backedSkips } from '../../../../src/core/proofs/index.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { isPosterError } from '../../../../src/domain/errors.ts';
import { epoch, sectorNumber } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { decided, itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE as challenge, idleRecord, MINER, published } from '../../../support/core.ts';
import { runs } from '../../../support/runs.ts';
import { fc } from '../../../support/seeded.ts';
import { dueOf } from '../../../support/submit-bench.ts';
import { receiveResult, resultOf, showView } from '../events.ts';

const all = Bitfield.of([0, 1, 2, 3]);
const item = itemOf(0);
const NOW = 190;

/** A prover with one slot, two storage nodes, a dishonest prover, and a partition of four sectors. */
function bench(): CoreBench {
	const made = new CoreBench({
		self: ['prover', 'chain'],
		store: ['storage'],
		other: ['storage'],
		liar: ['prover'],
		sub: ['submitter'],
	});
	for (let i = 0; i < 24; i++) made.second();
	see(made);
	return made;
}

/** Adds the partition to the local view. */
function see(made: CoreBench): void {
	made.give({ type: 'head', epoch: epoch(NOW) });
	made.give({ type: 'slots', slots: [] });
	showView(made, NOW, [{ challenge, due: [dueOf(0)], posted: Bitfield.empty }]);
	made.give({ type: 'manifest-held', root: item.sectorRoot, sectors: all });
}

const hold = (made: CoreBench, name: string, sectors: Bitfield): readonly Effect[] =>
	made.receive(name, { kind: 'hold', body: { miner: MINER, sectors } }, NOW);
const refuse = (made: CoreBench, name: string, sectors: Bitfield, first = NOW - 1, said = NOW): readonly Effect[] =>
	made.receive(name, { kind: 'ref', body: { work: item.id, sectors, first: epoch(first) } }, said);
const backed = (made: CoreBench, sectors: Bitfield = all): readonly number[] => {
	const work = made.state.partitions.get(item.id);
	assert.ok(work !== undefined);
	return [...backedSkips(made.state, work, sectors)];
};

test('a skip is backed only when every holder has refused the sector', async () => {
	const subset = fc.subarray([0, 1, 2, 3]).map((numbers) => Bitfield.of(numbers));
	await fc.assert(
		fc.property(subset, subset, subset, subset, (store, other, storeRefuses, otherRefuses) => {
			const made = bench();
			if (store.size > 0) hold(made, 'store', store);
			if (other.size > 0) hold(made, 'other', other);
			if (storeRefuses.size > 0) refuse(made, 'store', storeRefuses);
			if (otherRefuses.size > 0) refuse(made, 'other', otherRefuses);
			// It does not matter whether the holders are connected or present.
			made.give({ type: 'connected', peer: made.id('store') });
			const expected = [0, 1, 2, 3].filter((sector) => {
				const holders = [
					{ holds: store.has(sector), refuses: storeRefuses.has(sector) },
					{ holds: other.has(sector), refuses: otherRefuses.has(sector) },
				].filter(({ holds }) => holds);
				return holders.length > 0 && holders.every(({ refuses }) => refuses);
			});
			assert.deepEqual(backed(made), expected);
		}),
		{ numRuns: runs(30) },
	);
});

test('in a large mesh, a member that only stores leaves the skip alarms to others, but objects for its own sectors', () => {
	const others = Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`p${index}`, ['prover']]));
	const made = new CoreBench({ self: ['storage', 'chain'], ...others });
	see(made);
	receiveResult(made, 'p0', resultOf(item.id, { skipped: Bitfield.of([1, 2]) }), NOW);
	assert.deepEqual(made.state.alarms.keys(), [`many-skips/${item.id}`, `unbacked-skip/${item.id}`]);
	made.give({ type: 'roster', roster: made.rosterOf({ self: ['storage'], ...others }, 2), hash: item.sectorRoot });
	made.give({ type: 'opened', work: item.id, ok: Bitfield.of([2]), failed: [] });
	const records = published([...made.second(), ...made.second()], 'rec');
	assert.deepEqual(made.state.alarms.keys(), []);
	assert.deepEqual(records.at(-1).body.objections, [{ work: item.id, sector: 2, holder: made.id('self') }]);
});

test('an absent holder never backs a skip', () => {
	const made = bench();
	hold(made, 'store', all);
	hold(made, 'other', all);
	made.receive('other', { kind: 'rec', body: idleRecord() }, NOW);
	made.give({ type: 'disconnected', peer: made.id('other'), cause: 'reset' });
	made.give({ type: 'probed', peer: made.id('other'), alive: false });
	refuse(made, 'store', all);
	for (let i = 0; i < 200; i++) made.second();
	assert.deepEqual(backed(made), []);
});

test('a refusal needs the storage role and failures in two epochs', () => {
	const made = bench();
	hold(made, 'store', all);
	refuse(made, 'store', all, NOW, NOW);
	assert.deepEqual(backed(made), []);
	refuse(made, 'liar', all);
	hold(made, 'liar', all);
	assert.deepEqual(backed(made), []);
	refuse(made, 'store', all);
	assert.deepEqual(backed(made), [0, 1, 2, 3]);
});

/** Delivers a result that skips sector 1, then a member's objection that names the holder. */
function reopened(made: CoreBench, by: string, holder: string): readonly Effect[] {
	receiveResult(made, 'liar', resultOf(item.id, { skipped: Bitfield.of([1]) }), NOW);
	return objectTo(made, by, holder);
}

function objectTo(made: CoreBench, by: string, holder: string): readonly Effect[] {
	const objection = { work: item.id, sector: sectorNumber(1), holder: made.id(holder) };
	return [...made.receive(by, { kind: 'rec', body: idleRecord({ objections: [objection] }) }, NOW), ...made.second()];
}

test('only the holder or a submitter may object', () => {
	assert.equal(decided(reopened(bench(), 'store', 'store'), 'reopen').length, 1);
	assert.equal(decided(reopened(bench(), 'sub', 'store'), 'reopen').length, 1);
	assert.deepEqual(decided(reopened(bench(), 'liar', 'store'), 'reopen'), []);
	assert.deepEqual(decided(reopened(bench(), 'sub', 'liar'), 'reopen'), []);
});

/** Reopens the partition for a sector that is not delivered, and that its holder then refuses unless `isSilent`. */
function inVain(made: CoreBench, isSilent = false): readonly Effect[] {
	hold(made, 'store', all);
	made.give({ type: 'connected', peer: made.id('store') });
	reopened(made, 'store', 'store');
	const [claim] = decided([...made.give({ type: 'slots', slots: ['slot0'] }), ...made.second()], 'claim');
	assert.equal(claim?.reason, 'reopened');
	if (!isSilent) refuse(made, 'store', Bitfield.of([1]));
	const store = made.id('store');
	const failed = [{ sector: sectorNumber(1), code: 'missing' }];
	let effects: readonly Effect[] = [];
	for (let i = 0; i < 100 && decided(effects, 'release').length === 0; i++) {
		effects = [
			...made.give({ type: 'gathered', work: item.id, peer: store, ok: Bitfield.empty, failed }),
			...made.give({ type: 'gather-ended', work: item.id, peer: store, code: null }),
			...made.second(),
		];
	}
	return effects;
}

test('a spent objection does not reopen the partition again', () => {
	const made = bench();
	assert.equal(decided(inVain(made), 'release')[0]?.reason, 'objection-unfounded');
	const again = [...objectTo(made, 'store', 'store'), ...made.second(), ...hold(made, 'store', all), ...made.second()];
	assert.deepEqual(decided(again, 'claim'), []);
	assert.deepEqual(decided(again, 'reopen'), []);
});

test('an objection to a sector that nobody refused is tried again after a pause', () => {
	const made = bench();
	inVain(made, true);
	const seconds = (ms: number) => Array.from({ length: ms / 1_000 }, () => made.second()).flat();
	assert.deepEqual(decided(seconds(limits.gatherPauseMs - 2_000), 'claim'), []);
	assert.equal(decided(seconds(4_000), 'claim')[0]?.reason, 'reopened');
});

test('an objection stays spent after a restart, and another holder can still object', () => {
	const made = bench();
	inVain(made);
	const kept = `o/${item.id}`;
	assert.ok(made.disk.has(kept));
	made.restart();
	see(made);
	hold(made, 'store', all);
	hold(made, 'other', all);
	assert.deepEqual(decided(reopened(made, 'store', 'store'), 'reopen'), []);
	assert.equal(decided(objectTo(made, 'other', 'other'), 'reopen').length, 1);

	for (const key of made.disk.keys()) if (key.startsWith('a/')) made.disk.delete(key);
	made.restart();
	for (let i = 0; i < 3; i++) made.second();
	assert.equal(made.disk.has(kept), false, 'what names no item is deleted');
});

test('a damaged stored objection is reported with its key', () => {
	const made = bench();
	inVain(made);
	made.disk.set(`o/${item.id}`, Uint8Array.of(0xff));
	assert.throws(
		() => made.restart(),
		(error) => isPosterError(error, 'store-damaged') && error.message.includes(`o/${item.id}`),
	);
});

test('retiring a partition deletes its objections', () => {
	const made = bench();
	inVain(made);
	made.now += 80 * 30_000;
	made.give({ type: 'head', epoch: epoch(challenge.close + limits.retentionEpochs + 1) });
	for (let i = 0; i < 3; i++) made.second();
	assert.equal(made.state.partitions.size, 0);
	assert.deepEqual(
		[...made.disk.keys()].filter((key) => key.startsWith('o/')),
		[],
	);
});

test('a refusal from a previous run is retracted when the sector becomes readable', () => {
	const made = new CoreBench({ self: ['storage', 'chain'], p: ['prover'] });
	const begin = (): void => {
		for (let i = 0; i < 24; i++) made.second();
		made.give({ type: 'holdings', miner: MINER, sectors: all });
		see(made);
	};
	const refused = (effects: readonly Effect[]): readonly (readonly number[])[] =>
		published(effects, 'ref').flatMap((envelope) => (envelope.kind === 'ref' ? [[...envelope.body.sectors]] : []));
	const failed = [{ sector: sectorNumber(1), code: 'missing' }];
	const opened = (ok: Bitfield): readonly Effect[] =>
		made.give({ type: 'opened', work: item.id, ok, failed: ok.has(1) ? [] : failed });
	begin();
	opened(Bitfield.of([0, 2, 3]));
	made.give({ type: 'head', epoch: epoch(NOW + 1) });
	assert.deepEqual(refused(opened(Bitfield.empty)), [[1]]);
	made.restart();
	begin();
	assert.deepEqual(refused(opened(all)), [[]]);
});
