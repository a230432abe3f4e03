/** The near end of link.sh: each kind of request, with each kind of proxy setting. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { copyFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { parameterFiles } from '../../../src/domain/proofs/parameters.ts';
import { fetchReceiver } from '../../../src/internet/connections.ts';
import { openSocket, post } from '../../../src/io/chain/rpc/json-rpc.ts';
import { postToFullNode } from '../../../src/io/chain/rpc/rpc-request.ts';
import { gatewaySource } from '../../../src/io/params/source.ts';
import { startProxy } from '../../support/fakes/tunnel-proxy.ts';

const [folder] = process.argv.slice(2);
const ROOT = join(import.meta.dirname, '../../..');
await copyFile(join(ROOT, 'test/vectors/native/params', parameterFiles([10], false)[0].name), join(folder, 'served'));

for (const [what, host, variable, scheme] of [
	['without a proxy', 'far.test'],
	['with a proxy for another scheme', 'far.test', 'http_proxy', 'http'],
	['through an HTTP proxy', 'hidden.test', 'https_proxy', 'http'],
	['through a SOCKS proxy', 'hidden.test', 'https_proxy', 'socks5'],
]) {
	test(`a distant server is reached ${what}`, async (t) => {
		const { address } = await startProxy(t, { host: '10.57.0.2', port: 443 }, scheme);
		if (variable) process.env[variable] = `${scheme}://${address}`;
		t.after(() => delete process.env[variable]);
		const href = `https://${host}/`;

		assert.ok((await fetchReceiver(new URL(href), { method: 'POST' })).ok);
		await postToFullNode({ post }, { href, label: href, method: 'Version', params: [], maxBytes: 99 }, t.signal);
		const socket = openSocket(`wss://${host}/`, {});
		await once(socket, 'message');
		socket.terminate();
		// A download over HTTP/2 would be many times slower.
		const { chunks } = await gatewaySource(href).open({ cid: 'protocol', bytes: 8 }, 0, t.signal);
		assert.equal(await text(chunks), 'HTTP/1.1');

		const fetchKey = ['params', 'fetch', '--for', 'verify', '--size', '2KiB', '--source', `${href}ipfs/`];
		const env = { ...process.env, NODE_OPTIONS: `--import=${ROOT}/test/support/fakes/published-test-key.ts` };
		const places = ['--home', join(folder, 'no-home'), '--dir', join(folder, what)];
		await promisify(execFile)(join(ROOT, 'bin/poster-node'), [...fetchKey, ...places], { env });
	});
}
