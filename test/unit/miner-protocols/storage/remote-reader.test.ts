import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApiInfo } from '../../../../src/io/chain/rpc/endpoint-url.ts';
import { RpcClient } from '../../../../src/miner-protocols/rpc-client.ts';
import { RemoteReader } from '../../../../src/miner-protocols/storage/remote-reader.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const CHALLENGE = { miner: 1000, proofType: 13, randomness: '01'.repeat(32) };
const SECTOR = { number: 1, commR: '02'.repeat(32), updated: false };

const rpcError = (code: number, message: string) => ({ status: 200, error: { code, message } });
/** What a server answers to a valid token without permissions. */
const ANSWERS = {
	worker: rpcError(1, "missing permission to invoke 'Version' (need 'admin')"),
	'the worker of another miner': { status: 401 },
	'a web server': { status: 200 },
	'another JSON-RPC server': rpcError(-32601, "method 'Filecoin.Version' not found"),
	nothing: undefined,
};

interface Site {
	/** What listens on every address except that of the API. */
	readonly server?: keyof typeof ANSWERS;
	/** The program's own process has the sector's store. */
	readonly isOwnStore?: boolean;
	readonly isCurio?: boolean;
	/** What the API's host name resolves to. */
	readonly remoteAddress?: string;
}

/** A reader on the machine 192.0.2.1, for a program at `api` that lists the sector at `indexUrl`. */
function readerOf(api: string, indexUrl: string, site: Site) {
	const reads: string[] = [];
	const answer = ({ url, json, headers }) => {
		const { origin } = new URL(url);
		const isAdmin = JSON.stringify(headers).includes('Bearer admin');
		if (isAdmin && (json.method === undefined || origin !== new URL(`http://${api}`).origin)) {
			reads.push(url.replace('/remote/vanilla/single', ''));
			return { status: 200 };
		}
		if (!isAdmin) return ANSWERS[site.server ?? 'worker'];
		if (json.method === 'Filecoin.StorageLocal') return { status: 200, result: site.isOwnStore ? { a: '/a' } : {} };
		if (json.method !== 'Filecoin.AuthNew') return { status: 200, result: [{ ID: 'a', BaseURLs: [indexUrl] }] };
		assert.deepEqual(json.params, [[]]);
		return site.isCurio ? rpcError(-32601, 'not found') : { status: 200, result: btoa('no-permissions') };
	};
	const post = async (request) => {
		const { status, ...fields } = answer(request) ?? assert.fail('connect ECONNREFUSED');
		const json = JSON.stringify({ jsonrpc: '2.0', id: request.json.id, ...fields });
		const body = Buffer.from(Object.keys(fields).length > 0 ? json : '');
		return { status, body, localAddress: '192.0.2.1', remoteAddress: site.remoteAddress };
	};
	const rpc = new RpcClient({ ...parseApiInfo(`http://${api}`, 'v0'), token: 'admin' }, { post });
	const reader = new RemoteReader(rpc, async () => ({ ok: true }), new ManualClock());
	return { reads, read: () => reader.read(CHALLENGE, SECTOR, new AbortController().signal) };
}

/** Where the admin token goes for one read, apart from the calls of the API. */
async function readsAt(host: string, indexUrl: string, site: Site = {}): Promise<string[]> {
	const { reads, read } = readerOf(host.includes(':') ? host : `${host}:2345`, indexUrl, site);
	await read();
	return reads;
}

test("a loopback address in the index means lotus-miner's machine", async () => {
	for (const local of ['127.0.0.1', '127.0.0.2', 'localhost', '[::1]', '[::ffff:127.0.0.1]', '0.0.0.0', '[::]']) {
		const url = `http://${local}:3456`;
		assert.deepEqual(await readsAt('192.0.2.2', `${url}/remote`), ['http://192.0.2.2:3456']);
		for (const here of ['127.0.0.1', '192.0.2.1'])
			assert.deepEqual(await readsAt(here, `${url}/remote`), [new URL(url).origin]);
	}
});

test("a host name of lotus-miner's API may stand for this machine", async () => {
	const at = (remoteAddress: string) => readsAt('miner-1', 'http://127.0.0.1:3456/remote', { remoteAddress });
	for (const here of ['192.0.2.1', '127.0.1.1', '::1']) assert.deepEqual(await at(here), ['http://127.0.0.1:3456']);
	assert.deepEqual(await at('192.0.2.2'), ['http://miner-1:3456']);
});

test('a gateway that has the API under its own path gets the admin token at no other path', async () => {
	const site: Site = { server: 'nothing', isOwnStore: true };
	assert.deepEqual(await readsAt('gateway:8080/miner-1/rpc/v0', 'http://127.0.0.1:2345/remote', site), []);
});

test('any other HTTP address is used as it is, and the rest is ignored', async () => {
	assert.deepEqual(await readsAt('192.0.2.2', 'http://192.0.2.3:3456/remote'), ['http://192.0.2.3:3456']);
	for (const url of ['file:///mnt/store', 'http://', '']) assert.deepEqual(await readsAt('192.0.2.2', url), []);
});

test('behind a forwarder, a stranger on a loopback port of the index never gets the admin token', async () => {
	for (const server of Object.keys(ANSWERS).filter((name) => name !== 'worker') as Site['server'][]) {
		for (const api of ['127.0.0.1:12345', '192.0.2.1:12345', '192.0.2.2:12345']) {
			const own = await readsAt(api, 'http://127.0.0.1:2345/remote', { server, isOwnStore: true });
			assert.deepEqual(own, [`http://${api}`], server);
		}
		assert.deepEqual(await readsAt('127.0.0.1:2345', 'http://127.0.0.1:3456/remote', { server }), [], server);
	}
});

test('a worker that cannot be confirmed is unavailable, and is read once it answers', async () => {
	const site = { server: 'nothing' as Site['server'] };
	const { read } = readerOf('127.0.0.1:2345', 'http://127.0.0.1:3456/remote', site);
	assert.partialDeepStrictEqual(await read(), { failure: 'unavailable' });
	site.server = 'worker';
	assert.ok('proof' in (await read()));
});

test("Curio's own store is read through its API, and its other processes at their addresses", async () => {
	const at = (isOwnStore: boolean) =>
		readsAt('127.0.0.1:9', 'http://127.0.0.1:12300/remote', { isCurio: true, isOwnStore });
	assert.deepEqual([await at(true), await at(false)], [['http://127.0.0.1:9'], ['http://127.0.0.1:12300']]);
});
