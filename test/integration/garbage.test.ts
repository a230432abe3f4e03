/**
 * Sends malformed input on every protocol that a node advertises and on its gossip topics. The node must reset the
 * stream or disconnect the sender, count the reason and keep serving others. A protocol missing from `FORMS` fails.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Stream } from '@libp2p/interface';
import { makeMeshHomes } from '../../src/cli/demo/mesh-homes.ts';
import { encodeCbor } from '../../src/codec/cbor.ts';
import { limits } from '../../src/domain/limits.ts';
import type { Home } from '../../src/node/base/home/home.ts';
import { TIMES_PROTOCOL } from '../../src/node/base/runtime/step-times.ts';
import { MINER } from '../support/devnet-bench.ts';
import { HostilePeer } from '../support/fakes/hostile-peer.ts';
import { repeat } from '../support/flooding.ts';
import { gossipFrame, gossipMessage, topicsOf, varint } from '../support/protobuf.ts';
import { framed, prefixed, requestOf } from '../support/requests.ts';
import { type ServingNode, startServingNode } from '../support/serving-node.ts';
import { LONG } from '../support/sweep.ts';
import { until } from '../support/until.ts';

const NETWORK = 'testing';
const SENDER = 'f134buwikwmjplvsoy67d26ypp6q5ekhu7qap6hwq';
const MESHSUB = '/meshsub/1.2.0';
/** One misbehaving member per protocol, plus replacements for those that get banned. */
const HOSTILE = 40;
const MIB = 1024 * 1024;

/**
 * How a protocol is framed. `cbor` and `plain` have u32 lengths. `prefixed` is libp2p's varint-prefixed protobuf.
 * `echo` accepts any bytes up to a quota. `one-way` reads nothing. `closed` is not for members.
 */
type Framed = 'cbor' | 'plain' | 'prefixed';
type Form = Framed | 'echo' | 'one-way' | 'closed';

const FORMS: Readonly<Record<string, Form>> = {
	'/poster/sync/2': 'cbor',
	'/poster/pull/2': 'cbor',
	'/poster/manifest/1': 'plain',
	'/poster/probe/1': 'plain',
	'/poster/times/1': 'cbor',
	'/poster/query/1': 'cbor',
	'/poster/vanilla/1': 'cbor',
	'/poster/params/1': 'cbor',
	'/poster/winning/2': 'cbor',
	// It resets a member's stream unread.
	'/poster/join/1': 'closed',
	'/poster/peers/1': 'plain',
	'/poster/instance/1': 'plain',
	'/poster/kad/1.0.0': 'prefixed',
	'/ipfs/id/1.0.0': 'one-way',
	'/ipfs/id/push/1.0.0': 'prefixed',
	'/ipfs/ping/1.0.0': 'echo',
	'/meshsub/1.0.0': 'prefixed',
	'/meshsub/1.1.0': 'prefixed',
	'/meshsub/1.2.0': 'prefixed',
};

/** Deterministic. */
function noise(bytes: number): Buffer {
	const blocks = Array.from({ length: Math.ceil(bytes / 32) }, (_, i) => createHash('sha256').update(`${i}`).digest());
	return Buffer.concat(blocks).subarray(0, bytes);
}

const deep = (bytes: number): Buffer => Buffer.concat([Buffer.alloc(bytes - 1, 0x81), Buffer.of(0x80)]);

interface Garbage {
	readonly name: string;
	readonly bytes: Uint8Array;
	readonly stayOpen?: boolean;
}

function garbageOf(form: Framed, request: Uint8Array): readonly Garbage[] {
	const enclose = form === 'prefixed' ? prefixed : framed;
	const endless = form === 'prefixed' ? varint(0xffff_ffff) : Buffer.alloc(4, 0xff);
	const rows: Garbage[] = [
		{ name: 'half a request', bytes: request.subarray(0, Math.ceil(request.length / 2)) },
		{ name: 'a length of 4 GiB', bytes: Buffer.concat([endless, noise(1000)]), stayOpen: true },
		{ name: 'random bytes', bytes: Buffer.concat([Buffer.alloc(8, 0xff), noise(4096)]) },
		{ name: 'an empty stream', bytes: new Uint8Array(0) },
		{ name: 'a good frame of something else', bytes: enclose(form === 'prefixed' ? noise(20) : encodeCbor([0, 255])) },
		{ name: 'two MiB', bytes: enclose(Buffer.alloc(2 * MIB)), stayOpen: true },
	];
	// Nested groups, which protobuf readers may skip recursively. Plain bytes cannot nest.
	if (form === 'prefixed') rows.push({ name: 'deep nesting', bytes: enclose(Buffer.alloc(60_000, 0x0b)) });
	if (form === 'cbor') rows.push({ name: 'deep nesting', bytes: enclose(deep(request.length - 4)) });
	return rows;
}

