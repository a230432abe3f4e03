import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApiInfo } from '../../../../../src/io/chain/rpc/endpoint-url.ts';
import { RpcClient } from '../../../../../src/miner-protocols/rpc-client.ts';
import { findWorkers } from '../../../../../src/node/programs/lotus-miner/worker-list.ts';

const RESULTS = {
	'Filecoin.AuthNew': btoa('no-permissions'),
	'Filecoin.WorkerStats': {},
	'Filecoin.TaskTypes': { 'post/v0/windowproof': {} },
};

/** The hosts to which the machine 192.0.2.1 sends the admin token when it lists the workers of a lotus-miner on `host`. */
async function calledHosts(
	host: string,
	storeUrl = 'http://127.0.0.2:3456/remote',
	isWorker = true,
): Promise<string[]> {
	const results = { ...RESULTS, 'Filecoin.StorageInfo': { URLs: [storeUrl], CanSeal: true, CanStore: false } };
	const hosts = new Set<string>();
	const post = async ({ url, json, headers }) => {
		const isAdmin = JSON.stringify(headers).includes('Bearer admin');
		if (isAdmin) hosts.add(new URL(url).hostname);
		// A lotus-worker refuses a request without a token, and the token of another miner.
		if (!isAdmin && (json === undefined || !isWorker)) return { status: 401, body: Buffer.from('') };
		const fields = isAdmin ? { result: results[json.method] } : { error: { code: 1, message: 'missing permission' } };
		const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id: json.id, ...fields }));
		return { status: 200, body, localAddress: '192.0.2.1' };
	};
	const rpc = new RpcClient({ ...parseApiInfo(`http://${host}:2345`, 'v0'), token: 'admin' }, { post });
	await findWorkers(rpc, ['repo'], [], new AbortController().signal);
	return [...hosts];
}

test("a worker with a loopback address is asked only on lotus-miner's machine", async () => {
	assert.deepEqual(await calledHosts('127.0.0.1'), ['127.0.0.1', '127.0.0.2']);
	assert.deepEqual(await calledHosts('192.0.2.1'), ['192.0.2.1', '127.0.0.2']);
	assert.deepEqual(await calledHosts('192.0.2.2'), ['192.0.2.2']);
});

test("behind a tunnel, another miner's worker on that port is not asked", async () => {
	assert.deepEqual(await calledHosts('127.0.0.1', undefined, false), ['127.0.0.1']);
});

test("a store's URL without a host names no worker", async () => {
	for (const url of ['file:///mnt/store', 'store-1:3456', ''])
		assert.deepEqual(await calledHosts('192.0.2.2', url), ['192.0.2.2']);
});
