import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeManifest, manifestRoot } from '../../../../../src/codec/mesh/manifest.ts';
import type { EventOf } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { type Hex32, hex32, type NodeId, nodeId } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { MANIFEST_PROTOCOL, ManifestExchange } from '../../../../../src/node/proving/chain/manifest-exchange.ts';
import { ManifestStore } from '../../../../../src/node/proving/chain/manifest-store.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { fakeManifest } from '../../../../support/work-items.ts';

const manifest = fakeManifest(3, 4, 9);
const bytes = encodeManifest(manifest);
const root = manifestRoot(bytes);

function setUp() {
	const peers = new Map<NodeId, MemoryStreams>();
	const streams = new MemoryStreams(nodeId('me'), (peer) => peers.get(peer));
	const store = new MemoryStore();
	const manifestStore = new ManifestStore(store);
	const log = memoryLog();
	const events: EventOf<'manifest-held' | 'manifest-failed'>[] = [];
	const exchange = new ManifestExchange({ streams, manifestStore, log }, { enqueue: (event) => events.push(event) });
	const peer = (name: string): MemoryStreams => {
		const made = new MemoryStreams(nodeId(name), () => streams);
		peers.set(nodeId(name), made);
		return made;
	};
	const answering = (name: string, answer: Uint8Array): NodeId => {
		peer(name).onCall(MANIFEST_PROTOCOL, 32, async () => answer);
		return nodeId(name);
	};
	/** A peer that serves the manifest with the real handler. */
	const holding = async (name: string): Promise<NodeId> => {
		const theirs = new ManifestStore(new MemoryStore());
		await theirs.put(manifest);
		new ManifestExchange({ streams: peer(name), manifestStore: theirs, log }, { enqueue: () => assert.fail() }).serve();
		return nodeId(name);
	};
	const fetch = (of: Hex32, ...from: readonly NodeId[]) => exchange.fetch({ type: 'fetch-manifest', root: of, from });
	return { answering, holding, fetch, events, manifestStore, store, exchange };
}

test('a fetch skips peers that serve wrong bytes, lack the manifest or are down', async () => {
	const { answering, holding, fetch, events, manifestStore } = setUp();
	const from = [
		nodeId('gone'),
		answering('lacks', new Uint8Array(0)),
		answering('lies', encodeManifest(fakeManifest(3, 4))),
		answering('floods', new Uint8Array(limits.manifestBytes + 1)),
		await holding('has'),
	];
	await fetch(root, ...from);
	assert.deepEqual(events, [{ type: 'manifest-held', root, sectors: Bitfield.of([3, 4, 9]) }]);
	assert.deepEqual(await manifestStore.bytes(root), bytes);
	assert.deepEqual(await Array.fromAsync(manifestStore.roots()), [root], 'a lie is not kept');
});

test('a malformed manifest is not stored even if it matches the root', async () => {
	const { answering, fetch, events, manifestStore } = setUp();
	const junk = Uint8Array.of(1, 2, 3);
	const junkRoot = manifestRoot(junk);
	await fetch(junkRoot, answering('a', junk));
	assert.deepEqual(events, [{ type: 'manifest-failed', root: junkRoot }]);
	assert.equal(await manifestStore.bytes(junkRoot), undefined);
});

test('a failed write is not reported as held', async () => {
	const { holding, fetch, events, store } = setUp();
	store.failNext('store-full');
	await fetch(root, await holding('a'));
	assert.deepEqual(events, [{ type: 'manifest-failed', root }]);
});

test('a fetch without peers fails', async () => {
	const { fetch, events } = setUp();
	await fetch(hex32('00'.repeat(32)));
	assert.equal(events[0]?.type, 'manifest-failed');
});

test('stored manifests are reported at startup, urgent ones first, and are not fetched', async () => {
	const { answering, fetch, events, manifestStore, exchange } = setUp();
	const others = [fakeManifest(1), fakeManifest(2), manifest, fakeManifest(7), fakeManifest(8)];
	const roots: Hex32[] = [];
	for (const one of others) roots.push(await manifestStore.put(one));
	await exchange.reportStored([hex32('00'.repeat(32)), root], new AbortController().signal);
	assert.deepEqual(
		events.map((event) => event.root),
		[root, ...roots.filter((other) => other !== root).sort()],
	);
	events.length = 0;
	await fetch(root, answering('a', Uint8Array.of(1)));
	assert.deepEqual(events, [{ type: 'manifest-held', root, sectors: Bitfield.of([3, 4, 9]) }]);
	events.length = 0;
	await exchange.reportStored([root], AbortSignal.abort());
	assert.deepEqual(events, []);
});

test('a corrupt manifest is not reported and is fetched again', async () => {
	const { holding, fetch, events, store, exchange, manifestStore } = setUp();
	const spoilt = Uint8Array.from(bytes);
	// Corrupt a commitment. The manifest would still decode, and valid proofs would fail against it.
	spoilt[20] = (spoilt[20] ?? 0) ^ 1;
	for (const value of [spoilt, Uint8Array.of(1, 2)]) {
		await store.write([{ type: 'put', key: `m/${root}`, value }]);
		await exchange.reportStored([], new AbortController().signal);
		assert.deepEqual(events, []);
	}
	await fetch(root, await holding('a'));
	assert.equal(events[0]?.type, 'manifest-held');
	assert.deepEqual(await manifestStore.bytes(root), bytes);
});
