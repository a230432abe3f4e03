/** Both sides of `/remote/vanilla/single`, with the real worker and the recordings of a real lotus-miner. */

import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { limits } from '../../src/domain/limits.ts';
import { NativeChecker } from '../../src/io/native/proving/checker.ts';
import { NativeVanillaSource } from '../../src/io/native/storage/vanilla-source.ts';
import { clusterToken, minerVerifier, secretVerifier } from '../../src/miner-protocols/auth.ts';
import { serveHttp } from '../../src/miner-protocols/http.ts';
import { UNCHECKED_REQUEST_BYTES } from '../../src/miner-protocols/input.ts';
import { RpcClient } from '../../src/miner-protocols/rpc-client.ts';
import { vanillaCheck } from '../../src/miner-protocols/storage/check-vanilla.ts';
import { PROXY_PATIENCE_MS } from '../../src/miner-protocols/storage/first-proof.ts';
import { PROXY_LIST_MS, ProxySource } from '../../src/miner-protocols/storage/proxy-source.ts';
import { vanillaRoute } from '../../src/miner-protocols/storage/vanilla-route.ts';
import { VanillaServer } from '../../src/node/proving/storage/vanilla-server.ts';
import { FakeVanillaSource } from '../support/fakes/fake-vanilla.ts';
import { jsonServer, post } from '../support/fakes/json-server.ts';
import { MINER, recordedCall, recording, STORAGE, sectorsOf, statementOf } from '../support/lotus-recordings.ts';
import { ManualClock } from '../support/manual-clock.ts';
import { nativeChild } from '../support/native-fixtures.ts';
import { ADMIN_TOKEN, fakeLotusMiner, READ_TOKEN } from '../support/programs/lotus/api.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { host } from '../support/system-host.ts';
import { until } from '../support/until.ts';

const folder = await mkdtemp(join(tmpdir(), 'poster-proxy-'));
const checker = new NativeChecker(await nativeChild('check'), systemClock);
const local = new NativeVanillaSource(await nativeChild('vanilla', '--storage', STORAGE), systemClock);
const check = await vanillaCheck(checker, folder);
after(() => Promise.all([checker.close(), local.close(), rm(folder, { recursive: true })]));

const WINDOW = statementOf(recordedCall('window-post', 'GenerateWindowPoSt'));
const [SUCCESS] = recording('vanilla-success');
const read = (source, request) => Array.fromAsync(source.generate(request, new AbortController().signal));
const entry = (sector, files, miner = MINER) => ({ Miner: miner, Number: sector, SectorFileType: files });

const server = new VanillaServer({ source: local, log: silentLog, clock: systemClock }, { cacheBytes: 0 });
const readLeaves = (challenge, sector) => server.readLeaves(challenge, sector);

async function setUp(t, inner?) {
	const miner = await fakeLotusMiner();
	t.after(miner.close);
	const clock = new ManualClock();
	const proxy = new ProxySource(miner.target, check, clock, inner);
	const outcome = async (sector = 2) =>
		(await read(proxy, { ...WINDOW, sectors: sectorsOf(sector) }))[0].failure ?? 'proof';
	const held = async () => [...(await proxy.holdings(MINER)).pages.values()].flatMap((page) => [...page]);
	return { miner, clock, proxy, outcome, held };
}

