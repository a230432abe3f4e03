import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { promisify } from 'node:util';
import { fetchReceiver, fetchThroughProxy } from '../../../src/internet/connections.ts';
import { proxyFor } from '../../../src/internet/proxy-rules.ts';
import { openSocket, post } from '../../../src/io/chain/rpc/json-rpc.ts';
import { postToFullNode } from '../../../src/io/chain/rpc/rpc-request.ts';
import { gatewaySource } from '../../../src/io/params/source.ts';
import { parseConfig } from '../../../src/node/base/config/config.ts';
import { httpReceiver } from '../../../src/node/monitoring/notifications/receivers.ts';
import { cliWith } from '../../support/cli.ts';
import { FileServer } from '../../support/fakes/file-server.ts';
import { jsonServer } from '../../support/fakes/json-server.ts';
import { startProxy } from '../../support/fakes/tunnel-proxy.ts';
import { systemClock } from '../../support/system-clock.ts';

function setEnv(t, variables) {
	const { env } = process;
	t.after(() => Object.assign(process, { env }));
	process.env = variables;
}

/** A proxy that sends every request to one local file server, whatever host it names. */
async function proxied(t, scheme) {
	const files = new FileServer(Buffer.from('parameters'));
	const local = await files.start();
	t.after(() => files.stop());
	return { local, ...(await startProxy(t, { host: '127.0.0.1', port: new URL(local).port }, scheme)) };
}

async function download(gateway) {
	const { chunks } = await gatewaySource(gateway).open({ cid: 'Qm' }, 0, new AbortController().signal);
	return String(Buffer.concat(await Array.fromAsync(chunks)));
}

function callFullNode(href, signal = new AbortController().signal) {
	return postToFullNode({ post }, { href, label: href, method: 'Version', params: [], maxBytes: 100 }, signal);
}

function resolveLocally(t) {
	t.mock.method(dns, 'lookup', (host, _options, done) => {
		if (host === 'lan.invalid') done(null, [{ address: '127.0.0.1', family: 4 }]);
		else if (host !== 'dropped.invalid') done(Object.assign(new Error('no such host'), { code: 'ENOTFOUND' }));
	});
}

test('an https full node and its WebSocket use the proxy; a plain one and the miner software do not', async (t) => {
	const { hosts, local, address } = await proxied(t);
	resolveLocally(t);
	setEnv(t, { http_proxy: address, https_proxy: `HTTP://${address}` });
	// The file server speaks no TLS.
	await assert.rejects(callFullNode('https://calls.invalid/'), { message: /https_proxy is set/, advice: /NO_PROXY/ });
	await once(openSocket('wss://heads.invalid/', {}), 'error');
	const lan = `lan.invalid:${new URL(local).port}`;
	assert.equal(String(await callFullNode(`http://${lan}/`)), 'parameters');
	await once(openSocket(`ws://${lan}/`, {}), 'error');
	await assert.rejects(post({ url: 'https://miner.invalid/', headers: {} }, t.signal), { code: 'ENOTFOUND' });
	assert.deepEqual(hosts, ['calls.invalid:443', 'heads.invalid:443']);
});

test('a plain full node stays direct, although Node itself is told to use the proxy', async (t) => {
	const { hosts, address } = await proxied(t);
	const fullNode = await jsonServer(() => ({ status: 401, text: '' }));
	t.after(fullNode.close);
	const env = { NODE_USE_ENV_PROXY: '1', http_proxy: `http://${address}`, no_proxy: '', NO_PROXY: '' };
	const { stderr } = await cliWith(env, 'evaluate', '--miner', 'f01000', '--full-node', fullNode.url);
	assert.deepEqual(hosts, []);
	assert.match(stderr, /refused the token/);
});

/** Runs the code in a new process, with these of our exports, because Node reads some variables only when it starts. */
async function runWith(env, code) {
	const urlOf = (file) => JSON.stringify(import.meta.resolve(`../../../src/${file}`));
	const script = `
		const { fetchReceiver, routeTo } = await import(${urlOf('internet/connections.ts')});
		const { post } = await import(${urlOf('io/chain/rpc/json-rpc.ts')});
		${code}`;
	return (await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], { env })).stdout;
}

