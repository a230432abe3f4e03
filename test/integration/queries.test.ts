/**
 * Sends every query to a real node from each kind of member, and with malformed values in both directions. A query
 * that is missing from `TABLE` fails.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, mock, test } from 'node:test';
import { z } from 'zod';
import { connectControl } from '../../src/cli/client/control-client.ts';
import { makeMeshHomes } from '../../src/cli/demo/mesh-homes.ts';
import { decodeCbor, encodeCbor } from '../../src/codec/cbor.ts';
import { encodeMeshBitfield } from '../../src/codec/chain/rle-plus.ts';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { expected } from '../../src/domain/errors.ts';
import { limits } from '../../src/domain/limits.ts';
import { Libp2pStreams } from '../../src/io/libp2p/streams/streams.ts';
import { loadConfig } from '../../src/node/base/config/config.ts';
import { readSigningKey } from '../../src/node/base/home/operator-key-file.ts';
import { loadRoster } from '../../src/node/base/membership/roster-file.ts';
import { Queries } from '../../src/node/base/messaging/queries.ts';
import { signCommand } from '../../src/node/base/messaging/signed-commands.ts';
import { startNode } from '../../src/node/compose/start-node.ts';
import { RESET_CLAIMS } from '../../src/node/operations/claims/commands.ts';
import { BENCH_MINER, MINER as miner, SHORT_POLICY } from '../support/devnet-bench.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { SENDER } from '../support/founder.ts';
import { ensureNative, ensureParams, ensureSectors } from '../support/native-fixtures.ts';
import { fc } from '../support/seeded.ts';
import { silentLog as log } from '../support/silent-log.ts';
import { systemClock as clock } from '../support/system-clock.ts';
import { until } from '../support/until.ts';

const OTHER_MINER = 2000;
const root = await mkdtemp(join(tmpdir(), 'poster-queries-'));
const devnet = await startDevnet(
	{ miners: [BENCH_MINER], policy: SHORT_POLICY, running: false, networkName: 'testing' },
	{ clock, log, verifier: new TagVerifier() },
);
await ensureNative();
await writeFile(join(root, 'token'), devnet.tokens.sign, { mode: 0o600 });
const config = {
	chain: { url: devnet.url.replace(/^http/, 'ws'), token_file: join(root, 'token') },
	submitter: { miners: [{ miner: `f0${miner}`, wallet: 'node' }] },
	storage: { paths: [(await ensureSectors(miner, 4)).dir] },
	proofs: { test_parameters: await ensureParams() },
	precheck: { sectors_per_minute: 0 },
};
const caller = (name, roles, miners = []) => ({ name, example: 'bootstrap', roles, miners });
const homes = await makeMeshHomes({
	root,
	network: 'testing',
	miners: [
		{ miner, sender: SENDER },
		{ miner: OTHER_MINER, sender: `f0${OTHER_MINER}` },
	],
	members: [
		caller('operator', ['bootstrap']),
		caller('bootstrap', ['bootstrap']),
		caller('foreign', ['chain', 'storage', 'prover', 'submitter'], [OTHER_MINER]),
		caller('chain', ['chain']),
		...['storage', 'prover', 'submitter'].map((role) => caller(role, [role], [miner])),
		{ ...caller('node', ['chain', 'storage', 'submitter'], [miner]), config },
	],
	config: { network: { listen: ['/ip4/127.0.0.1/tcp/0'] }, log_level: 'error' },
});
const home = homes.get('node');
const { roster } = await loadRoster(home);
const operatorKey = await readSigningKey(homes.get('operator'), {});

/** The node's queries by name, and how often their handlers ran for other members. */
const served = new Map();
let handled = 0;
const handle = Reflect.get(Queries.prototype, 'handle');
mock.method(Queries.prototype, 'handle', function (query, handler) {
	served.set(query.name, query);
	handle.call(this, query, (request, peer, signal) => {
		if (peer !== home.identity.id) handled++;
		return handler(request, peer, signal);
	});
});
const onCall = mock.method(Libp2pStreams.prototype, 'onCall');
const stopping = new AbortController();
const { signal } = stopping;
const node = await startNode({
	home,
	config: await loadConfig(home.paths.config),
	bootstrap: [],
	version: 'test',
	signal,
});
const answer = onCall.mock.calls.find((call) => call.arguments[0] === '/poster/query/1').arguments[2];
const control = await connectControl(home.paths.root);
after(async () => {
	stopping.abort();
	await Promise.all([node.ended, devnet.close()]);
	await rm(root, { recursive: true, force: true });
});