test("the proxy sends the requests of Lotus's own worker and gets the proofs of local storage", async (t) => {
	const { proxy, held } = await setUp(t);
	assert.deepEqual(await held(), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
	for (const request of [WINDOW, statementOf(recordedCall('winning-post', 'GenerateWinningPoSt'))]) {
		assert.deepEqual(
			await read(proxy, request),
			(await read(local, request)).sort((a, b) => a.sector - b.sector),
		);
	}
	assert.deepEqual(await readdir(folder), []);
});

test('holdings need a replica and a cache, and outlast an outage of the index', async (t) => {
	const { miner, clock, proxy, outcome, held } = await setUp(t);
	miner.index = {
		a: [entry(1, 2), entry(2, 1), entry(3, 2), entry(4, 6, 77)],
		b: null,
		c: [entry(1, 4), entry(2 ** 40, 24)],
	};
	assert.deepEqual(await held(), [1, 2 ** 40]);
	assert.notEqual(proxy.folderOf(MINER, 1), proxy.folderOf(MINER, 2 ** 40));
	miner.methods.StorageList = () => assert.fail('the database is down');
	clock.advance(PROXY_LIST_MS);
	assert.deepEqual(await held(), [1, 2 ** 40]);
	assert.match((await proxy.holdings(MINER)).problems[0].reason, /database is down/);
	miner.close();
	assert.equal(await outcome(1), 'unavailable');
});

test("only a machine's verdict or a failed check counts against a sector", async (t) => {
	const { miner, outcome } = await setUp(t);
	const otherReplica = Buffer.from(SUCCESS.response.base64, 'base64');
	otherReplica[otherReplica.length - 64] ^= 1;
	for (const [response, expected] of [
		[recording('vanilla-missing-sector')[0].response, 'missing'],
		[recording('vanilla-corrupt-sector')[0].response, 'failed'],
		[recording('vanilla-bad-token')[0].response, 'unavailable'],
		[{ status: 502, text: '' }, 'unavailable'],
		[{ status: 200, base64: otherReplica.toString('base64') }, 'mismatch'],
	]) {
		miner.vanilla = () => response;
		assert.equal(await outcome(), expected);
	}
	assert.equal(await outcome(999), 'missing');
});

test('a Curio machine that has lost its database does not make its sectors missing', async (t) => {
	const { miner, outcome } = await setUp(t);
	const machine = await fakeLotusMiner();
	t.after(machine.close);
	miner.machines = machine.machines;
	machine.vanilla = () => recording('vanilla-missing-sector')[0].response;
	machine.methods.StorageFindSector = (_id, _files, _size, _fetch) => assert.fail('the database is down');
	assert.equal(await outcome(), 'unavailable');

	delete machine.methods.StorageFindSector;
	assert.equal(await outcome(), 'missing', 'a lotus-worker has no index to ask');
});

test('the proxy finds whichever replica of a snap-deal sector matches', async (t) => {
	const { miner, outcome, held } = await setUp(t);
	miner.index = { a: [entry(2, 30)] };
	await held();
	for (const updated of [true, false]) {
		miner.vanilla = ({ Sector }) =>
			(Sector.Update === updated ? SUCCESS : recording('vanilla-corrupt-sector')[0]).response;
		assert.equal(await outcome(), 'proof');
	}
});

test('a failing machine is reported and tried last', async (t) => {
	const { miner, proxy, outcome } = await setUp(t);
	const fail = t.mock.fn(() => ({ status: 503, text: '' }));
	const broken = await jsonServer(fail);
	t.after(broken.close);
	miner.machines.unshift(`${broken.url}/remote`);
	assert.deepEqual([await outcome(2), await outcome(3), fail.mock.callCount()], ['proof', 'proof', 1]);
	assert.equal((await proxy.holdings(MINER)).problems[0].path, broken.url);
});

test('a copy that hangs, here or on another machine, does not hold up the next copy', async (t) => {
	const hung = await jsonServer(() => new Promise(() => undefined));
	t.after(hung.close);
	const inner = new FakeVanillaSource(MINER, sectorsOf(2));
	inner.hold();
	const { miner, clock, outcome } = await setUp(t, inner);
	miner.machines.unshift(`${hung.url}/remote`);
	const outcomes = [];
	void outcome().then((result) => outcomes.push(result));
	await until(
		'the third copy has answered',
		() => {
			clock.advance(PROXY_PATIENCE_MS);
			return outcomes.length > 0;
		},
		limits.adapterCallMs - 1000,
	);
	assert.deepEqual(outcomes, ['proof']);
});

test('local sectors stay readable while the index is down', async (t) => {
	const { miner, outcome, held } = await setUp(t, local);
	miner.close();
	assert.deepEqual([(await held()).length, await outcome(2), await outcome(999)], [10, 'proof', 'unavailable']);
});

test('the route returns the recorded bytes and refuses bad callers and requests', async (t) => {
	const { miner } = await setUp(t);
	const secret = Buffer.alloc(32, 1);
	const verifiers = [secretVerifier(secret), minerVerifier(new RpcClient(miner.target))];
	const listener = await serveHttp(
		host.http,
		'listen',
		'127.0.0.1:0',
		vanillaRoute({ read: readLeaves, verifiers, miners: () => [MINER] }),
	);
	t.after(() => listener.close());
	const send = (token, body) => post(`http://127.0.0.1:${listener.port}/remote/vanilla/single`, token, body);
	const good = SUCCESS.request.json;
	const changed = (fields) => ({ ...good, Sector: { ...good.Sector, ...fields } });
	for (const token of [undefined, READ_TOKEN, 'wrong', await clusterToken(Buffer.alloc(32, 2))]) {
		const response = await send(token, good);
		assert.deepEqual([response.status, await response.json()], [401, recording('vanilla-no-token')[0].response.json]);
	}
	for (const [body, text] of [
		[changed({ SectorNumber: 999 }), /^fsstat: path not found\n$/],
		[changed({ SectorNumber: 3 }), /^mismatch/],
		[changed({ SectorNumber: '../2' }), /SectorNumber/],
		[changed({ Challenge: [1] }), /10 leaves below 64/],
		[changed({ Challenge: good.Sector.Challenge.with(0, 64) }), /10 leaves below 64/],
		[{ ...good, Miner: 5 }, /does not serve f05/],
		[{ ...good, ProofType: 99 }, /not supported/],
		['{', /request-invalid/],
		[' '.repeat(UNCHECKED_REQUEST_BYTES + 1), /exceeds/],
	]) {
		const response = await send(ADMIN_TOKEN, body);
		assert.equal(response.status, 500);
		assert.match(await response.text(), text);
	}
	for (const token of [ADMIN_TOKEN, await clusterToken(secret)]) {
		assert.equal(Buffer.from(await (await send(token, good)).bytes()).toString('base64'), SUCCESS.response.base64);
	}
});

test("a miner's token goes only to that miner and reads only its sectors", async (t) => {
	const other = await fakeLotusMiner();
	const own = await fakeLotusMiner();
	for (const { close } of [other, own]) t.after(close);
	const seen = [];
	other.methods.ActorAddress = () => 'f07';
	other.methods.AuthVerify = (token) => {
		seen.push(token);
		assert.equal(token, 'other');
		return ['admin'];
	};
	const verifiers = [other, own].map(({ target }) => minerVerifier(new RpcClient(target)));
	const route = vanillaRoute({ read: readLeaves, verifiers, miners: () => [7, MINER] });
	const listener = await serveHttp(host.http, 'listen', '127.0.0.1:0', route);
	t.after(() => listener.close());
	const status = async (token) =>
		(await post(`http://127.0.0.1:${listener.port}/remote/vanilla/single`, token, SUCCESS.request.json)).status;
	assert.deepEqual([await status(ADMIN_TOKEN), await status('other'), seen], [200, 401, []]);
	other.close();
	assert.deepEqual([await status(ADMIN_TOKEN), await status('other')], [200, 401]);
});
