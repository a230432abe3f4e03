/** Admission, failover and token handling across several full nodes. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import { isPosterError, PosterError } from '../../../../../src/domain/errors.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import {
	failure,
	type NodeAnswer,
	type NodeRequest,
	result,
	type ScriptedNode,
} from '../../../../support/scripted-node.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';
import { openChain, startNodes } from '../client.ts';

const NETWORK = 'testing';
const version = { Version: 'test', APIVersion: 1, BlockDelay: 30 };

/** Serves Version, AuthVerify and StateNetworkName. Setting `network` to undefined takes it down. */
class FullNode {
	network: string | undefined;
	readonly permissions: readonly string[];
	/** Overrides the response to a call by returning a value. */
	refuse: (request: NodeRequest) => NodeAnswer | undefined = () => undefined;
	#node: ScriptedNode | undefined;
	#told = 0;

	constructor(network: string | undefined, permissions: readonly string[] = ['read']) {
		this.network = network;
		this.permissions = permissions;
	}

	async listen(t: TestContext): Promise<string> {
		const [node] = await startNodes(t, {
			call: (request) =>
				this.network === undefined ? new Promise(() => node.dropConnections()) : this.#answer(request),
		});
		this.#node = node;
		return node.url;
	}

	/** The requests received since the last call. */
	asked(): string[] {
		const requests = this.#node?.requests.slice(this.#told) ?? [];
		this.#told += requests.length;
		return requests.map(({ method, params }) => [method, ...params].join(' '));
	}

	#answer(request: NodeRequest): NodeAnswer {
		const refusal = this.refuse(request);
		if (refusal !== undefined) return refusal;
		if (request.method === 'StateNetworkName') return result(request, this.network);
		return result(request, request.method === 'AuthVerify' ? this.permissions : version);
	}
}

async function chainOf(t: TestContext, ...nodes: readonly FullNode[]) {
	return chainAt(t, await Promise.all(nodes.map((node) => node.listen(t))));
}

function chainAt(t: TestContext, urls: readonly string[], clock: Clock = systemClock) {
	const endpoints = urls.map((url, index) => ({ url, token: `token-${index}` }));
	return openChain(t, { endpoints, network: NETWORK }, { clock });
}

test("a fallback's network is checked once, before its first use", async (t) => {
	const first = new FullNode(undefined);
	const fallback = new FullNode(NETWORK);
	const chain = await chainOf(t, first, fallback);
	await chain.version();
	await chain.version();
	assert.deepEqual(fallback.asked(), ['StateNetworkName', 'Version', 'Version']);
});

