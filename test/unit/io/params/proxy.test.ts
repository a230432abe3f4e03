import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { test } from 'node:test';
import { fetchReceiver } from '../../../../src/io/params/proxy.ts';
import { gatewaySource } from '../../../../src/io/params/source.ts';
import { parseConfig } from '../../../../src/node/base/config/config.ts';
import { httpReceiver } from '../../../../src/node/monitoring/notifications/receivers.ts';
import { FileServer } from '../../../support/fakes/file-server.ts';
import { systemClock } from '../../../support/system-clock.ts';

function setEnv(t, variables) {
	const { env } = process;
	t.after(() => Object.assign(process, { env }));
	process.env = variables;
}

/** A proxy that sends every request to one local file server, whatever host it names. */
async function proxied(t) {
	const files = new FileServer(Buffer.from('parameters'));
	const local = await files.start();
	const hosts = [];
	const proxy = createServer((request, response) => {
		hosts.push(request.headers.host);
		response.end('parameters');
	}).listen(0, '127.0.0.1');
	proxy.on('connect', (request, socket) => {
		hosts.push(request.url.replace(/:80$/, ''));
		socket.write('HTTP/1.1 200 OK\r\n\r\n');
		const upstream = connect(Number(new URL(local).port), '127.0.0.1');
		socket
			.on('error', () => upstream.destroy())
			.pipe(upstream.on('error', () => socket.destroy()))
			.pipe(socket);
	});
	await once(proxy, 'listening');
	t.after(() => {
		files.stop();
		proxy.close();
	});
	return { hosts, local, address: `127.0.0.1:${proxy.address().port}` };
}

async function download(gateway) {
	const { chunks } = await gatewaySource(systemClock, gateway).open({ cid: 'Qm' }, 0, new AbortController().signal);
	return String(Buffer.concat(await Array.fromAsync(chunks)));
}

test('a download uses the proxy of its scheme, except on loopback', async (t) => {
	const { hosts, local, address } = await proxied(t);
	setEnv(t, { http_proxy: address, HTTPS_PROXY: `http://${address}` });
	assert.equal(await download('http://gateway.invalid/ipfs/'), 'parameters');
	// The file server speaks no TLS.
	await assert.rejects(download('https://gateway.invalid/ipfs/'), { code: 'params-source-failed' });
	assert.equal(await download(local), 'parameters');
	assert.deepEqual(hosts, ['gateway.invalid', 'gateway.invalid:443']);
});

test('a malformed proxy is named without its value', async (t) => {
	setEnv(t, { HTTPS_PROXY: 'http://user:s3cret@[' });
	await assert.rejects(download('https://gateway.invalid/'), { message: /^HTTPS_PROXY is not a URL(?!.*s3cret)/ });
});

test('the default sources are on three hosts', (t) => {
	setEnv(t, { IPFS_GATEWAY: '' });
	const hosts = parseConfig('', '/config.toml').proofs.sources.map((source) => new URL(source).host);
	assert.equal(new Set(hosts).size, 3);
});

test('IPFS_GATEWAY replaces the public gateways and no other source', (t) => {
	setEnv(t, { IPFS_GATEWAY: 'https://mirror.invalid/ipfs/' });
	const sources = (text) => parseConfig(text, '/config.toml').proofs.sources;
	assert.deepEqual(sources(''), ['https://mirror.invalid/ipfs/']);
	assert.deepEqual(sources('proofs.sources = ["mesh", "/share"]'), ['mesh', '/share']);
});

test('a home that joined under an earlier release uses the current gateways, or IPFS_GATEWAY', (t) => {
	const sources = (text) => parseConfig(text, '/config.toml').proofs.sources;
	const joined = 'proofs.sources = ["mesh", "https://proofs.filecoin.io/ipfs/"]';
	setEnv(t, { IPFS_GATEWAY: '' });
	assert.deepEqual(sources(joined), ['mesh', ...sources('')]);
	process.env.IPFS_GATEWAY = 'https://mirror.invalid/ipfs/';
	assert.deepEqual(sources(joined), ['mesh', 'https://mirror.invalid/ipfs/']);
});

test('a receiver is reached through the proxy, unless it can be reached directly', async (t) => {
	const { hosts, local, address } = await proxied(t);
	t.mock.method(dns, 'lookup', (host, _options, done) => {
		if (host === 'lan.invalid') done(null, [{ address: '127.0.0.1', family: 4 }]);
		else if (host !== 'dropped.invalid') done(Object.assign(new Error('no such host'), { code: 'ENOTFOUND' }));
	});
	// This clock has no timeouts.
	const clock = { ...systemClock, after: () => () => undefined };
	const options = { network: 'test', clock, http: { fetch: fetchReceiver }, signal: t.signal };
	const call = (url) => httpReceiver('heartbeat', url, options).send([]);
	setEnv(t, {});
	assert.equal(await call('http://outside.invalid/'), 'the connection failed (ENOTFOUND)');
	process.env.HTTP_PROXY = address;
	for (const host of [`lan.invalid:${new URL(local).port}`, 'outside.invalid', 'dropped.invalid'])
		assert.equal(await call(`http://${host}/`), null);
	assert.deepEqual(hosts, ['outside.invalid', 'dropped.invalid']);
});
