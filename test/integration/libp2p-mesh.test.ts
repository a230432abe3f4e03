/** Membership, identity and connection of real nodes on loopback. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { decode, encode } from '@ipld/dag-cbor';
import { isPosterError } from '../../src/domain/errors.ts';
import type { NodeId } from '../../src/domain/ids.ts';
import { limits } from '../../src/domain/limits.ts';
import { PEERS_PROTOCOL } from '../../src/io/libp2p/connections/peer-exchange.ts';
import { FrameReader, writeFrame } from '../../src/io/libp2p/streams/frames.ts';
import type { MeshMember } from '../../src/ports/mesh.ts';
import { HostilePeer } from '../support/fakes/hostile-peer.ts';
import { freePort } from '../support/free-port.ts';
import type { TestNode } from '../support/libp2p-nodes.ts';
import { connectAll, createNode, idOf, LOOPBACK, stopAll, withNodes } from '../support/libp2p-nodes.ts';
import { framed } from '../support/requests.ts';
import { hurriedClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const listed = (...nodes: readonly TestNode[]): MeshMember[] =>
	nodes.map(({ id, mesh }) => ({ id, addresses: mesh.addresses() }));
const unlisted = (...nodes: readonly TestNode[]): MeshMember[] => nodes.map(({ id }) => ({ id, addresses: [] }));
const refused = (node: TestNode, reason: string): number => node.metrics.total('poster_mesh_refused_total', { reason });

/** Starts a node in a child process, which is killed after the test. */
async function withProcess(
	args: readonly string[],
	work: (addresses: readonly string[], signal: (name: NodeJS.Signals) => void) => Promise<void>,
): Promise<void> {
	const script = new URL('../support/fakes/libp2p-node.ts', import.meta.url).pathname;
	const child = spawn(process.execPath, [script, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
	try {
		const [line] = (await once(child.stdout, 'data')) as [Buffer];
		await work(line.toString().trim().split(' '), (name) => child.kill(name));
	} finally {
		child.kill('SIGKILL');
		if (child.exitCode === null && child.signalCode === null) await once(child, 'exit');
	}
}

test('a node with a different mesh key fails the handshake', async () => {
	await withNodes(1, async (node) => {
		assert.ok(node);
		await node.start();
		const outsider = await createNode(2, { meshKey: new Uint8Array(32).fill(8) });
		try {
			await outsider.start();
			node.mesh.setMembers(unlisted(node, outsider));
			outsider.mesh.setMembers(listed(node, outsider));
			await until('refused', () => refused(node, 'handshake') >= 1 && refused(outsider, 'handshake') >= 1);
			assert.deepEqual([...node.connected, ...outsider.connected], []);
		} finally {
			await outsider.stop();
		}
	});
});

test('a non-member is refused after authentication and backs off', async () => {
	await withNodes(2, async (node, outsider) => {
		assert.ok(node && outsider);
		await Promise.all([node.start(), outsider.start()]);
		node.mesh.setMembers(unlisted(node));
		outsider.mesh.setMembers(listed(node, outsider));
		await until('refused three times', () => refused(node, 'not-member') >= 3);
		assert.deepEqual(node.connected, []);
		// 0.03 + 0.25 + 0.5 s pass before the fourth dial: a loop without pauses would have made dozens by then.
		assert.ok(refused(node, 'not-member') <= 4);
	});
});

test('a member that is down is logged without a stack, also if this node meets itself at its address', async () => {
	const watch = async (node, down) => {
		await node.start();
		const addresses = node.mesh.addresses().map((address) => address.replace(/\/p2p\/.*/, ''));
		node.mesh.setMembers([...listed(node), { id: down.id, addresses }]);
		const warning = () => node.log.entries.find(({ message }) => message.startsWith('peer cannot be reached'));
		await until('a warning', warning);
		assert.equal(warning().facts.error, 'another node or program answered');
	};
	await withNodes(2, watch, {}, hurriedClock);
});

test('a removed member is cut off and cannot gossip any more', async () => {
	await withNodes(2, async (a, b) => {
		assert.ok(a && b);
		await connectAll([a, b]);
		a.mesh.setMembers(unlisted(a));
		await until('hung up', () => b.mesh.peers().length === 0 && a.disconnected.length === 1);
		await b.mesh.publish(new TextEncoder().encode('still here?'));
		await until('refused', () => refused(a, 'not-member') >= 1);
		assert.deepEqual(a.received, []);
	});
});

test('a process with the same identity is noticed when one dials the other', async () => {
	const first = await createNode(1, {}, hurriedClock);
	await first.start();
	const second = await createNode(1, { bootstrap: [...first.mesh.addresses()] }, hurriedClock);
	try {
		await second.start();
		await until('both noticed', () => first.cloned.length > 0 && second.cloned.length > 0);
		assert.ok(isPosterError(second.cloned[0], 'mesh-cloned'));
		assert.deepEqual([...first.connected, ...second.connected], []);
	} finally {
		await stopAll([first, second]);
	}
});

test('a node whose own address is among its bootstrap peers is not its own clone', async () => {
	const own = `/ip4/127.0.0.1/tcp/${await freePort()}`;
	const hidden = `/ip4/127.0.0.1/tcp/${await freePort()}`;
	const node = await createNode(1, { listen: [own], bootstrap: [own] });
	const renamed = await createNode(2, { listen: [hidden], announce: ['/ip4/192.0.2.1/tcp/1'], bootstrap: [hidden] });
	try {
		await Promise.all([node.start(), renamed.start()]);
		// The second node cannot recognize the address as its own, so it dials itself. Each dial is refused at both ends.
		// The first is judged after 2 s, and the fifth comes later than that.
		await until('met itself', () => refused(renamed, 'own-identity') >= 10);
		assert.deepEqual([...node.cloned, ...renamed.cloned], []);
		assert.equal(refused(node, 'own-identity'), 0);
	} finally {
		await stopAll([node, renamed]);
	}
});

test('two processes with one identity detect each other through a common peer', async () => {
	const hub = await createNode(1);
	// The accelerated clock repeats the peer exchange every 300 ms.
	const original = await createNode(2, {}, hurriedClock);
	const nodes = [hub, original];
	try {
		await connectAll(nodes);
		const clone = await createNode(2, { bootstrap: [...hub.mesh.addresses()] });
		nodes.push(clone);
		await clone.start();
		clone.mesh.setMembers(unlisted(hub, original));
		await until('both noticed', () => clone.cloned.length > 0 && original.cloned.length > 0);
		assert.equal(clone.cloned[0]?.meta['seenBy'], hub.id);
	} finally {
		await stopAll(nodes);
	}
});

test('a clone report without a valid proof is ignored', async () => {
	// The accelerated clock repeats the peer exchange every 300 ms.
	const node = await createNode(1, {}, hurriedClock);
	let liar: HostilePeer | undefined;
	try {
		await node.start();
		node.mesh.setMembers([{ id: await idOf(2), addresses: [] }]);
		liar = await HostilePeer.connect(2, node.mesh.addresses()[0] ?? '');
		let asked = 0;
		await liar.serve(PEERS_PROTOCOL, framed(encode([new Uint8Array(64).fill(1), []])), () => asked++);
		await until('refused the lie', () => node.metrics.total('poster_mesh_garbage_total') >= 2);
		assert.ok(asked >= 2);
		assert.deepEqual(node.cloned, []);
	} finally {
		await stopAll([node]);
		await liar?.stop();
	}
});

const TOO_LONG = `/dns4/${`${'a'.repeat(60)}.`.repeat(5)}example/tcp/4101`;

test('an overlong address is not relayed', async () => {
	const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
	const hub = await createNode(1);
	const member = await createNode(2, { listen: [address], announce: [TOO_LONG, address] });
	let guest: HostilePeer | undefined;
	try {
		await connectAll([hub, member]);
		hub.mesh.setMembers([...unlisted(hub, member), { id: await idOf(3), addresses: [] }]);
		guest = await HostilePeer.connect(3, hub.mesh.addresses()[0] ?? '');
		const { connection } = guest;
		const signal = AbortSignal.timeout(60_000);
		let shared: readonly string[] = [];
		await until('the member’s address is shared', async () => {
			const stream = await connection.newStream(PEERS_PROTOCOL);
			await writeFrame(stream, new Uint8Array(16), signal);
			await stream.close();
			const answer = await new FrameReader(stream).readOnly(limits.peerExchangeBytes, signal);
			shared = decode<[null, [string, string[]][]]>(answer ?? new Uint8Array(0))[1].flatMap(
				([, addresses]) => addresses,
			);
			return shared.includes(address);
		});
		assert.deepEqual(shared, [address]);
	} finally {
		await stopAll([hub, member]);
		await guest?.stop();
	}
});

test('a peer exchange response with an overlong address is accepted without a penalty', async () => {
	const node = await createNode(1, {}, hurriedClock);
	const friend = await createNode(2);
	let relay: HostilePeer | undefined;
	try {
		await Promise.all([node.start(), friend.start()]);
		friend.mesh.setMembers(unlisted(node));
		node.mesh.setMembers([...unlisted(friend), { id: await idOf(3), addresses: [] }]);
		relay = await HostilePeer.connect(3, node.mesh.addresses()[0] ?? '');
		const known = [[friend.id, [TOO_LONG, ...friend.mesh.addresses()]]];
		await relay.serve(PEERS_PROTOCOL, framed(encode([null, known])), () => undefined);
		await until('found', () => node.mesh.peers().includes(friend.id));
		assert.equal(node.metrics.total('poster_mesh_garbage_total'), 0);
	} finally {
		await stopAll([node, friend]);
		await relay?.stop();
	}
});

test('a restarted node is not taken for a clone of itself', async () => {
	await withNodes(1, async (hub) => {
		assert.ok(hub);
		await hub.start();
		hub.mesh.setMembers([{ id: await idOf(2), addresses: [] }]);
		for (let round = 0; round < 3; round += 1) {
			const node = await createNode(2, { bootstrap: [...hub.mesh.addresses()] });
			await node.start();
			node.mesh.setMembers(unlisted(hub));
			await until('connected', () => hub.mesh.peers().length === 1);
			await node.stop();
			assert.deepEqual(node.cloned, []);
		}
	});
});

test('nodes that know only the bootstrap address form a full mesh, also without DHT', async () => {
	const hub = await createNode(1, { dht: false });
	await hub.start();
	const others = await Promise.all(
		[2, 3, 4].map((seed) => createNode(seed, { dht: false, bootstrap: [...hub.mesh.addresses()] })),
	);
	const all = [hub, ...others];
	try {
		await Promise.all(others.map((node) => node.start()));
		for (const { mesh } of all) mesh.setMembers(unlisted(...all));
		await until('full mesh', () => all.every(({ mesh }) => mesh.peers().length === 3));
	} finally {
		await stopAll(all);
	}
});

test('a killed process is reported as a reset at once, and reconnects after a restart', async () => {
	await withNodes(1, async (node) => {
		assert.ok(node);
		await node.start();
		const id: NodeId = await idOf(2);
		let address = '';
		const join = async (): Promise<void> => {
			await until('connected', () => node.mesh.peers().includes(id));
		};
		await withProcess(['2', LOOPBACK, node.id], async ([first], signal) => {
			address = first ?? '';
			node.mesh.setMembers([{ id, addresses: [address] }]);
			await join();
			signal('SIGKILL');
			// Quicker than the timeout of any ping.
			await until('noticed', () => node.disconnected.length === 1, limits.pingTimeoutMs);
			assert.equal(node.disconnected[0]?.cause, 'reset');
			assert.equal(await node.mesh.probe(id, 1_000), false);
		});
		const port = address.split('/')[4];
		await withProcess(['2', `/ip4/127.0.0.1/tcp/${port}`, node.id], async () => {
			await join();
		});
	});
});

test('a process that is slow for 2 s keeps its connections, a hung one is dropped by the ping', async () => {
	await withNodes(1, async (node) => {
		assert.ok(node);
		await node.start();
		const id = await idOf(2);
		await withProcess(['2', LOOPBACK, node.id], async (addresses, signal) => {
			node.mesh.setMembers([{ id, addresses }]);
			await until('connected', () => node.mesh.peers().includes(id));
			signal('SIGSTOP');
			assert.equal(await node.mesh.probe(id, 2_000), false);
			signal('SIGCONT');
			await until('answers again', () => node.mesh.probe(id, 2_000));
			assert.deepEqual(node.disconnected, []);
			signal('SIGSTOP');
			await until('dropped', () => node.disconnected.length === 1);
			assert.deepEqual(node.disconnected, [{ peer: id, cause: 'reset' }]);
		});
	});
});

test('a port in use is a clear error', async () => {
	await withNodes(1, async (node) => {
		assert.ok(node);
		await node.start();
		const port = node.mesh.addresses()[0]?.split('/')[4];
		const second = await createNode(2, { listen: [`/ip4/127.0.0.1/tcp/${port}`] });
		await assert.rejects(second.start(), (error) => isPosterError(error, 'mesh-listen'));
		await second.stop();
	});
});

test('bad keys and addresses are refused before anything starts', async () => {
	await assert.rejects(createNode(1, { meshKey: new Uint8Array(31) }), (error) => isPosterError(error, 'mesh-bad-key'));
	await assert.rejects(createNode(1, { privateKey: new Uint8Array(3) }), (error) =>
		isPosterError(error, 'mesh-bad-key'),
	);
	await assert.rejects(createNode(1, { bootstrap: ['bootstrap.example:4001'] }), (error) =>
		isPosterError(error, 'mesh-bad-address'),
	);
});
