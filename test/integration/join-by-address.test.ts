/** Joins without an invitation, against a real libp2p host in this process. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { privateKeyFromProtobuf } from '@libp2p/crypto/keys';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import { multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import { hostName } from '../../src/cli/home/new-home.ts';
import { encodeCbor } from '../../src/codec/cbor.ts';
import { meshKeyId } from '../../src/codec/mesh/mesh-key.ts';
import { Ed25519Identity } from '../../src/io/identity/ed25519.ts';
import { callAsGuest, JOIN_PROTOCOL } from '../../src/io/libp2p/connections/guests.ts';
import { keylessEncrypter } from '../../src/io/libp2p/connections/keyless.ts';
import { REFUSED_PER_HOST } from '../../src/io/libp2p/limits/handshake-limiter.ts';
import { FrameReader, writeFrame } from '../../src/io/libp2p/streams/frames.ts';
import { createHome, openHome } from '../../src/node/base/home/home.ts';
import { withoutPeer, withPeer } from '../../src/node/base/membership/roster-changes.ts';
import { signRoster } from '../../src/node/base/membership/roster-file.ts';
import { RosterKeeper } from '../../src/node/base/membership/roster-keeper.ts';
import { admission } from '../../src/node/setup/join/admission.ts';
import { awaitAdmission } from '../../src/node/setup/join/await-admission.ts';
import { Keyring } from '../../src/node/setup/rotation/keyring.ts';
import { CLI_MAIN, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { SENDER } from '../support/founder.ts';
import { connectAll, createNode, MESH_KEY, plainNode } from '../support/libp2p-nodes.ts';
import { silentLog as log } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const ignore = () => undefined;
const entryOf = ({ id }) => ({
	id,
	name: id.slice(-8),
	site: 'main',
	weight: 1,
	slots: 1,
	roles: ['prover'],
	miners: [],
});

async function startHost(t: TestContext, clock = systemClock) {
	const root = await mkdtemp(join(tmpdir(), 'poster-address-'));
	const identity = Ed25519Identity.generate();
	const operator = Ed25519Identity.generate();
	const home = await createHome(join(root, 'host'), { identity, meshKey: MESH_KEY, operator: { key: operator } });
	const node = await createNode(0, { privateKey: identity.toProtobuf(), dht: false }, clock);
	t.after(() => node.stop());
	t.after(() => rm(root, { recursive: true, force: true }));
	const first = { network: 'test', version: 1, miners: [{ miner: 1000, sender: SENDER }], peers: [entryOf(identity)] };
	const keeper = new RosterKeeper({ home, log, enqueue: ignore, moved: ignore }, signRoster(first, operator));
	keeper.onChange(({ peers }) => node.mesh.setMembers(peers.map(({ id }) => ({ id, addresses: [] }))));
	const settings = t.mock.fn(async () => ({
		sectorSizes: ['2KiB'],
		testParameters: false,
		winning: false,
		epochMs: null,
	}));
	await node.serveGuests(admission({ home, keeper, clock, log, settings }));
	await node.start();
	const addresses = node.mesh.addresses();
	const edit = (change) => keeper.accept(signRoster(change(keeper.current.roster), operator, keeper.current).bytes);
	const admit = (machine) => edit((roster) => withPeer(roster, entryOf(machine)));
	const call = (machine) =>
		callAsGuest({ guestKey: machine.toProtobuf(), host: node.id, addresses }, encodeCbor({}), t.signal);
	return { root, home, node, keeper, addresses, settings, edit, admit, call };
}

/** `betweenAttempts` runs in place of each pause. */
function waitAs(t: TestContext, identity, bootstrap, betweenAttempts = () => assert.fail('the machine waits')) {
	const reasons = [];
	const onWait = (reason) => reasons.push(reason);
	const welcome = awaitAdmission({ identity, bootstrap, clock: { sleep: betweenAttempts }, signal: t.signal, onWait });
	return { reasons, welcome };
}