const idOf = (name) => homes.get(name)?.identity.id ?? name;
const clientOf = (name, call = (_peer, _protocol, bytes) => answer(idOf(name), bytes, signal)) =>
	new Queries({ streams: { onCall: () => undefined, call }, clock }, idOf(name), () => roster, homes.get(name));
const ask = (from, name, request) => clientOf(from).ask(home.identity.id, served.get(name), request);

const MEMBERS = [...homes.keys()].filter((name) => name !== 'node');
const MINER_NODES = ['operator', 'chain', 'storage', 'prover', 'submitter'];
const HASH = `${'11'.repeat(31)}00`;
const INVENTORY = { miner, run: '', since: 0, digest: '', speeds: true };
const dryRun = { nonce: 1, miner, deadline: 0, partition: null, includeFaulty: false, excluded: Bitfield.empty };
await until('the node has read the miner and its storage', async () => {
	const replies = [ask('chain', 'miner', { miner, fresh: true }), ask('chain', 'inventory', INVENTORY)];
	return (await Promise.allSettled(replies)).every(({ status }) => status === 'fulfilled');
});
const { challenge } = await ask('chain', 'dry-run', { ...dryRun, announce: false });
let version = 0;

const texts = { code: 'store-stalled', subject: 'a', summary: '', detail: '', fix: '' };
const incident = { ...texts, id: HASH.slice(0, 16), severity: 'critical', scope: 'node', nodes: ['a'], sinceWallMs: 1 };
const silence = { id: incident.id, kind: 'mute', reason: '', by: 'a', untilWallMs: 2, changedWallMs: 1, keptWallMs: 2 };

/** By name: the members that get an answer, and a valid request. */
const TABLE = {
	'alert-silence': [MEMBERS, () => silence],
	attempts: [MEMBERS, () => 1000],
	waits: [MEMBERS, () => null],
	batch: [MEMBERS, () => []],
	clock: [MEMBERS, () => null],
	'dial-back': [MEMBERS, () => ['/ip4/127.0.0.1/tcp/0']],
	echo: [MEMBERS, () => new Uint8Array(8)],
	resetting: [MEMBERS, () => null],
	history: [MEMBERS, () => 0],
	'history-block-gaps': [MEMBERS, () => 0],
	'history-blocks': [MEMBERS, () => 0],
	'history-events': [MEMBERS, () => 0],
	'mesh-keys': [MEMBERS, () => null],
	miner: [MEMBERS, () => ({ miner, fresh: false })],
	operator: [MEMBERS, () => signCommand(operatorKey, RESET_CLAIMS, { subject: '', value: [], version: ++version })],
	'open-incidents': [MEMBERS, () => null],
	'parameter-list': [MEMBERS, () => null],
	faults: [MEMBERS, () => ({ miner })],
	partitions: [MEMBERS, () => ({ miner, deadline: 0 })],
	'store-stalled': [MEMBERS, () => incident],
	prechecks: [['chain'], () => miner],
	borrow: [['operator'], () => ({ miners: [miner], taken: [] })],
	'cancel-dry-run': [MINER_NODES, () => challenge],
	check: [MINER_NODES, () => ({ miner, proofType: 10, randomness: HASH, sectors: [{ number: 1, commR: HASH }] })],
	commitments: [MINER_NODES, () => ({ miner, sectors: Bitfield.of([0, 1]) })],
	'dry-run': [MINER_NODES, () => ({ ...dryRun, announce: false })],
	inventory: [MINER_NODES, () => INVENTORY],
	locate: [MINER_NODES, () => ({ miner, sectors: [1, 99] })],
	recover: [MINER_NODES, () => ({ id: 'run', miner, sectors: [1] })],
	'role-check': [MINER_NODES, () => ({ miner, proofType: null })],
	select: [MINER_NODES, () => ({ miner, filter: 'no-holder' })],
	'stored-sectors': [MINER_NODES, () => ({ miner, proofTypes: [10] })],
};

const ODD = [
	...[0, 1, -1, 0.5, 48, 2 ** 31, 2 ** 32 - 1, 2 ** 52, 2 ** 53 - 2, 2 ** 53 - 1, -(2 ** 53 - 1), 2n ** 63n],
	...[null, true, '', '__proto__', 'x'.repeat(5000), [], [[]], {}, { toString: 1 }, Array(3000).fill(1)],
	[2 ** 53 - 1],
	...[0, 6, 7].map((length) => new Uint8Array(length).fill(0xff)),
	...[
		[0, 2 ** 32],
		[2 ** 53 - 2, 2 ** 53 - 1],
	].map((bounds) => encodeMeshBitfield(Bitfield.ofBounds(bounds))),
];
const endless = fc.iterator(fc.noBias(fc.nat()), { minLength: Infinity });
const seeded = (count, seed) => fc.sample(endless, { seed, numRuns: count });