test('a fallback on the wrong network is never used, even when all others are down', async (t) => {
	const first = new FullNode(NETWORK);
	const fallback = new FullNode('mainnet');
	const chain = await chainOf(t, first, fallback);
	await chain.version();
	first.network = undefined;
	await assert.rejects(chain.version(), { code: 'chain-network' });
	await assert.rejects(
		chain.version(),
		(error) => isPosterError(error, 'chain-network') && /^Check chain\.url[^`]*$/.test(error.advice ?? ''),
		'it says how a mesh that was founded under a wrong name gets the right one',
	);
	assert.deepEqual(fallback.asked(), ['StateNetworkName', 'StateNetworkName']);
	first.network = NETWORK;
	await until('the pause has ended', () => chain.version().then(Boolean, () => false));
});

test("a full node's network is checked again after an outage", async (t) => {
	const first = new FullNode(NETWORK);
	const fallback = new FullNode(NETWORK);
	const chain = await chainOf(t, first, fallback);
	await chain.version();
	first.network = undefined;
	await chain.version();
	[first.network, fallback.network] = ['mainnet', undefined];
	first.asked();
	await assert.rejects(chain.version());
	assert.deepEqual(first.asked(), ['StateNetworkName']);
});

test('startup refuses a full node on the wrong network and tolerates one that is down', async (t) => {
	await (await chainOf(t, new FullNode(NETWORK), new FullNode(undefined))).admit();
	await (await chainOf(t, new FullNode(undefined), new FullNode(NETWORK))).admit();
	for (const nodes of [
		[new FullNode(NETWORK), new FullNode('mainnet')],
		[new FullNode('mainnet'), new FullNode(NETWORK)],
		[new FullNode(undefined), new FullNode('mainnet')],
	]) {
		await assert.rejects((await chainOf(t, ...nodes)).admit(), { code: 'chain-network' });
	}
	const away = await chainOf(t, new FullNode(undefined), new FullNode(undefined));
	await assert.rejects(away.admit(), { code: 'chain-unreachable' });
});

test('a hung full node does not block startup once another has responded', async (t) => {
	const [hung] = await startNodes(t, { call: () => new Promise(() => undefined) });
	const well = await new FullNode(NETWORK, ['read', 'sign']).listen(t);
	const waits: number[] = [];
	const clock: Clock = {
		...systemClock,
		async sleep(ms) {
			waits.push(ms);
		},
	};
	for (const urls of [
		[well, hung.url],
		[hung.url, well],
	]) {
		const chain = chainAt(t, urls, clock);
		await chain.admit();
		assert.deepEqual(await chain.permissions(), ['read', 'sign']);
	}
	assert.deepEqual(new Set(waits), new Set([limits.chainOthersMs]));
});

test('each full node receives only its own token, and permissions are intersected', async (t) => {
	const first = new FullNode(NETWORK, ['read', 'write', 'sign']);
	const fallback = new FullNode(NETWORK, ['read', 'write']);
	const chain = await chainOf(t, first, fallback);
	assert.deepEqual(await chain.permissions(), ['read', 'write']);
	assert.deepEqual([first.asked(), fallback.asked()], [['AuthVerify token-0'], ['AuthVerify token-1']]);
	fallback.network = undefined;
	assert.deepEqual(await chain.permissions(), ['read', 'write', 'sign']);
});

test('Venus works without BlockDelay in Version and without AuthVerify', async (t) => {
	const venus = new FullNode(NETWORK);
	const chain = await chainOf(t, venus);
	venus.refuse = (request) => {
		if (request.method === 'AuthVerify') return rpcError(-32601, "method 'Filecoin.AuthVerify' not found")(request);
		if (request.method === 'StateGetNetworkParams') return result(request, { BlockDelaySecs: 15 });
		return request.method === 'Version' ? result(request, { Version: '1.17.0', APIVersion: 131840 }) : undefined;
	};
	assert.deepEqual(await chain.version(), { version: '1.17.0', apiVersion: 131840, blockDelaySeconds: 15 });
	assert.ok((await chain.permissions()).includes('sign'));
});

const rpcError = (code: number, message: string) => (request: NodeRequest) => failure(request, message, code);

/** How Lotus, proxies, and old and new versions of Forest refuse a token. */
const refusals: Readonly<Record<string, (request: NodeRequest) => NodeAnswer>> = {
	'HTTP 401': () => ({ status: 401, body: '' }),
	'HTTP 403': () => ({ status: 403, body: '' }),
	'an invalid request': rpcError(-32600, 'Invalid request'),
	unauthorized: rpcError(401, 'Unauthorized: invalid authorization token'),
};

for (const [what, refuse] of Object.entries(refusals)) {
	test(`a token refused with ${what} causes a failover, including at startup`, async (t) => {
		const first = new FullNode(NETWORK);
		const fallback = new FullNode(NETWORK);
		const chain = await chainOf(t, first, fallback);
		await chain.version();
		first.refuse = refuse;
		first.asked();
		await chain.version();
		await chain.version();
		assert.deepEqual(first.asked(), ['Version']);
		const advice = /create-token/;
		await chain.admit();
		fallback.network = undefined;
		await assert.rejects(chain.version(), { code: 'chain-permission', advice }, 'more than that the other one is away');
		await assert.rejects(chain.admit(), { code: 'chain-permission', advice });
	});
}

test('a missing permission causes a failover, and an error if every token lacks it', async (t) => {
	const nodes = [new FullNode(NETWORK), new FullNode(NETWORK)];
	const [first, fallback] = nodes as [FullNode, FullNode];
	const chain = await chainOf(t, first, fallback);
	const message = "missing permission to invoke 'WalletHas' (need 'write')";
	first.refuse = (request) => (request.method === 'WalletHas' ? rpcError(1, message)(request) : undefined);
	fallback.refuse = (request) => (request.method === 'WalletHas' ? result(request, true) : undefined);
	assert.equal(await chain.walletHas('f1'), true);
	fallback.refuse = first.refuse;
	await assert.rejects(chain.walletHas('f1'), { code: 'chain-permission', message });
	await chain.version();
});

test('a refused token is reloaded; an unreadable token file is reported and the old token kept', async (t) => {
	const [node] = await startNodes(t, {
		call: (request) =>
			request.authorization === 'Bearer new' ? result(request, version) : rpcError(-32600, 'Invalid request')(request),
	});
	let written: string | undefined;
	const readToken = async (): Promise<string> => {
		if (written === undefined)
			throw new PosterError('chain-token', 'the file holds no token', { advice: 'Write one.' });
		return written;
	};
	const chain = openChain(t, { endpoints: [{ url: node.url, token: 'old', readToken }] });
	await assert.rejects(chain.version(), { code: 'chain-permission', message: /holds no token/, advice: 'Write one.' });
	written = 'new';
	await assert.rejects(chain.version(), { code: 'chain-permission' });
	await chain.version();
	assert.deepEqual(
		node.requests.map(({ authorization }) => authorization),
		['Bearer old', 'Bearer old', 'Bearer new'],
	);
});

test('a mainnet full node serves rosters that say mainnet or testnetnet, and no others', async (t) => {
	const endpoints = [{ url: await new FullNode('mainnet').listen(t) }];
	const admit = (network: string) => openChain(t, { endpoints, network }).admit();
	await admit('mainnet');
	await admit('testnetnet');
	await assert.rejects(admit('calibrationnet'), { code: 'chain-network' });
});

test('a balancer that gives every second call to a dead daemon serves every call', async (t) => {
	const balancer = new FullNode(NETWORK);
	let calls = 0;
	balancer.refuse = () => (calls++ % 2 === 0 ? { status: 502, body: '' } : undefined);
	const chain = await chainOf(t, balancer);
	for (let i = 0; i < 3; i++) await chain.version();
});

test('a proper answer is not repeated, and nor is a slow failure if a fallback serves', async (t) => {
	const nodes = [new FullNode(NETWORK), new FullNode(NETWORK)];
	const clock = new ManualClock();
	const chain = chainAt(t, await Promise.all(nodes.map((node) => node.listen(t))), clock);
	await chain.admit();
	const slowly = (): NodeAnswer => {
		clock.advance(3_000);
		return { status: 504, body: '' };
	};
	for (nodes[0].refuse of [rpcError(1, 'actor not found'), rpcError(-32601, 'no such method'), slowly]) {
		nodes[0].asked();
		await chain.networkName();
		assert.deepEqual(nodes[0].asked(), ['StateNetworkName']);
	}
});

test('the fallback takes the calls for as long as Retry-After asks', async (t) => {
	const nodes = [new FullNode(NETWORK), new FullNode(NETWORK)];
	const clock = new ManualClock();
	const chain = chainAt(t, await Promise.all(nodes.map((node) => node.listen(t))), clock);
	await chain.admit();
	nodes[0].refuse = () => ({ status: 429, body: '', retryAfter: '40' });
	await chain.networkName();
	for (const [ms, calls] of [
		[39_000, 0],
		[1_000, 1],
	]) {
		nodes[0].asked();
		clock.advance(ms);
		await chain.permissions();
		assert.equal(nodes[0].asked().length, calls);
	}
});

test('the call that tests a Venus token is meant to fail, and is not repeated', async (t) => {
	const venus = new FullNode(NETWORK);
	venus.refuse = (request) => rpcError(request.method === 'AuthVerify' ? -32601 : 1, 'not found')(request);
	assert.deepEqual(await (await chainOf(t, venus)).permissions(), ['read', 'write', 'sign']);
	assert.equal(venus.asked().length, 3);
});

test('a rate limit that the repeats use up does not hide their error', async (t) => {
	const node = new FullNode(NETWORK);
	const chain = chainAt(t, [await node.listen(t)]);
	await chain.admit();
	let calls = 0;
	node.refuse = (request) => (++calls % 4 === 0 ? { status: 429, body: '' } : rpcError(1, 'pruned')(request));
	await assert.rejects(chain.version(), { message: 'pruned' });
});

test('errors do not show an API key in the path of a URL', async (t) => {
	const chain = chainAt(t, [`${await new FullNode(undefined).listen(t)}/s3cret`]);
	await assert.rejects(
		chain.version(),
		(error) => isPosterError(error, 'chain-unreachable') && !inspect(error).includes('s3cret'),
	);
});
