import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeEnvelope, type Envelope, sealEnvelope } from '../../../../../src/codec/mesh/envelope.ts';
import type { Digest, Pull } from '../../../../../src/codec/mesh/sync.ts';
import type { Event, EventOf } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, epoch, hex32, type NodeId, workIdOf } from '../../../../../src/domain/ids.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { Prober } from '../../../../../src/node/base/membership/prober.ts';
import { PULL_PROTOCOL, SYNC_PROTOCOL, SyncExchange } from '../../../../../src/node/base/membership/sync-exchange.ts';
import { fetchStepTimes, StepTimes } from '../../../../../src/node/base/runtime/step-times.ts';
import { MemoryNetwork, type MemoryNode } from '../../../../support/fakes/memory-mesh.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';

const digest: Digest = {
	rosterVersion: 3,
	rosterHash: hex32('aa'.repeat(32)),
	records: [],
	holdings: hex32('bb'.repeat(32)),
	challenges: [],
	extensions: [],
};
const emptyPull: Pull = { roster: true, records: [], holdings: null, challenges: [], extensions: [] };

async function connected(length = 2, network = new MemoryNetwork()): Promise<MemoryNode[]> {
	const nodes = Array.from({ length }, () => network.node(Ed25519Identity.generate().id));
	for (const node of nodes) {
		node.mesh.setMembers(nodes.filter(({ id }) => id !== node.id).map(({ id }) => ({ id, addresses: [] })));
		await node.mesh.start({ gossip: () => 'accept', connected: () => undefined, disconnected: () => undefined });
	}
	await until('all are connected', () => nodes.every(({ peers }) => peers.size === nodes.length - 1));
	return nodes;
}

function exchange(node: MemoryNode, answer?: (event: Event, sync: SyncExchange) => void) {
	const events: Event[] = [];
	const taken: { relay: NodeId; raw: Uint8Array; ageMs: number }[] = [];
	const rosters: Uint8Array[] = [];
	const identity = Ed25519Identity.generate();
	const sync: SyncExchange = new SyncExchange(
		{ streams: node.streams, identity, clock: systemClock, log: memoryLog() },
		{
			enqueue: (event) => {
				events.push(event);
				answer?.(event, sync);
			},
			take: (relay, raw, ageMs) => taken.push({ relay, raw, ageMs }),
			roster: () => Uint8Array.of(1, 2, 3),
			offerRoster: async (bytes) => void rosters.push(bytes),
		},
	);
	sync.serve();
	return { sync, events, taken, rosters, identity };
}

function record(from: NodeId): Envelope {
	return {
		network: 'testing',
		from,
		incarnation: 1,
		sequence: 1,
		epoch: epoch(5),
		kind: 'hold',
		body: { miner: actorId(1000), sectors: Bitfield.of([4]) },
	};
}

test("a sync request returns the digest of the peer's core", async () => {
	const [a, b] = await connected();
	const asking = exchange(a);
	exchange(b, (event, sync) => {
		if (event.type === 'sync-asked') {
			assert.deepEqual(event.digest, digest);
			sync.answer({ type: 'answer-sync', request: event.request, digest: { ...digest, rosterVersion: 4 } });
		}
	});
	await asking.sync.sync({ type: 'sync', peer: b.id, digest });
	const answered = asking.events[0] as EventOf<'sync-answered'>;
	assert.equal(answered.digest?.rosterVersion, 4);
});

test('a pull delivers statements, their ages and the roster before it reports completion', async () => {
	const [a, b] = await connected();
	const asking = exchange(a);
	const relayed = Uint8Array.of(9, 9);
	const serving = exchange(b, (event, sync) => {
		if (event.type !== 'pull-asked') return;
		const own = { envelope: record(serving.identity.id), raw: null };
		const foreign = { envelope: record(a.id), raw: relayed };
		sync.answer({
			type: 'answer-pull',
			request: event.request,
			roster: true,
			statements: [
				{ statement: own, ageMs: 0 },
				{ statement: foreign, ageMs: 1500 },
			],
			more: true,
		});
	});
	await asking.sync.pull({ type: 'pull', peer: b.id, pull: emptyPull });
	assert.deepEqual(
		asking.taken.map(({ ageMs }) => ageMs),
		[0, 1500],
	);
	const [own, foreign] = asking.taken;
	assert.ok(own && foreign);
	assert.deepEqual(foreign.raw, relayed);
	const { envelope, signingBytes, signature } = decodeEnvelope(own.raw);
	assert.ok(serving.identity.verify(envelope.from, signingBytes, signature), 'own statements are sealed anew');
	assert.deepEqual(
		own.raw,
		sealEnvelope(envelope, (bytes) => serving.identity.sign(bytes)),
	);
	assert.deepEqual(asking.rosters, [Uint8Array.of(1, 2, 3)]);
	assert.deepEqual(asking.events, [{ type: 'pulled', peer: b.id, ok: true, more: true }]);
});

test('a malformed response or an offline peer fails the exchange', async () => {
	const [a, b] = await connected();
	const asking = exchange(a);
	b.streams.onCall(SYNC_PROTOCOL, 1024, async () => Uint8Array.of(0xff));
	b.streams.onCall(PULL_PROTOCOL, 1024, async () => Uint8Array.of(0xff));
	await asking.sync.sync({ type: 'sync', peer: b.id, digest });
	await asking.sync.pull({ type: 'pull', peer: b.id, pull: emptyPull });
	b.kill();
	await asking.sync.sync({ type: 'sync', peer: b.id, digest });
	assert.deepEqual(asking.events, [
		{ type: 'sync-answered', peer: b.id, digest: null },
		{ type: 'pulled', peer: b.id, ok: false, more: false },
		{ type: 'sync-answered', peer: b.id, digest: null },
	]);
});

test('a malformed request never reaches the core', async () => {
	const [a, b] = await connected();
	const serving = exchange(b);
	for (const protocol of [SYNC_PROTOCOL, PULL_PROTOCOL]) {
		const options = { timeoutMs: 60_000, maxResponseBytes: 100 };
		await assert.rejects(a.streams.call(b.id, protocol, Uint8Array.of(1, 2, 3), options), PosterError);
	}
	assert.deepEqual(serving.events, []);
});

test('a probe succeeds if any member reaches the peer, and fails otherwise', async () => {
	const network = new MemoryNetwork();
	const [a, b, c] = await connected(3, network);
	for (const node of [a, b, c]) new Prober({ ...node, clock: systemClock }, () => undefined).serve();
	const events: Event[] = [];
	const prober = new Prober({ ...a, clock: systemClock }, (event) => events.push(event));
	network.silence(a.id, c.id);
	network.unlink(a.id, c.id, 'reset');
	await prober.probe({ type: 'probe', peer: c.id, via: [b.id], timeoutMs: 60_000 });
	c.kill();
	await prober.probe({ type: 'probe', peer: c.id, via: [b.id], timeoutMs: 100 });
	assert.deepEqual(events, [
		{ type: 'probed', peer: c.id, alive: true },
		{ type: 'probed', peer: c.id, alive: false },
	]);
});

test('step times are fetched from a peer, and a silent peer yields none', async () => {
	const [a, b] = await connected();
	const work = workIdOf('ab'.repeat(32));
	const times = new StepTimes();
	times.set(work, 'find', 12.4);
	times.set(work, 'prove', 1200);
	times.serve(b.streams);
	assert.deepEqual(await fetchStepTimes(a.streams, b.id, work), { find: 12, prove: 1200 });
	b.kill();
	assert.deepEqual(await fetchStepTimes(a.streams, b.id, work), {});
});