test('an https server and a receiver on loopback stay direct, although Node itself is told to use the proxy', async (t) => {
	const { hosts, local, address } = await proxied(t);
	const env = { NODE_USE_ENV_PROXY: '1', http_proxy: `http://${address}`, https_proxy: `http://${address}` };
	const url = local.replace('http:', 'https:');
	// The file server speaks no TLS.
	await runWith(
		env,
		`await post({ url: '${url}', headers: {} }, new AbortController().signal).catch(() => undefined);
		await fetchReceiver(new URL('${local}'), {}).then((response) => response.text());`,
	);
	assert.deepEqual(hosts, []);
});

test('SSL_CERT_DIR may list several folders, also with files that hold no certificate', async () => {
	await using top = await mkdtempDisposable(join(tmpdir(), 'certificates-'));
	const folders = ['first', 'missing', 'second'].map((name) => join(top.path, name));
	// A changed signature makes a certificate that Node does not have yet.
	const pems = rootCertificates
		.slice(0, 2)
		.map((pem) => pem.replace(/.(?=.{10}\n.*\n-----END)/, (one) => (one === 'A' ? 'B' : 'A')));
	for (const [index, folder] of [folders[0], folders[2]].entries()) {
		await mkdir(join(folder, 'nested'), { recursive: true });
		await writeFile(join(folder, 'authority.pem'), `# A comment\n${pems[index]}`);
		await writeFile(join(folder, 'damaged.pem'), '-----BEGIN CERTIFICATE-----\nno');
	}
	const code = "routeTo('https://lotus.invalid'); console.log((await import('node:tls')).getCACertificates().join());";
	const trusted = (await runWith({ SSL_CERT_DIR: folders.join(':') }, code)).replaceAll('\n', '');
	for (const pem of pems) assert.ok(trusted.includes(pem.replaceAll('\n', '')));
});

test('a call ends with its signal while the proxy is silent', async (t) => {
	const stop = new AbortController();
	const proxy = createTcpServer((socket) => {
		t.after(() => socket.destroy());
		stop.abort(new Error('enough'));
	});
	await once(proxy.listen(0, '127.0.0.1'), 'listening');
	t.after(() => proxy.close());
	setEnv(t, { https_proxy: `127.0.0.1:${proxy.address().port}` });
	await assert.rejects(callFullNode('https://calls.invalid/', stop.signal), { message: 'enough' });
});

test('a host with several addresses fails with the reason for each', async (t) => {
	const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
	t.mock.method(dns, 'lookup', (_host, _options, done) => done(null, addresses));
	setEnv(t, {});
	const closed = new FileServer(Buffer.alloc(0));
	const url = (await closed.start()).replace('127.0.0.1', 'two.invalid');
	closed.stop();
	for (const request of [download, callFullNode])
		await assert.rejects(request(url), { message: /ECONNREFUSED 127.0.0.1.*ECONNREFUSED 127.0.0.2/ });
});

test('a download uses the proxy of its scheme, except on loopback', async (t) => {
	const { hosts, local, address } = await proxied(t);
	setEnv(t, { http_proxy: address, HTTPS_PROXY: `http://${address}` });
	assert.equal(await download('http://gateway.invalid/ipfs/'), 'parameters');
	// The file server speaks no TLS.
	await assert.rejects(download('https://gateway.invalid/ipfs/'), { code: 'params-source-failed' });
	assert.equal(await download(local), 'parameters');
	assert.deepEqual(hosts, ['gateway.invalid', 'gateway.invalid:443']);
});

test('with socks5 and socks5h, the proxy resolves the name', async (t) => {
	const { hosts, address } = await proxied(t, 'socks5');
	setEnv(t, {});
	for (const scheme of ['socks5', 'socks5h']) {
		process.env.http_proxy = `${scheme}://${address}`;
		assert.equal(await download('http://gateway.invalid/ipfs/'), 'parameters');
	}
	process.env.https_proxy = process.env.http_proxy;
	await assert.rejects(callFullNode('https://calls.invalid/'), { message: /https_proxy is set/ });
	assert.deepEqual(hosts, ['gateway.invalid', 'gateway.invalid', 'calls.invalid']);
});