test('a machine waits until the roster lists it, and then gets the current mesh key', async (t) => {
	const host = await startHost(t);
	const keyring = await Keyring.open({ home: host.home, roster: () => host.keeper.current.roster, clock: systemClock });
	const meshKey = await keyring.create(0, t.signal);
	await host.edit((roster) => ({ ...roster, version: roster.version + 1, meshKey }));
	host.node.keys.use(keyring.accepted());

	const machine = Ed25519Identity.generate();
	const { reasons, welcome } = waitAs(t, machine, host.addresses, () => host.admit(machine));
	assert.equal(meshKeyId(await welcome), meshKey.id);
	assert.equal((await welcome).roster.hash, host.keeper.current.hash);
	assert.match(reasons.join(), /Waiting to be admitted/);
});

test('a stranger and a removed member get no response, and leave no file', async (t) => {
	const host = await startHost(t);
	const machines = Array.from({ length: 2 }, () => Ed25519Identity.generate());
	const [, removed] = machines;
	await host.admit(removed);
	await host.edit((roster) => withoutPeer(roster, removed.id));
	const files = await readdir(host.root, { recursive: true });
	for (const machine of machines) await assert.rejects(host.call(machine), { code: 'mesh-unreachable' });
	assert.equal(host.settings.mock.callCount(), 0, 'no request was handled');
	assert.deepEqual(host.node.connected, []);
	assert.deepEqual(await readdir(host.root, { recursive: true }), files);
});

test('strangers at one address get a limited number of handshakes, while a member is still served', async (t) => {
	// The allowance of failed handshakes does not refill while the clock stands still.
	const now = systemClock.now();
	const host = await startHost(t, { ...systemClock, now: () => now });
	const member = await createNode(1, { dht: false });
	t.after(() => member.stop());
	await connectAll([member, { ...host.node, start: ignore }]);
	host.node.streams.onCall('/test/1', 8, async () => Uint8Array.of(7));
	for (let calls = 0; calls < REFUSED_PER_HOST.burst + 5; calls++) {
		await assert.rejects(host.call(Ed25519Identity.generate()), { code: 'mesh-unreachable' });
	}
	assert.ok(host.node.metrics.total('poster_mesh_refused_total', { reason: 'host' }) >= 5);
	const limits = { timeoutMs: 60_000, maxResponseBytes: 8 };
	assert.deepEqual([...(await member.streams.call(host.node.id, '/test/1', Uint8Array.of(1), limits))], [7]);
});

test('a connection without the mesh key opens no other protocol, and gets nothing after a removal', async (t) => {
	const host = await startHost(t);
	const served = t.mock.fn(async () => Uint8Array.of(1));
	host.node.streams.onCall('/test/1', 8, served);
	const machine = Ed25519Identity.generate();
	await host.admit(machine);
	const client = await createLibp2p({
		privateKey: privateKeyFromProtobuf(machine.toProtobuf()),
		transports: [tcp()],
		connectionEncrypters: [keylessEncrypter],
		streamMuxers: [yamux()],
		connectionMonitor: { enabled: false },
	});
	t.after(() => client.stop());
	const connection = await client.dial(multiaddr(host.addresses[0]));
	const request = async (protocol) => {
		const stream = await connection.newStream(protocol);
		const reader = new FrameReader(stream);
		await writeFrame(stream, encodeCbor({}), t.signal);
		await stream.close();
		return reader.read(1 << 20, t.signal);
	};
	assert.ok(await request(JOIN_PROTOCOL));
	assert.equal(await request('/test/1').catch(ignore), undefined);
	assert.equal(served.mock.callCount(), 0);
	assert.deepEqual(host.node.connected, []);
	await host.edit((roster) => withoutPeer(roster, machine.id));
	assert.equal(await request(JOIN_PROTOCOL).catch(ignore), undefined);
});

test('members with different mesh keys do not fall back to the handshake without a key', async (t) => {
	const dialler = await startHost(t);
	const other = await startHost(t);
	other.node.keys.use([{ meshKey: new Uint8Array(32), keyGeneration: 1 }]);
	await other.admit(dialler.node);
	await dialler.admit(other.node);
	assert.equal(await dialler.node.mesh.canDial({ id: other.node.id, addresses: other.addresses }), false);
	assert.ok(dialler.node.keys.isRefusedBy(other.node.id));
});

test('a machine takes nothing from another peer than its address names', async (t) => {
	const host = await startHost(t);
	const machine = Ed25519Identity.generate();
	await host.admit(machine);
	const address = host.addresses[0].replace(host.node.id, Ed25519Identity.generate().id);
	const { reasons, welcome } = waitAs(t, machine, [address]);
	await assert.rejects(welcome, /the machine waits/);
	assert.match(reasons.join(), /another node or program answered/);
});