async function counted(victim: ServingNode): Promise<number> {
	const names = ['poster_mesh_garbage_total', 'poster_stream_failures_total'];
	let sum = 0;
	for (const name of names) {
		for (const { labels, value } of (await victim.metrics.registry.getSingleMetric(name)?.get())?.values ?? []) {
			assert.notEqual(labels['reason'], 'handler-failed', 'garbage is no bug of the handler');
			if (labels['side'] !== 'client') sum += value;
		}
	}
	return sum;
}

interface Mesh {
	readonly victim: ServingNode;
	readonly friend: ServingNode;
	readonly homes: ReadonlyMap<string, Home>;
	/** A misbehaving member with no earlier violations. */
	readonly hostile: () => Promise<HostilePeer>;
	/** The victim serves others as before. */
	readonly answers: () => Promise<void>;
}

async function withMesh(work: (mesh: Mesh) => Promise<void>): Promise<void> {
	const root = await mkdtemp(join(tmpdir(), 'poster-garbage-'));
	const hostileNames = Array.from({ length: HOSTILE }, (_, i) => `hostile-${i}`);
	const homes = await makeMeshHomes({
		root,
		network: NETWORK,
		miners: [{ miner: MINER, sender: SENDER }],
		members: ['victim', 'friend', ...hostileNames].map((name) => ({
			name,
			example: 'bootstrap',
			roles: ['bootstrap'],
		})),
		config: { network: { listen: ['/ip4/127.0.0.1/tcp/0'] }, log_level: 'error' },
	});
	const homeOf = (name: string): Home => {
		const home = homes.get(name);
		assert.ok(home, `more hostile members than ${HOSTILE} are needed`);
		return home;
	};
	const nodes: ServingNode[] = [];
	const guests: HostilePeer[] = [];
	try {
		const victim = await startServingNode(homeOf('victim'));
		nodes.push(victim);
		const friend = await startServingNode(homeOf('friend'), victim.addresses);
		nodes.push(friend);
		await until('connected', () => friend.net.mesh.peers().includes(victim.id));
		const hostile = async (): Promise<HostilePeer> => {
			const { identity, meshKey } = homeOf(`hostile-${guests.length}`);
			const keys = { privateKey: identity.toProtobuf(), meshKey };
			let guest: HostilePeer | undefined;
			// On a busy machine a handshake may take longer than either side waits.
			await until('joined', async () => {
				guest = await HostilePeer.join(keys, victim.addresses[0] ?? '').catch(() => undefined);
				return guest !== undefined;
			});
			assert.ok(guest);
			guests.push(guest);
			return guest;
		};
		const answers = async (): Promise<void> => {
			const request = encodeCbor(new Uint8Array(32));
			await friend.net.streams.call(victim.id, TIMES_PROTOCOL, request, { timeoutMs: 60_000, maxResponseBytes: 256 });
		};
		await work({ victim, friend, homes, hostile, answers });
	} finally {
		await Promise.all(guests.map((guest) => guest.stop()));
		for (const node of nodes) node.stop();
		await Promise.all(nodes.map(({ ended }) => ended));
		await rm(root, { recursive: true, force: true });
	}
}

const gone = (hostile: HostilePeer, stream: Stream | undefined): boolean =>
	hostile.connection.status !== 'open' || stream === undefined || stream.status !== 'open';

/**
 * Sends the bytes and waits until the stream or connection ends and a reason is counted. Returns false if the
 * connection closed before the send.
 */
async function refused(
	victim: ServingNode,
	hostile: HostilePeer,
	protocol: string,
	garbage: Garbage,
): Promise<boolean> {
	const what = `${protocol}: ${garbage.name}`;
	const before = await counted(victim);
	let stream: Stream | undefined;
	try {
		stream = await hostile.send(protocol, garbage.bytes, garbage.stayOpen);
	} catch {
		// A send fails only if the connection is closing.
		await until(`${what} cuts the connection`, () => hostile.connection.status !== 'open');
		if ((await counted(victim)) === before) return false;
	}
	await until(`${what} is counted`, async () => (await counted(victim)) > before);
	await until(`${what} ends the stream`, () => gone(hostile, stream));
	return true;
}