// The expected results are those of http.ProxyFromEnvironment in Go 1.26.
test('the scheme and NO_PROXY choose the proxy as in Go', (t) => {
	const no_proxy =
		'A.invalid, .b.invalid,*.c.invalid,d.invalid:80,192.0.2.0/25,2001:db8::/48,[2001:db8:2::7]:81,::/999';
	setEnv(t, { http_proxy: 'proxy.invalid', no_proxy });
	const direct = 'a.invalid x.a.invalid x.b.invalid x.c.invalid d.invalid 192.0.2.7 [2001:db8::7] [2001:db8:2::7]:81';
	const others = 'xa.invalid b.invalid c.invalid d.invalid:81 192.0.2.200 [2001:db8:2::7]';
	const usesProxy = (host) => proxyFor(new URL(`http://${host}/`)) === 'http_proxy';
	assert.equal(`${direct} ${others}`.split(' ').filter(usesProxy).join(' '), others);
	assert.equal(proxyFor(new URL('https://xa.invalid/')), undefined);
	process.env.NO_PROXY = '*';
	assert.ok(!others.split(' ').some(usesProxy));
});

test('a redirect gets its own proxy, and a malformed variable matters only to its scheme', async (t) => {
	const { hosts, address } = await proxied(t);
	const server = createServer((_, response) => response.writeHead(302, { location: 'http://cdn.invalid/' }).end());
	await once(server.listen(0, '127.0.0.1'), 'listening');
	t.after(() => server.close());
	setEnv(t, { http_proxy: address, https_proxy: 'socks4://[' });
	assert.equal(
		await (await fetchThroughProxy(`http://127.0.0.1:${server.address().port}`, {}, {})).text(),
		'parameters',
	);
	assert.deepEqual(hosts, ['cdn.invalid']);
});

test('a proxy that is malformed or fails is named as it was set, without its value', async (t) => {
	const { address } = await proxied(t);
	for (const [name, value, message] of [
		['HTTPS_PROXY', 'http://user:s3cret@[', /^(?!.*s3cret).*HTTPS_PROXY is not a URL/],
		['https_proxy', `socks4://user:s3cret@${address}`, /^(?!.*s3cret).*https_proxy is not a URL/],
		['https_proxy', `http://user:s3cret%@${address}`, /^(?!.*s3cret).*https_proxy is not a URL/],
		['https_proxy', `https://user:s3cret@${address}`, /^(?!.*s3cret).* \(https_proxy is set\)$/s],
	]) {
		await t.test(value, async (t) => {
			setEnv(t, { [name]: value });
			for (const request of [download, callFullNode])
				await assert.rejects(request('https://gateway.invalid/'), { message });
		});
	}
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
	const refusing = createServer().on('connect', (_, socket) => socket.end('HTTP/1.1 407 Log in\r\n\r\n'));
	await once(refusing.listen(0, '127.0.0.1'), 'listening');
	t.after(() => refusing.close());
	resolveLocally(t);
	// This clock has no timeouts.
	const clock = { ...systemClock, after: () => () => undefined };
	const options = { network: 'test', clock, http: { fetch: fetchReceiver }, signal: t.signal };
	const call = (url) => httpReceiver('heartbeat', url, options).send([]);
	setEnv(t, {});
	assert.equal(await call('http://outside.invalid/'), 'the connection failed (ENOTFOUND)');
	process.env.HTTP_PROXY = address;
	for (const host of [`lan.invalid:${new URL(local).port}`, 'outside.invalid', 'dropped.invalid'])
		assert.equal(await call(`http://${host}/`), null);
	await call('https://outside.invalid/');
	assert.deepEqual(hosts, ['outside.invalid', 'dropped.invalid', 'outside.invalid:443']);
	process.env.HTTP_PROXY = `socks4://${address}`;
	assert.match(await call('http://outside.invalid/'), /also through the proxy: HTTP_PROXY is not a URL/);
	process.env.HTTP_PROXY = `http://user:s3cret@127.0.0.1:${refusing.address().port}`;
	assert.match(await call('https://outside.invalid/s3cret'), /^(?!.*s3cret).*407.*HTTP_PROXY is set/);
});