test('a node that knows only the handshake with a key ends the wait, unless another node is named', async (t) => {
	const older = (await plainNode(t, 1)).getMultiaddrs().map(String);
	const machine = Ed25519Identity.generate();
	await assert.rejects(waitAs(t, machine, older).welcome, { code: 'home-missing', advice: /roster invite/ });
	const host = await startHost(t);
	await host.admit(machine);
	assert.equal((await waitAs(t, machine, [...older, ...host.addresses]).welcome).operator, host.home.operatorId);
});

test('an interrupted wait keeps only its identity, and the flags decide the printed command', async (t) => {
	const host = await startHost(t);
	const home = join(host.root, 'new');
	// A prover needs no storage paths, so a list of them that it cannot read is no error.
	await writeFile(join(host.root, 'storage.json'), '{"StoragePaths": [{"Path": 1}]}');
	const env = { ...process.env, ...NOTHING_TO_DISCOVER, LOTUS_MINER_PATH: host.root };
	const interrupted = async (...flags) => {
		const args = [CLI_MAIN, 'start', '--json', '--home', home, '--bootstrap', host.addresses[0], ...flags];
		const child = spawn(process.execPath, args, { env });
		t.after(() => child.kill());
		const exit = once(child, 'exit');
		await until('it prints or ends', () => child.stdout.readableLength > 0 || child.exitCode !== null);
		const printed = JSON.parse(child.stdout.read());
		child.kill('SIGINT');
		assert.deepEqual(await exit, [0, null]);
		return printed;
	};
	const { id, rosterAdd } = await interrupted();
	assert.equal(rosterAdd, `poster-node roster add --id ${id} --name ${hostName()} --roles prover --slots 1`);
	assert.deepEqual(await interrupted('--name', 'disks', '--storage', host.root), {
		event: 'waiting',
		id,
		rosterAdd: `poster-node roster add --id ${id} --name disks --roles storage --slots 0`,
	});
	assert.deepEqual(await readdir(home), ['pending.key']);
	await assert.rejects(openHome(home), { code: 'home-missing', advice: /where you created the mesh/ });
});

test('after init, start --bootstrap warns, and its commands join the mesh and keep the old keys', async (t) => {
	const host = await startHost(t);
	const home = join(host.root, 'own mesh');
	const env = { ...process.env, ...NOTHING_TO_DISCOVER };
	const type = (line) => {
		const script = line.replace(/^ *poster-node/, `exec '${process.execPath}' '${CLI_MAIN}'`);
		return promisify(execFile)('sh', ['-c', script], { env });
	};
	const nextEvent = async ({ child }) => JSON.parse((await once(child.stdout, 'data'))[0]);
	const flags = '--roles bootstrap --listen 127.0.0.1:0 --json';
	await type(`poster-node init --home '${home}' --miner f01000 --network test ${flags}`);
	const key = await readFile(join(home, 'operator.key'));
	const alone = type(`poster-node start --home '${home}' --bootstrap ${host.addresses[0]} --json`);
	t.after(() => alone.child.kill());
	await Promise.race([alone, nextEvent(alone)]);
	const { stdout: status } = await type(`poster-node status --home '${home}'`);
	const [stop, makeFolder, move, start] = status.trimEnd().split('\n').slice(-4);
	assert.ok((await type(`poster-node doctor --home '${home}'`).catch((failure) => failure)).stdout.includes(move));
	for (const line of [stop, makeFolder, move]) await type(line);
	assert.ok((await alone).stderr.includes(move));

	const joining = type(`${start} ${flags}`);
	t.after(() => joining.child.kill());
	const machine = await Promise.race([joining, nextEvent(joining)]);
	await host.edit((roster) => withPeer(roster, { ...entryOf(machine), roles: ['bootstrap'], slots: 0 }));
	await Promise.race([joining, nextEvent(joining)]);
	await until('it connects', () => host.node.mesh.peers().includes(machine.id));
	await type(stop);
	assert.doesNotMatch((await joining).stderr, /does not join/);
	const kept = (await readdir(home)).find((name) => name.startsWith('old-mesh-'));
	assert.deepEqual(await readFile(join(home, kept, 'operator.key')), key);
});
