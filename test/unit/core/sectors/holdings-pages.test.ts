/** Paged holdings, and the extension statements that carry them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeEnvelope, type Envelope } from '../../../../src/codec/mesh/envelope.ts';
import { PAGE_SECTORS } from '../../../../src/codec/mesh/holdings-page.ts';
import { decodeDigest, decodePull, encodeDigest, encodePull } from '../../../../src/codec/mesh/sync.ts';
import type { Effect } from '../../../../src/core/api.ts';
import { holdingsOf } from '../../../../src/core/sectors/index.ts';
import { buildDigest } from '../../../../src/core/sync/digest.ts';
import { buildPull, isEmptyPull, truncatePull } from '../../../../src/core/sync/pull.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { epoch, hex32 } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { CoreBench, MINER, published, seal } from '../../../support/core.ts';
import { decodeSnapshot, encodeSnapshot } from '../../../support/core-snapshot.ts';

const NOW = 100;
const range = (start: number, end: number) => Bitfield.ofRuns([{ start, end }]);
const FIVE_MILLION = range(0, 5_000_000);
const SAMPLE = Bitfield.of([0, 7, PAGE_SECTORS, 4_999_999, 5_000_000]);

/** One member of a mesh of `store`, `relay` and `reader`. */
function member(self: string) {
	const names = ['store', 'relay', 'reader'].map((name) => (name === self ? 'self' : name));
	const bench = new CoreBench(Object.fromEntries(names.map((name) => [name, ['storage', 'chain'] as const])));
	bench.give({ type: 'head', epoch: epoch(NOW) });
	return bench;
}

function deliver(to: CoreBench, envelopes: readonly Envelope[]) {
	for (const raw of envelopes.map(seal)) {
		const { envelope } = decodeEnvelope(raw);
		to.give({ type: 'statement', envelope, raw, relay: envelope.from, ageMs: 0 });
	}
}

/** Runs anti-entropy through the codecs until `to` is up to date. Returns the number of extensions transferred. */
function sync(from: CoreBench, to: CoreBench) {
	let transferred = 0;
	for (let round = 0; round < 20; round++) {
		const wanted = buildPull(to.state, decodeDigest(encodeDigest(buildDigest(from.state))));
		if (isEmptyPull(wanted)) return transferred;
		const pull = decodePull(encodePull(truncatePull(to.state, from.id('self'), wanted)));
		const envelopes = from
			.give({ type: 'pull-asked', request: round, peer: to.id('self'), pull })
			.flatMap((effect) => (effect.type === 'answer-pull' ? effect.statements : []))
			.map(({ statement }) => statement.envelope);
		transferred += envelopes.filter(({ kind }) => kind === 'ext').length;
		deliver(to, envelopes);
	}
	return assert.fail('anti-entropy did not converge');
}

const hold = (bench: CoreBench, sectors: Bitfield) => bench.give({ type: 'holdings', miner: MINER, sectors });
const listed = (bench: CoreBench) => [...(holdingsOf(bench.state, bench.id('store'), MINER)?.intersect(SAMPLE) ?? [])];
const pageKeys = (effects: readonly Effect[]) => published(effects, 'ext').map(({ body }) => 'key' in body && body.key);
const storedKeys = (bench: CoreBench) => [...bench.disk.keys()].filter((key) => key.startsWith('ext/'));
const advance = (bench: CoreBench, to: number) => [
	...bench.give({ type: 'head', epoch: epoch(to) }),
	...bench.second(),
];

test('5 million sectors reach a peer, and a change sends only the changed pages', () => {
	const store = member('store');
	const reader = member('reader');
	deliver(reader, published(hold(store, FIVE_MILLION), 'ext'));
	assert.deepEqual(listed(reader), [0, 7, PAGE_SECTORS, 4_999_999]);
	const change = { added: Bitfield.of([5_000_000]), removed: range(0, PAGE_SECTORS) };
	const effects = store.give({ type: 'holdings-changed', miner: MINER, ...change });
	assert.deepEqual(
		pageKeys(effects).sort((a, b) => a.localeCompare(b)),
		['holdings/1000/0', 'holdings/1000/76'],
	);
	assert.equal(sync(store, reader), 2);
	assert.deepEqual(listed(reader), [PAGE_SECTORS, 4_999_999, 5_000_000]);
});

test('pages survive a restart and a snapshot, and unchanged pages are not sent again', () => {
	const store = member('store');
	const reader = member('reader');
	deliver(reader, published(hold(store, FIVE_MILLION), 'ext'));
	assert.deepEqual(pageKeys([...store.restart(), ...hold(store, FIVE_MILLION), ...advance(store, NOW + 1)]), []);
	reader.restart();
	advance(reader, NOW + 1);
	reader.state = decodeSnapshot(encodeSnapshot(reader.state));
	assert.equal(listed(reader).length, 4);
	assert.equal(storedKeys(reader).length, 77);
});