test('malformed input on any protocol resets the stream, is counted and affects no other peer', async () => {
	await withMesh(async ({ victim, friend, hostile, answers }) => {
		const first = await hostile();
		const protocols = await first.protocols();
		assert.deepEqual(protocols.toSorted(), Object.keys(FORMS).toSorted(), 'every protocol has a row');
		for (const protocol of protocols) {
			const form = FORMS[protocol];
			let guest = await hostile();
			const request = requestOf(protocol, friend.id);
			if (form === 'cbor' || form === 'plain' || form === 'prefixed') {
				for (const garbage of garbageOf(form, request ?? new Uint8Array(0))) {
					if (guest.connection.status !== 'open') guest = await hostile();
					while (!(await refused(victim, guest, protocol, garbage))) guest = await hostile();
				}
			} else if (form === 'closed') {
				// The reset may arrive before the write.
				const stream = await guest.send(protocol, Buffer.of(0), true).catch(() => undefined);
				await until('reset', () => stream === undefined || gone(guest, stream));
			} else {
				// This protocol accepts any bytes, so only the quota can be violated.
				for (const bytes of [noise(4096), new Uint8Array(0)]) {
					const stream = await guest.send(protocol, bytes);
					await until('ended', () => gone(guest, stream));
				}
				const much = { name: 'two MiB', bytes: Buffer.alloc(2 * MIB), stayOpen: true };
				if (form === 'echo') assert.ok(await refused(victim, guest, protocol, much));
			}
			await answers();
		}
	});
});

test('an endless trickle of bytes does not keep a stream open', LONG, async () => {
	await withMesh(async ({ victim, friend, hostile, answers }) => {
		const guest = await hostile();
		const protocols = (await guest.protocols()).filter((protocol) => FORMS[protocol] !== 'closed');
		const before = await counted(victim);
		const streams = await Promise.all(
			protocols.map(async (protocol) => {
				// Declare 1,000 bytes, because a short frame would complete in time.
				const framed = FORMS[protocol] === 'prefixed' ? null : requestOf(protocol, friend.id);
				const request = framed ?? Buffer.of(0xe8, 0x07);
				const stream = await guest.send(protocol, request.subarray(0, 1), true);
				return { protocol, stream, rest: [...request.subarray(1, 5), ...Buffer.alloc(1000)] };
			}),
		);
		const open = (): string[] =>
			streams.filter(({ stream }) => stream.status === 'open').map(({ protocol }) => protocol);
		const drip = setInterval(() => {
			for (const { stream, rest } of streams) if (stream.status === 'open') stream.send(Buffer.of(rest.shift() ?? 0));
		}, 400);
		try {
			await until('all are given up', () => open().length === 0, 3 * limits.requestReadMs).catch(() => {
				assert.deepEqual(open(), [], 'these streams are still open');
			});
			// Identify responds regardless of the input, so its stream closes normally.
			const late = streams.filter(({ protocol }) => FORMS[protocol] !== 'one-way');
			await until('all are counted', async () => (await counted(victim)) - before >= late.length);
			assert.equal(guest.connection.status, 'open', 'slowness is no breach');
			await answers();
		} finally {
			clearInterval(drip);
		}
	});
});

const TOPICS = [`poster/${NETWORK}/1`, `poster/${NETWORK}/ext/1`];

for (const topic of TOPICS)
	test(`malformed gossip on ${topic} is rejected and counted, and its sender is banned if it continues`, async () => {
		await withMesh(async ({ victim, hostile, answers }) => {
			const listener = await hostile();
			let received = Buffer.alloc(0);
			await listener.listen(MESHSUB, (bytes) => {
				received = Buffer.concat([received, bytes]);
			});
			await until('the victim has announced its topics', () => topicsOf(received).length >= TOPICS.length);
			assert.deepEqual(topicsOf(received), TOPICS, 'every topic is tested');
			const endless = Buffer.concat([Buffer.of(0x82, 0x5b), Buffer.alloc(8, 0xff)]);
			const rows: Readonly<Record<string, Uint8Array>> = {
				'nothing at all': new Uint8Array(0),
				'half an envelope': encodeCbor([noise(200), noise(64)]).subarray(0, 150),
				'a byte string of 2^64 bytes': endless,
				'random bytes': noise(300),
				'an envelope of something else': encodeCbor([encodeCbor({ a: 1 }), new Uint8Array(64)]),
				'deep nesting': deep(limits.gossipBytes),
				'deep nesting within an envelope': encodeCbor([deep(60_000), new Uint8Array(64)]),
				'more than a message may have': noise(limits.gossipBytes + 1),
			};
			const guest = await hostile();
			for (const [name, data] of Object.entries(rows)) {
				const before = await counted(victim);
				await guest.send(MESHSUB, gossipFrame([gossipMessage(topic, data)]), true);
				await until(`${name} is counted`, async () => (await counted(victim)) > before);
			}
			await answers();
			let more = 0;
			await repeat(guest, () =>
				guest.send(MESHSUB, gossipFrame([gossipMessage(topic, Buffer.concat([Buffer.of(more++), noise(100)]))]), true),
			);
			assert.equal(victim.net.mesh.bans()[0]?.reason, 'garbage');
			await answers();
		});
	});
