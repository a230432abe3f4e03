import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseApiInfo } from '../../../../src/io/chain/rpc/endpoint-url.ts';
import { RpcClient } from '../../../../src/miner-protocols/rpc-client.ts';
import { RemoteReader } from '../../../../src/miner-protocols/storage/remote-reader.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const CHALLENGE = { miner: 1000, proofType: 13, randomness: '01'.repeat(32) };
const SECTOR = { number: 1, commR: '02'.repeat(32), updated: false };

/** Where the machine 192.0.2.1 sends its token for a sector that a lotus-miner on `host` lists at `indexUrl`. */
async function readsAt(host: string, indexUrl: string): Promise<string[]> {
	const reads: string[] = [];
	const post = async ({ url, json }) => {
		if (json.method === undefined) reads.push(url);
		const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id: json.id, result: [{ BaseURLs: [indexUrl] }] }));
		return { status: 200, body, localAddress: '192.0.2.1' };
	};
	const rpc = new RpcClient({ ...parseApiInfo(`http://${host}:2345`, 'v0'), token: 'admin' }, { post });
	const reader = new RemoteReader(rpc, async () => ({ ok: true }), new ManualClock());
	await reader.read(CHALLENGE, SECTOR, new AbortController().signal);
	return reads.map((url) => url.replace('/remote/vanilla/single', ''));
}

test("a loopback address in the index means lotus-miner's machine", async () => {
	for (const local of ['127.0.0.1', '127.0.0.2', 'localhost', '[::1]', '[::ffff:127.0.0.1]', '0.0.0.0', '[::]']) {
		const url = `http://${local}:3456`;
		assert.deepEqual(await readsAt('192.0.2.2', `${url}/remote`), ['http://192.0.2.2:3456']);
		for (const here of ['127.0.0.1', '192.0.2.1']) assert.deepEqual(await readsAt(here, `${url}/remote`), [url]);
	}
});

test('any other HTTP address is used as it is, and the rest is ignored', async () => {
	assert.deepEqual(await readsAt('192.0.2.2', 'http://192.0.2.3:3456/remote'), ['http://192.0.2.3:3456']);
	for (const url of ['file:///mnt/store', 'http://', '']) assert.deepEqual(await readsAt('192.0.2.2', url), []);
});