/** Replaces one part of the value, at any depth. */
function mutate(value, random) {
	const pick = (items) => items[random.next().value % items.length];
	const keys = typeof value === 'object' && value !== null && !(value instanceof Uint8Array) ? Object.keys(value) : [];
	if (keys.length === 0 || random.next().value % 8 === 0) return pick(ODD);
	const key = pick(keys);
	return Object.assign(Array.isArray(value) ? [] : {}, value, { [key]: mutate(value[key], random) });
}

async function assertHealthy() {
	const { alarms } = await control.get('/status');
	assert.deepEqual(
		alarms.filter(({ code }) => code === 'task-failed'),
		[],
	);
}

test('the table lists every query that the node serves', () => {
	assert.deepEqual(new Set(served.keys()), new Set(Object.keys(TABLE)));
});

for (const [name, [allowed, request]] of Object.entries(TABLE)) {
	test(`${name}: the handler runs only for ${allowed === MEMBERS ? 'members' : allowed.join(', ')}`, async () => {
		for (const from of [...MEMBERS, 'outsider']) {
			const before = handled;
			const outcome = await ask(from, name, request()).catch(expected);
			const isAllowed = allowed.includes(from);
			assert.equal(handled - before, isAllowed ? 1 : 0, from);
			assert.equal(outcome?.code === `${name}-refused`, !isAllowed, from);
			if (!isAllowed) assert.match(outcome.advice, /Run the command on/);
			else assert.notEqual(outcome?.code, 'query-format', from);
		}
	});

	test(`${name}: every list has a limit`, () => {
		for (const schema of [served.get(name).request, served.get(name).response]) {
			JSON.stringify(z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }), (key, part) => {
				assert.ok(part?.type !== 'array' || 'prefixItems' in part || part.maxItems < 2 ** 20, key);
				return part;
			});
		}
	});

	test(`${name}: a malformed request or response gives a value or an expected error`, async () => {
		const query = served.get(name);
		const value = query.request.encode(request());
		const send = (sent) => answer(idOf('chain'), encodeCbor([name, sent]), signal);
		const response = decodeCbor(await send(value), limits.queryResponseBytes, 'response');
		for (const random of await seeded(100, 1)) {
			await send(mutate(value, random)).catch(expected);
			const reply = encodeCbor(mutate(random.next().value % 10 === 0 ? ['code', 'message', ''] : response, random));
			await clientOf('chain', async () => reply)
				.ask(home.identity.id, query, request())
				.catch(expected);
		}
		await assertHealthy();
	});
}

test("only the miner's nodes and the operator's node see its storage paths", async () => {
	for (const from of MEMBERS) {
		const { summary } = await ask(from, 'miner', { miner, fresh: true });
		assert.deepEqual([summary.live, summary.paths.length > 0], [8, MINER_NODES.includes(from)], from);
	}
});

test('a batch gives no member more than its single queries would', async () => {
	const inventory = encodeCbor(['inventory', INVENTORY]);
	for (const from of MEMBERS.filter((name) => name !== 'operator')) {
		let reply = null;
		await until('the answer is in time', async () => {
			[reply] = await ask(from, 'batch', [inventory]);
			return reply !== null;
		});
		const [first] = decodeCbor(reply, limits.queryResponseBytes, 'response');
		assert.equal(first === 'inventory-refused', !MINER_NODES.includes(from), from);
	}
});

test('a malformed response causes no internal error in the command or poll that asked', async (t) => {
	const original = Reflect.get(Queries.prototype, 'ask');
	const [random] = await seeded(1, 2);
	t.mock.method(Queries.prototype, 'ask', async function (peer, query, ...rest) {
		const response = await original.call(this, peer, query, ...rest);
		if (random.next().value % 2 === 0) return response;
		const reply = encodeCbor([mutate(query.response.encode(response), random)]);
		return original.call(
			clientOf('chain', async () => reply),
			peer,
			query,
			...rest,
		);
	});
	const commands = Object.entries({
		'/miners': {},
		'/faults': {},
		'/partitions': { deadline: 0 },
		'/sectors/locate': { sectors: [1] },
		'/sectors/select': { filter: 'one-holder' },
		'/check': { deadline: 0 },
		'/recover': { id: 'run' },
	});
	for (let round = 0; round < 50; round++) {
		for (const [path, fields] of commands) {
			const { url, headers } = control.access(path);
			const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify({ miner, ...fields }) });
			const last = JSON.parse((await response.text()).trim().split('\n').at(-1));
			assert.ok([200, 409, 503].includes(response.status) && !('progress' in last), `${path}: ${JSON.stringify(last)}`);
		}
	}
	await assertHealthy();
});