test('holdings use HOLD whenever they fit, and peers follow each change of form', () => {
	const store = member('store');
	const reader = member('reader');
	const small = Bitfield.of([7]);
	// Alternating sectors fit in 32 KiB, but have more runs than a receiver accepts.
	const alternating = Bitfield.of(Array.from({ length: limits.bitfieldRuns + 1 }, (_, i) => 2 * i));
	for (const sectors of [small, FIVE_MILLION, small, range(0, 2_000_000), alternating]) {
		assert.equal(published(hold(store, sectors), 'hold').length, sectors === small ? 1 : 0);
		sync(store, reader);
		assert.deepEqual(listed(reader), [...sectors.intersect(SAMPLE)]);
	}
});

test('a node that lost its store retracts the pages of its previous run', () => {
	const store = member('store');
	const reader = member('reader');
	const previous = published(hold(store, FIVE_MILLION), 'ext');
	deliver(reader, previous);
	const wiped = member('store');
	hold(wiped, range(0, 2_000_000));
	wiped.second();
	deliver(wiped, previous);
	deliver(reader, published(wiped.second(), 'ext'));
	assert.deepEqual(listed(reader), [0, 7, PAGE_SECTORS]);
});

test('pages are published once the epoch is known, and renewed halfway to their expiry', () => {
	const store = new CoreBench({ self: ['storage', 'chain'] });
	assert.deepEqual(pageKeys(hold(store, FIVE_MILLION)), []);
	const half = NOW + limits.holdingsEpochs / 2;
	assert.deepEqual(
		[NOW, half - 1, half, half + 1].map((at) => pageKeys(advance(store, at)).length),
		[77, 0, 77, 0],
	);
});

test('holdings past the page limit raise an alarm that states the limit', () => {
	const store = member('store');
	const beyond = Bitfield.of(Array.from({ length: limits.holdingsPages + 1 }, (_, i) => i * PAGE_SECTORS)).union(
		FIVE_MILLION,
	);
	const refused = hold(store, beyond);
	assert.deepEqual(pageKeys(refused), []);
	assert.deepEqual(
		refused.flatMap((effect) => (effect.type === 'alarm' ? [[effect.alarm.code, effect.alarm.facts]] : [])),
		[['holdings-too-large', { miner: 'f01000', sectors: beyond.size, maxPages: limits.holdingsPages }]],
	);
	const accepted = hold(store, beyond.subtract(Bitfield.of([limits.holdingsPages * PAGE_SECTORS])));
	assert.equal(pageKeys(accepted).length, limits.holdingsPages);
	assert.ok(accepted.some(({ type }) => type === 'alarm-cleared'));
});

const unknownType = (subject: number, bytes = 3) =>
	({ kind: 'ext', body: { key: `later/${subject}`, expires: epoch(NOW + 10), data: new Uint8Array(bytes) } }) as const;

test('an extension of an unknown type is stored and synced until it expires', () => {
	const relay = member('relay');
	const reader = member('reader');
	// More than one pull answer holds.
	for (let i = 0; i < 40; i++) relay.receive('store', unknownType(i, limits.extensionBytes), NOW);
	relay.restart();
	assert.equal(sync(relay, reader), 40);
	advance(reader, NOW + 9);
	assert.equal(storedKeys(reader).length, 40);
	advance(reader, NOW + 10);
	reader.receive('store', unknownType(0), NOW);
	assert.deepEqual(storedKeys(reader), []);
});

test('a node raises an alarm for a value that exceeds its own quota', () => {
	const store = member('store');
	for (let i = 0; i <= limits.authorExtensions; i++) store.give({ type: 'publish-extension', ...unknownType(i).body });
	assert.deepEqual(store.state.alarms.keys(), [`task-failed/share/${unknownType(limits.authorExtensions).body.key}`]);
});

test('each author has its own quota, and its extensions are deleted when it leaves the roster', () => {
	const reader = member('reader');
	for (let i = 0; i <= limits.authorExtensions; i++) reader.receive('store', unknownType(i), NOW);
	const fitting = Math.floor(limits.authorExtensionBytes / limits.extensionBytes);
	for (let i = 0; i <= fitting; i++) reader.receive('relay', unknownType(i, limits.extensionBytes), NOW);
	assert.equal(storedKeys(reader).length, limits.authorExtensions + fitting);
	reader.give({
		type: 'roster',
		roster: reader.rosterOf({ relay: ['chain'], self: ['chain'] }, 2),
		hash: hex32('44'.repeat(32)),
	});
	reader.second();
	assert.equal(storedKeys(reader).length, fitting);
});

test('unchanged holdings are not encoded again in later epochs', () => {
	const store = member('store');
	let reads = 0;
	const sectors = new Proxy(range(0, limits.bitfieldMembers + 1), {
		get(target, field) {
			if (field === 'bounds') reads++;
			return Reflect.get(target, field);
		},
	});
	hold(store, sectors);
	const initial = reads;
	advance(store, NOW + 1);
	assert.ok(initial > 0);
	assert.equal(reads, initial);
});

test('scattered holdings that exceed a HOLD are not encoded again in every epoch', (t) => {
	const store = member('store');
	const scattered = Bitfield.of(Array.from({ length: 40_000 }, (_, i) => 4 * i));
	assert.equal(pageKeys(hold(store, scattered)).length, 3);
	const runs = t.mock.getter(Bitfield.prototype, 'runs');
	advance(store, NOW + 1);
	assert.equal(runs.mock.calls.filter((call) => call.this === scattered).length, 0);
});
