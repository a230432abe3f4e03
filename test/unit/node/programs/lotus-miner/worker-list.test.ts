import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApiInfo } from '../../../../../src/io/chain/rpc/endpoint-url.ts';
import { RpcClient } from '../../../../../src/miner-protocols/rpc-client.ts';
import { findWorkers } from '../../../../../src/node/programs/lotus-miner/worker-list.ts';

const RESULTS = {
	'Filecoin.WorkerStats': {},
	'Filecoin.TaskTypes': { 'post/v0/windowproof': {} },
};

/** The hosts that the machine 192.0.2.1 calls when it lists the workers of a lotus-miner on `host`. */
async function calledHosts(host: string, storeUrl = 'http://127.0.0.2:3456/remote'): Promise<string[]> {
	const results = { ...RESULTS, 'Filecoin.StorageInfo': { URLs: [storeUrl], CanSeal: true, CanStore: false } };
	const hosts = new Set<string>();
	const post = async ({ url, json }) => {
		hosts.add(new URL(url).hostname);
		const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id: json?.id, result: results[json?.method] }));
		return { status: json === undefined ? 401 : 200, body, localAddress: '192.0.2.1' };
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

test("a store's URL without a host names no worker", async () => {
	for (const url of ['file:///mnt/store', 'store-1:3456', ''])
		assert.deepEqual(await calledHosts('192.0.2.2', url), ['192.0.2.2']);
});
