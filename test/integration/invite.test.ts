/** One-step invitations against a real libp2p host, in one process. */
import '../support/fakes/published-test-key.ts';
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { joinMesh, rejoinMesh } from '../../src/cli/commands/join.ts';
import { decodeCbor, encodeCbor } from '../../src/codec/cbor.ts';
import { Ed25519Identity } from '../../src/io/identity/ed25519.ts';
import { callAsGuest } from '../../src/io/libp2p/connections/guests.ts';
import { configuredRoles, loadConfig } from '../../src/node/base/config/config.ts';
import { writeFileAtomic } from '../../src/node/base/home/files.ts';
import { createHome, homePaths, isHome, openHome } from '../../src/node/base/home/home.ts';
import { inviteText } from '../../src/node/base/membership/invite.ts';
import { withMiner, withoutPeer } from '../../src/node/base/membership/roster-changes.ts';
import { signRoster } from '../../src/node/base/membership/roster-file.ts';
import { RosterKeeper } from '../../src/node/base/membership/roster-keeper.ts';
import { Queries } from '../../src/node/base/messaging/queries.ts';
import { fetchOnStart } from '../../src/node/compose/fetch-on-start.ts';
import { programVersion } from '../../src/node/entry/home.ts';
import { serveParams } from '../../src/node/proving/params/exchange.ts';
import { listParameters, PARAMETER_LIST } from '../../src/node/proving/params/listing.ts';
import { missingParameters } from '../../src/node/proving/params/required.ts';
import { admission } from '../../src/node/setup/join/admission.ts';
import { createInvitation } from '../../src/node/setup/join/invitations.ts';
import { decodeTicket, encodeTicket, ticketDigest } from '../../src/node/setup/join/ticket.ts';
import { cli, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { SENDER } from '../support/founder.ts';
import { createNode, MESH_KEY } from '../support/libp2p-nodes.ts';
import { silentLog as log } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

Object.assign(process.env, NOTHING_TO_DISCOVER);
const HOUR_MS = 3_600_000;
const { signal } = new AbortController();
const root = await mkdtemp(join(tmpdir(), 'poster-invite-'));
const identity = Ed25519Identity.generate();
const operator = Ed25519Identity.generate();
const home = await createHome(join(root, 'host'), { identity, meshKey: MESH_KEY, operator: { key: operator } });
const host = await createNode(0, { privateKey: identity.toProtobuf(), dht: false });
const entry = { site: 'main', weight: 1, miners: [] };
const first = {
	network: 'test',
	version: 1,
	miners: [{ miner: 1000, sender: SENDER }],
	peers: [{ ...entry, id: identity.id, name: 'host', slots: 0, roles: ['bootstrap'] }],
};
const ignore = () => undefined;
const keeper = new RosterKeeper({ home, log, enqueue: ignore, moved: ignore }, signRoster(first, operator));
keeper.onChange(({ peers }) => host.mesh.setMembers(peers.map(({ id }) => ({ id, addresses: [] }))));
const clock = { wallMs: () => Date.now() };
const settings = async () => ({ sectorSizes: ['64GiB'], testParameters: false, winning: true, epochMs: 4000 });
await host.serveGuests(admission({ home, keeper, clock, log, settings }));
await host.start();
after(async () => {
	await host.stop();
	await rm(root, { recursive: true, force: true });
});

const invite = (name, ...roles) =>
	createInvitation(
		home,
		keeper.current.roster,
		{ member: { ...entry, name, roles }, expiresWallMs: Date.now() + HOUR_MS, addresses: host.mesh.addresses() },
		Date.now(),
	);
const joinAs = (folder, ticket, flags = {}) =>
	joinMesh({ home: join(root, folder), ...flags }, encodeTicket(ticket), signal);
const member = (name) => keeper.current.roster.peers.find((peer) => peer.name === name);
const configOf = (folder) => loadConfig(homePaths(join(root, folder)).config);

test('a machine gets exactly the invited roles and the settings of the mesh', async () => {
	const { id } = await joinAs('gpu', await invite('gpu', 'prover'), { gpus: [0, 1], slots: 0, storage: [root] });
	assert.deepEqual(member('gpu'), { ...entry, id, name: 'gpu', roles: ['prover'], slots: 2 });
	const config = await configOf('gpu');
	assert.deepEqual(configuredRoles(config), ['prover']);
	assert.deepEqual([config.proofs.sectorSizes, config.proofs.sources[0], config.epochMs], [['64GiB'], 'mesh', 4000]);
	assert.ok(config.winning);
});

test('a note names each flag that the invitation overrules', async () => {
	const flags = { site: 'oslo', network: 'mainnet', gpus: 'all', storage: [root] };
	const { notes } = await joinAs('overruled', await invite('overruled', 'storage'), flags);
	for (const flag of ['--site oslo', '--network mainnet', '--gpus'])
		assert.match(notes.join(), RegExp(`${flag} is not taken`));
});

test('a note names the submitter role and --wallet while no miner has a sender', async () => {
	const { roster } = keeper.current;
	await keeper.offer(signRoster(withMiner(roster, { miner: 1001, sender: 'f01001' }), operator, keeper.current).bytes);
	const member = { ...entry, name: 'early', roles: ['chain', 'submitter'], miners: [1001] };
	const terms = { member, expiresWallMs: Date.now() + HOUR_MS, addresses: host.mesh.addresses() };
	const ticket = await createInvitation(home, keeper.current.roster, terms, Date.now());
	const { notes } = await joinAs('early', ticket, { fullNode: ['ws://lotus.invalid/rpc/v1'], wallet: ['node'] });
	assert.match(notes.join(), /submitter role is not enabled yet.*--wallet is not taken/);
});

test('of two machines that race for one invitation, one is admitted, and other joins are not lost', async () => {
	const ticket = await invite('race', 'prover');
	const other = await invite('other', 'prover');
	const results = await Promise.allSettled([
		joinAs('race-1', ticket),
		joinAs('race-2', ticket),
		joinAs('other', other),
	]);
	assert.deepEqual(
		results.flatMap(({ reason }) => reason?.code ?? []),
		['invite-used'],
	);
	assert.ok(member('race') && member('other'));
});

test('an expired, replaced or altered invitation admits nobody', async (t) => {
	const before = keeper.current;
	const replaced = await invite('late', 'prover');
	const ticket = await invite('late', 'prover');
	await assert.rejects(joinAs('late', replaced), { code: 'invite-revoked' });
	for (const change of [{ roles: ['prover', 'bootstrap'] }, { expiresWallMs: ticket.expiresWallMs + 1 }]) {
		await assert.rejects(joinAs('late', { ...ticket, ...change }), { code: 'invite-altered' });
	}
	const text = encodeTicket(ticket);
	for (let at = 0; at < text.length; at++) {
		const changed = text.slice(0, at) + (text[at] === 'A' ? 'B' : 'A') + text.slice(at + 1);
		for (const bad of [changed, text.slice(0, at)]) assert.throws(() => decodeTicket(bad), { code: 'invite-altered' });
	}
	t.mock.method(clock, 'wallMs', () => ticket.expiresWallMs);
	await assert.rejects(joinAs('late', ticket), { code: 'invite-expired' });
	assert.equal(keeper.current, before);
	assert.equal(await isHome(join(root, 'late')), false);
});

test('a missing flag does not use up the invitation', async () => {
	const ticket = await invite('all', 'chain', 'storage', 'submitter');
	await assert.rejects(joinAs('all', ticket, { storage: [root] }), { code: 'usage', advice: /--full-node/ });
	assert.equal(member('all'), undefined);
	await joinAs('all', ticket, { storage: [root], fullNode: ['ws://127.0.0.1:1'] });
	const { miners, wallets } = (await configOf('all')).submitter;
	assert.deepEqual({ miners, wallets }, { miners: [], wallets: ['node'] });
});

test('a join that fails after admission resumes as the same member', async () => {
	const ticket = await invite('resumed', 'prover');
	const obstacle = homePaths(join(root, 'resumed')).operatorId;
	await mkdir(obstacle, { recursive: true });
	await assert.rejects(joinAs('resumed', ticket), { code: 'file-io' });
	const { id } = member('resumed');
	await rm(obstacle, { recursive: true });
	assert.equal((await joinAs('resumed', ticket)).id, id);
});

test("a joiner before 0.17 is refused, and a spent invitation gets nothing without the member's key", async () => {
	const ticket = await invite('spent', 'prover');
	const { id } = Ed25519Identity.generate();
	const present = async (fields = {}) => {
		const request = encodeCbor({
			id,
			digest: ticketDigest(ticket),
			slots: 1,
			release: programVersion(),
			signature: new Uint8Array(64),
			...fields,
		});
		return decodeCbor(await callAsGuest(ticket, request, signal), 1 << 20, 'response');
	};
	const { advice } = await present({ release: '0.16.0' });
	assert.match(advice, /Upgrade poster-node on this machine, then use the same invitation/);
	assert.ok((await present()).roster);
	assert.equal(member('spent').id, id);
	for (const fields of [{}, { signature: new Uint8Array(3) }, { signature: identity.sign(Uint8Array.of(1)) }]) {
		const { code, ...rest } = await present(fields);
		assert.deepEqual([code, Object.keys(rest).sort()], ['invite-used', ['advice', 'message']]);
	}
});

test('a removed member returns only with a new invitation', async () => {
	const ticket = await invite('gone', 'prover');
	const { id } = await joinAs('gone', ticket);
	const again = (used) => rejoinMesh({ home: join(root, 'gone') }, encodeTicket(used), signal);
	await assert.rejects(again(await invite('second', 'prover')), { code: 'home-exists' });
	await keeper.accept(signRoster(withoutPeer(keeper.current.roster, 'gone'), operator).bytes);
	await again(ticket);
	await assert.rejects(joinAs('thief', ticket), { code: 'invite-used' });
	assert.equal(member('gone'), undefined);
	await again(await invite('gone', 'prover'));
	assert.equal(member('gone').id, id);
});

test('the key of an invitation opens no protocol of the mesh', async (t) => {
	const served = t.mock.fn(async () => Uint8Array.of(1));
	host.streams.onCall('/test/1', 8, served);
	const guest = await createNode(0, { privateKey: (await invite('guest', 'prover')).guestKey, dht: false });
	t.after(() => guest.stop());
	guest.mesh.setMembers([{ id: host.id, addresses: host.mesh.addresses() }]);
	await guest.start();
	await until('the guest is connected', () => guest.connected.length > 0);
	await assert.rejects(
		guest.streams.call(host.id, '/test/1', Uint8Array.of(1), { timeoutMs: 60_000, maxResponseBytes: 8 }),
	);
	assert.equal(await guest.mesh.probe(host.id, 60_000), false);
	assert.deepEqual([served.mock.callCount(), host.connected.includes(guest.id)], [0, false]);
});

test('a node with a shared config saves only its differences', async () => {
	const shared = join(root, 'config.toml');
	await writeFile(shared, '[storage]\npaths = "/mnt/a"\n[prover]\nslots = 3');
	const file = join(root, 'mailed.txt');
	await writeFile(
		file,
		`\ufeff${encodeTicket(await invite('shared', 'prover')).replace(/.{72}/g, '$&\r\n')}`,
		'utf16le',
	);
	await joinMesh({ home: join(root, 'shared'), confDir: root }, file, signal);
	assert.equal(member('shared').slots, 3);
	await writeFile(shared, (await readFile(shared, 'utf8')).replace('3', '2'));
	const config = await configOf('shared');
	assert.deepEqual([configuredRoles(config), config.prover.slots.length], [['prover'], 2]);
});

test('a new member fetches a published key from the mesh and refuses a damaged one', async () => {
	const served = join(root, 'served');
	const params = join(root, 'fetched');
	await joinAs('keys', await invite('keys', 'storage'), { storage: [root], params, sectorSize: ['2KiB'] });
	const own = await openHome(join(root, 'keys'));
	const config = await loadConfig(own.paths.config, { winning: false, proofs: { sources: ['mesh'] } });
	const [file] = missingParameters(config);
	const published = await readFile(new URL(`../vectors/native/params/${file.name}`, import.meta.url));
	await mkdir(served);
	serveParams(host.streams, served);
	new Queries({ streams: host.streams, clock: systemClock }, host.id, () => keeper.current.roster).handle(
		PARAMETER_LIST,
		() => listParameters({ params: served }),
	);
	const fetchKey = () => fetchOnStart({ home: own, config, bootstrap: host.mesh.addresses(), signal }, [file], ignore);
	await writeFile(join(served, file.name), published.toReversed());
	await assert.rejects(fetchKey(), /member host: .* has digest/);
	await writeFile(join(served, file.name), published);
	await fetchKey();
	assert.deepEqual(await readFile(join(params, file.name)), published);
});

test('a manual join writes the config for its flags and prints the matching roster command', async () => {
	const file = join(root, 'invite.json');
	await writeFileAtomic(file, await inviteText(home, keeper.current, host.mesh.addresses()), 0o600);
	const { rosterAdd } = await joinMesh({ home: join(root, 'manual'), storage: [root], slots: 2 }, file, signal);
	assert.match(rosterAdd, /--roles storage,prover --slots 2$/);
	assert.deepEqual(configuredRoles(await configOf('manual')), ['storage', 'prover']);
});

test('an address without a peer does not join a fresh machine, and the error names both ways to join', async () => {
	const [address] = host.mesh.addresses()[0].split('/p2p/');
	const { code, stderr } = await cli('start', '--home', join(root, 'fresh'), '--bootstrap', address);
	assert.equal(code, 3);
	assert.match(stderr, /ends in \/p2p\//);
	assert.match(
		stderr,
		/roster invite --name \S+ --roles prover\n.*\n.*start --home \S+ --bootstrap \/ip4\S+ --invite /,
	);
});
