/** Restoring the state after a crash. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resultHash } from '../../../../src/codec/mesh/work-id.ts';
import type { Effect } from '../../../../src/core/api.ts';
import { createState, type State, step } from '../../../../src/core/poster.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { isPosterError } from '../../../../src/domain/errors.ts';
import { type Hex32, hex32 } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { ClaimBench, decided, itemOf, leaseOf } from '../../../support/claim-bench.ts';
import { published } from '../../../support/core.ts';
import { receiveResult, resultOf } from '../events.ts';

const item = itemOf(0);
const result = resultOf(item.id, { fill: 3 });
const hash = resultHash(result.proof, result.skipped);

/** The store of a node that had a verified result from p. */
function diskWithResult() {
	const bench = new ClaimBench({ others: 1 });
	bench.give({ type: 'slots', slots: [] });
	bench.announce(item);
	receiveResult(bench, 'p', result, 165);
	assert.ok(bench.disk.has(`r/${item.id}`));
	return { bench, disk: [...bench.disk].sort(([a], [b]) => (a < b ? -1 : 1)) };
}

function start(): { readonly state: State; readonly effects: readonly Effect[] } {
	const { bench, disk } = diskWithResult();
	const state = createState(bench.state.config, disk);
	const { after } = step(state, { type: 'tick' }, 250);
	const held = step(state, { type: 'manifest-held', root: item.sectorRoot, sectors: Bitfield.of([0, 1, 2, 3]) }, 250);
	return { state, effects: [...after, ...held.after] };
}

test('a stored result is verified again before it is used', () => {
	for (const verdict of ['good', 'bad'] as const) {
		const { state, effects } = start();
		const best = () => state.results.get(item.id)?.best ?? null;
		assert.equal(best(), null);
		assert.equal(effects.filter(({ type }) => type === 'verify').length, 1);
		const [record] = published(effects, 'rec');
		assert.ok(record?.kind === 'rec' && record.body.have.length === 0, 'it is not told of before');
		step(state, { type: 'verified', work: item.id, hash, verdict }, 500);
		assert.equal(best() !== null, verdict === 'good');
	}
});

test('the first record after a crash releases all leases', () => {
	const bench = new ClaimBench({ others: 1 });
	const own = bench.itemOfRank(0);
	assert.equal(decided(bench.announce(own), 'claim').length, 1);
	const state = createState(bench.state.config, [...bench.disk]);
	const records = published(step(state, { type: 'tick' }, 250).after, 'rec');
	assert.equal(records.length, 1);
	for (const record of records) assert.ok(record.kind === 'rec' && record.body.leases.length === 0);
	// The next claim must use a higher term than the lease that peers saw.
	assert.equal(state.claims.get(own.id)?.term, 1);
	assert.equal(leaseOf(own).term, 1);
});

test('a damaged entry is reported with its key', () => {
	const { bench, disk } = diskWithResult();
	for (const prefix of ['a/', 'r/', 'q', 'i']) {
		const torn = disk.map(([key, value]): [string, Uint8Array] => [
			key,
			key.startsWith(prefix) ? Uint8Array.of(0xff, 0x01) : value,
		]);
		assert.throws(
			() => createState(bench.state.config, torn),
			(error) => isPosterError(error, 'store-damaged') && error.message.includes(prefix),
			prefix,
		);
	}
});

test('statements from another network are not restored', () => {
	const { bench, disk } = diskWithResult();
	const { config } = bench.state;
	const moved = { ...config, network: 'elsewhere', roster: { ...config.roster, network: 'elsewhere' } };
	assert.equal(createState(config, disk).partitions.size, 1);
	const state = createState(moved, disk);
	assert.equal(state.partitions.size, 0);
	assert.ok(state.identity.incarnation > bench.state.identity.incarnation, 'but the identity goes on');
});

/** Runs a node on the store, and reports the keys and manifests that it deletes. */
function livesOn(disk: ReadonlyMap<string, Uint8Array>, seconds: number, roots: readonly Hex32[] = []) {
	const { config } = new ClaimBench().state;
	const state = createState(
		config,
		[...disk].sort(([a], [b]) => (a < b ? -1 : 1)),
	);
	const deleted: string[] = [];
	const forgotten: string[] = [];
	const steps = [step(state, { type: 'tick' }, 0)];
	for (const root of roots) steps.push(step(state, { type: 'manifest-held', root, sectors: Bitfield.of([1]) }, 0));
	for (let now = limits.tickMs; now <= seconds * 1_000; now += limits.tickMs) {
		steps.push(step(state, { type: 'tick' }, now));
	}
	for (const { persist, after } of steps) {
		for (const write of persist) if (write.type === 'del') deleted.push(write.key);
		for (const effect of after) if (effect.type === 'forget-manifest') forgotten.push(effect.root);
	}
	return { state, deleted, forgotten };
}

test('orphaned entries are deleted, and no others', () => {
	const { bench } = diskWithResult();
	const { id } = item;
	bench.give({ type: 'holdings', miner: item.miner, sectors: Bitfield.of([1]) });
	const disk = new Map(bench.disk);
	const whole = livesOn(disk, 3);
	assert.deepEqual(whole.deleted, []);
	for (const key of disk.keys()) if (key.startsWith('a/')) disk.delete(key);
	const { deleted } = livesOn(disk, 3);
	assert.deepEqual(deleted, [`r/${id}`]);
});

test('only manifests without a partition are deleted', () => {
	const nameless = hex32('44'.repeat(32));
	const { bench } = diskWithResult();
	const seconds = limits.namelessManifestMs / 1_000 + 5;
	const { state, forgotten } = livesOn(bench.disk, seconds, [nameless, item.sectorRoot]);
	assert.deepEqual(forgotten, [nameless]);
	assert.deepEqual(state.manifests.keys(), [item.sectorRoot]);
});

test("manifests are kept while a large deadline's view is still being read", () => {
	const { bench } = diskWithResult();
	assert.deepEqual(livesOn(bench.disk, 600, [hex32('44'.repeat(32))]).forgotten, []);
});

test('distrust survives a restart, but not a change of verifying keys', () => {
	const { bench } = diskWithResult();
	bench.announce(itemOf(1));
	receiveResult(bench, 'p', resultOf(itemOf(1).id, { fill: 4 }), 165, 'bad');
	const { config } = bench.state;
	const trusts = (keys: Hex32): boolean => {
		const state = createState({ ...config, keys }, bench.disk);
		return (state.peers.get(bench.id('p'))?.distrustedUntil ?? -1) < 0;
	};
	assert.equal(trusts(config.keys as Hex32), false);
	assert.equal(trusts(hex32('77'.repeat(32))), true);
});
