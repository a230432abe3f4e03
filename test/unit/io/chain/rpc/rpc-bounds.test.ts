/** The RPC client against slow, unreachable and misbehaving full nodes. */
import assert from 'node:assert/strict';
import type { AddressInfo } from 'node:net';
import { createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { sealedCidOfCommR } from '../../../../../src/codec/chain/cid.ts';
import { messageFromJson, signedMessageFromJson } from '../../../../../src/codec/chain/lotus-json.ts';
import { signedMessageCid } from '../../../../../src/codec/chain/message.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import type { SignedMessage } from '../../../../../src/domain/chain/message.ts';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import { actorId, attoFil, type CidText, cidText, hex32 } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { ATTEMPTS, BRIEF_CALL_MS } from '../../../../../src/io/chain/calls/ask.ts';
import { FAILURES_IN_ROW } from '../../../../../src/io/chain/calls/call-queue.ts';
import { BulkDecoder, CHAIN_INLINE_BYTES } from '../../../../../src/io/chain/rpc/bulk-decoder.ts';
import { post } from '../../../../../src/io/chain/rpc/json-rpc.ts';
import { decodeResponse } from '../../../../../src/io/chain/rpc/responses.ts';
import { postToFullNode } from '../../../../../src/io/chain/rpc/rpc-request.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { recordedResult } from '../../../../support/lotus-replay.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import {
	failure,
	type NodeRequest,
	type NodeScript,
	result,
	type ScriptedNode,
	scriptedNode,
} from '../../../../support/scripted-node.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';
import { recording } from '../../../../vectors/lotus-rpc.ts';
import { openChain, startNodes } from '../client.ts';

const at = [cidText('bafy2bzacebvc3rdem6dl6mjudhte777iuq44qv5rzk7h6iq2ffjnciuacnpic')];
const miner = actorId(1001);
const hung = new Promise<never>(() => undefined);
const code = (expected: string) => (error: unknown) => isPosterError(error, expected) || assert.fail(String(error));

async function open(t: TestContext, ...scripts: NodeScript[]) {
	const nodes = await startNodes(t, ...scripts);
	return { chain: chainOf(t, urlsOf(nodes)), nodes };
}

function chainOf(t: TestContext, urls: readonly string[], timeoutMs = limits.chainCallMs, clock = systemClock) {
	return openChain(t, { endpoints: urls.map((url) => ({ url })), timeoutMs }, { clock });
}

const urlsOf = (nodes: readonly ScriptedNode[]): string[] => nodes.map(({ url }) => url);

const named = (name: string): NodeScript => ({ call: (request) => result(request, name) });

test('an unanswered call times out', async (t) => {
	const { nodes } = await open(t, { call: () => hung });
	await assert.rejects(chainOf(t, urlsOf(nodes), 50).networkName(), code('chain-timeout'));
});

test('a missing actor gives the same error for every full node implementation', async (t) => {
	for (const answer of [{ result: null }, { error: { code: 1, message: 'actor not found' } }]) {
		const { chain } = await open(t, { call: ({ id }) => ({ body: { id, jsonrpc: '2.0', ...answer } }) });
		await assert.rejects(chain.actor('f099', at), {
			name: 'PosterError',
			code: 'chain-rpc',
			message: 'actor not found',
		});
	}
});

test('a stalled response body times out', async (t) => {
	const sockets: Socket[] = [];
	const server = createServer((socket) => {
		sockets.push(socket);
		socket.write('HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: 100\r\n\r\n{"id":1');
	});
	await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
	t.after(() => {
		for (const socket of sockets) socket.destroy();
		server.close();
	});
	const chain = chainOf(t, [`http://127.0.0.1:${(server.address() as AddressInfo).port}/rpc/v1`], 50);
	await assert.rejects(chain.networkName(), code('chain-timeout'));
});

test('a refused connection is reported as unreachable, with the reason', async (t) => {
	const node = await scriptedNode({});
	await node.close();
	const refused = { name: 'PosterError', code: 'chain-unreachable', message: /ECONNREFUSED/ };
	await assert.rejects(chainOf(t, [node.url]).networkName(), refused);
});

/** Responds with `name`, but closes the connection on the given request numbers. */
async function forgetful(t: TestContext, lost: readonly number[], end: (socket: Socket) => void, name: string) {
	let requests = 0;
	const server = createServer((socket) => {
		let request = '';
		socket.on('data', (bytes) => {
			request += String(bytes);
			if (!request.endsWith('}')) return;
			if (lost.includes(++requests)) return end(socket);
			const { id } = JSON.parse(request.split('\r\n\r\n')[1] ?? '') as { id: number };
			request = '';
			const body = JSON.stringify({ id, jsonrpc: '2.0', result: name });
			socket.write(`HTTP/1.1 200 OK\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
		});
	});
	await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
	t.after(() => server.close());
	const chain = chainOf(t, [`http://127.0.0.1:${(server.address() as AddressInfo).port}/rpc/v1`]);
	return { chain, requests: () => requests };
}

for (const [how, end] of [
	['closes', (socket: Socket) => socket.end()],
	['resets', (socket: Socket) => socket.resetAndDestroy()],
] as const) {
	test(`a call is sent again when the server ${how} the connection`, async (t) => {
		const { chain, requests } = await forgetful(t, [2, 4, 5], (socket) => void end(socket), 'name');
		assert.equal(await chain.networkName(), 'name');
		assert.deepEqual([await chain.networkName(), requests()], ['name', 3]);
		assert.deepEqual([await chain.networkName(), requests()], ['name', 6]);
	});
}

test('an oversized response is aborted while it streams', async (t) => {
	const { chain } = await open(t, { call: () => ({ body: Buffer.alloc(limits.chainAnswerBytes + 1, 0x20) }) });
	await assert.rejects(chain.networkName(), code('chain-bad-answer'));
});

test('malformed and mismatched responses are distinguished from RPC errors', async (t) => {
	const bodies: unknown[] = ['', '<html>', '[]', 'null', '1', { id: 99, jsonrpc: '2.0', result: 'x' }];
	const shapes = [{ result: null }, { result: 7 }, { error: 'text' }, { error: { code: 'x' } }, {}];
	let body: unknown;
	const { chain } = await open(t, {
		call: ({ id }) => ({ body: typeof body === 'object' ? { id, jsonrpc: '2.0', ...body } : body }),
	});
	for (body of [...bodies, ...shapes]) await assert.rejects(chain.networkName(), code('chain-bad-answer'));
});

test('redirects are not followed, because they could leak the token', async (t) => {
	const { nodes } = await open(t, named('elsewhere'));
	const location = urlsOf(nodes)[0] ?? '';
	const { chain } = await open(t, { call: () => ({ status: 307, location, body: '' }) });
	await assert.rejects(chain.networkName(), code('chain-unreachable'));
	assert.equal(nodes[0]?.requests.length, 0);
});

test('a refused token is a permission error regardless of the body', async (t) => {
	for (const body of ['', { error: { code: -32000, message: 'no' } }, '<html>']) {
		for (const status of [401, 403]) {
			const { chain } = await open(t, { call: () => ({ status, body }) });
			await assert.rejects(chain.networkName(), code('chain-permission'), `${status} ${JSON.stringify(body)}`);
		}
	}
});

test('concurrent calls are limited, the rest queue, and close aborts all of them', async (t) => {
	const answers: (() => void)[] = [];
	const call = (request: NodeRequest) =>
		new Promise<{ body: unknown }>((resolve) => answers.push(() => resolve(result(request, 'x'))));
	const { chain } = await open(t, { call });
	const calls = Array.from({ length: limits.chainCalls + 5 }, () => chain.networkName());
	await until('all places are taken', () => answers.length === limits.chainCalls);
	answers[0]?.();
	await until('the next one followed', () => answers.length === limits.chainCalls + 1);
	await chain.close();
	const outcomes = await Promise.allSettled(calls);
	const done = outcomes.filter(({ status }) => status === 'fulfilled');
	assert.equal(done.length, 1);
	for (const outcome of outcomes) {
		if (outcome.status === 'rejected') assert.ok(isPosterError(outcome.reason, 'chain-unreachable'));
	}
	await assert.rejects(chain.networkName(), code('chain-unreachable'));
});

test('calls fail over from an unreachable or hung full node and stay on the next one', async (t) => {
	const { nodes } = await open(t, { call: () => hung }, { call: () => ({ status: 503, body: '' }) }, named('third'));
	// Only the hung first call times out early. The others keep their full timeout.
	let calls = 0;
	const after: Clock['after'] = (ms, run) => systemClock.after(calls++ === 0 ? 20 : ms, run);
	const chain = chainOf(t, urlsOf(nodes), limits.chainCallMs, { ...systemClock, after });
	assert.equal(await chain.networkName(), 'third');
	assert.equal(await chain.networkName(), 'third');
	assert.deepEqual(
		nodes.map(({ requests }) => requests.length),
		[1, FAILURES_IN_ROW, 2],
	);
});

const failing = (message: string) => (request: NodeRequest) => failure(request, message);

test('an RPC error is retried on the next full node, which may have the state or the key', async (t) => {
	const { chain, nodes } = await open(t, { call: failing('the first') }, { call: (request) => result(request, 7) });
	for (const asked of [ATTEMPTS, ATTEMPTS + 1]) {
		assert.equal(await chain.nextNonce('f1'), 7);
		assert.equal(nodes[0]?.requests.length, asked, 'it is asked first all the same');
	}
	const both = await open(t, { call: failing('the first') }, { call: () => ({ status: 502, body: '' }) });
	await assert.rejects(both.chain.networkName(), { code: 'chain-rpc', message: 'the first' });
});

test('gas estimates, mpool reads and pushes fail over on RPC errors', async (t) => {
	const message = messageFromJson((recording('146').request?.params as unknown[] | undefined)?.[0]);
	const signed = signedMessageFromJson((recordedResult('162') as unknown[])[0]);
	const answers: Readonly<Record<string, unknown>> = {
		GasEstimateMessageGas: recordedResult('146'),
		MpoolPending: [],
		MpoolGetNonce: 7,
		MpoolPush: { '/': signedMessageCid(signed) },
	};
	const well: NodeScript = { call: (request) => result(request, answers[request.method]) };
	const { chain } = await open(t, { call: failing('ipld: could not find a block') }, well);
	await chain.estimateGas(message, attoFil(1n), at);
	assert.deepEqual(await chain.pending([]), []);
	assert.equal(await chain.nextNonce('f1'), 7);
	assert.equal(await chain.push(signed), signedMessageCid(signed));
});

test("a sick full node does not hide the actor's refusal that another one returns", async (t) => {
	const message = messageFromJson((recording('146').request?.params as unknown[] | undefined)?.[0]);
	const refusal = 'message execution failed (exit=[ErrIllegalArgument(16)], vm error=[partition already proven])';
	const damage = 'message execution failed (exit=[SysErrFatal(10)], vm error=[missing state block])';
	const scripts = ['ipld: could not find a block', damage, refusal].map((text) => ({ call: failing(text) }));
	for (const order of [scripts, scripts.toReversed()]) {
		const { chain } = await open(t, ...order);
		await assert.rejects(chain.estimateGas(message, attoFil(1n), at), { message: refusal });
	}
});

test('only two full timeouts in a row shorten the later calls of an optional method', async (t) => {
	const { nodes } = await open(t, { call: () => hung });
	const after: Clock['after'] = (_ms, run) => systemClock.after(20, run);
	const chain = chainOf(t, urlsOf(nodes), limits.chainCallMs, { ...systemClock, after });
	const timeoutOf = (call: Promise<unknown>) => call.catch(({ meta }) => meta.timeoutMs);
	// Both reads use ChainGetMessagesInTipset.
	assert.equal(await timeoutOf(chain.includedGas(at)), BRIEF_CALL_MS);
	for (let i = 0; i < 2; i++) assert.equal(await timeoutOf(chain.includedProofs(miner, at)), limits.chainCallMs);
	assert.equal(await timeoutOf(chain.includedProofs(miner, at)), BRIEF_CALL_MS);
});

test('a push succeeds if any full node has the message, and otherwise reports the first error', async (t) => {
	const signed = signedMessageFromJson((recordedResult('162') as unknown[])[0]);
	const tooLow = 'message nonce too low';
	const pooled = 'message already in mempool';
	for (const [first, second] of [
		[tooLow, pooled],
		[pooled, tooLow],
	] as const) {
		const { chain } = await open(t, { call: failing(first) }, { call: failing(second) });
		assert.equal(await chain.push(signed), signedMessageCid(signed));
	}
	const { chain } = await open(t, { call: failing(tooLow) }, { call: failing('mempool is full') });
	await assert.rejects(chain.push(signed), { code: 'chain-rpc', message: tooLow });
	for (const dearer of [
		'failed to push message: increase GasPremium to 153473 from 147717 to trigger replace by fee: replace by fee has too low GasPremium',
		'gas price is lower than min gas price',
	]) {
		const { chain } = await open(t, { call: failing(dearer) });
		await assert.rejects(chain.push(signed), code('chain-outbid'));
	}
});

const page = { type: 'text/html; charset=utf-8', body: '<html><title>Attention Required!</title>' };
const disabled = { id: 1, error: { code: -32075, message: 'Method disabled' } };
for (const [what, answer, errorCode, message] of [
	['a web page', page, 'chain-unreachable', /HTTP 200: the web page "Attention Required!"$/],
	["a firewall's page", { ...page, status: 403 }, 'chain-unreachable', /HTTP 403: the web page/],
	['a redirect', { status: 301, location: 'https://new.invalid/rpc', body: '' }, 'chain-unreachable', /to https:..new/],
	['HTTP 404', { status: 404, body: 'no /KEY0123456789abcdef' }, 'chain-unreachable', /HTTP 404: no \/\[hidden\]$/],
	['HTTP 500', { status: 500, body: { error: 'no provider' } }, 'chain-unreachable', /HTTP 500: .*no provider/],
	['HTTP 522', { status: 522, body: '' }, 'chain-unreachable', /HTTP 522$/],
	['a refusal', { status: 403, body: 'key expired' }, 'chain-permission', /HTTP 403: key expired/],
	['a disabled method', { status: 403, body: disabled }, 'chain-rpc', /^Method disabled$/],
	['a rate limit', { status: 429, body: { error: { code: -32005, message: 'quota' } } }, 'chain-unreachable', /quota/],
	['nonsense', { body: 'Service Unavailable' }, 'chain-bad-answer', /Service Unavailable$/],
] as const) {
	test(`a proxy that returns ${what} is quoted, and causes a failover`, async (t) => {
		const { chain, nodes } = await open(t, { call: () => answer }, { call: (request) => result(request, true) });
		assert.equal(await chain.walletHas('f1'), true);
		if (answer.body === disabled) assert.equal(nodes[0].requests.length, 1);
		const request = { href: `${nodes[0].url}/KEY0123456789abcdef`, method: 'Version', params: [], maxBytes: 999 };
		const call = postToFullNode({ post }, request, t.signal).then((body) => decodeResponse(body, 'Version', String));
		await assert.rejects(call, { code: errorCode, message });
	});
}

test('for a command, a call that times out is made once more', async (t) => {
	const [node] = await startNodes(t, { call: () => hung });
	// The time is up as soon as the full node has the call.
	const after = (_ms, call) => {
		const asked = node.requests.length;
		void until('the call', () => node.requests.length > asked).then(call);
		return () => undefined;
	};
	const chain = openChain(t, { endpoints: [{ url: node.url }] }, { clock: { ...systemClock, after } });
	chain.repeatTimeouts();
	await assert.rejects(chain.networkName(), code('chain-timeout'));
	assert.equal(node.requests.length, 2);
});

test('when all full nodes are down, each has one turn, and the next call fails without an attempt', async (t) => {
	const away: NodeScript = { call: () => ({ status: 502, body: '' }) };
	const { nodes } = await open(t, away, away);
	const chain = chainOf(t, urlsOf(nodes), limits.chainCallMs, new ManualClock());
	for (let i = 0; i < 2; i++) await assert.rejects(chain.networkName(), code('chain-unreachable'));
	assert.deepEqual(
		nodes.map(({ requests }) => requests.length),
		[FAILURES_IN_ROW, FAILURES_IN_ROW],
	);
});

test('sectors are requested one partition at a time, and wrong sectors are rejected', async (t) => {
	const field = Bitfield.ofRuns([{ start: 5, end: 5000 }]);
	let extra: number[] = [];
	const { chain, nodes } = await open(t, {
		call: (request) => result(request, [...numbersOf(request), ...extra].map(sectorJson)),
	});
	const sectors = await chain.sectors(miner, field, at);
	assert.deepEqual(
		sectors.map(({ number }) => number),
		[...field],
	);
	assert.equal(nodes[0]?.requests.length, 3);
	for (extra of [[3], [5]]) await assert.rejects(chain.sectors(miner, field, at), code('chain-bad-answer'));
});

test('large responses are decoded off the event loop and small ones inline', async (t) => {
	const reader = new BulkDecoder();
	t.after(() => reader.close());
	const pooled = recordedResult('162') as object[];
	const senders = [(pooled[0] as { Message: { From: string } }).Message.From];
	for (const [size, first] of [
		[1, 'answer'],
		[1000, 'event loop'],
	] as const) {
		const body = { id: 1, result: Array(size).fill(pooled[0]) };
		const bytes = new TextEncoder().encode(JSON.stringify(body));
		const answer = reader.readBulk(bytes, { method: 'MpoolPending', reader: 'pool', senders });
		const turn = new Promise((resolve) => setImmediate(resolve, 'event loop'));
		assert.equal(await Promise.race([answer.then(() => 'answer'), turn]), first, `${size} messages`);
		const messages = (await answer) as SignedMessage[];
		assert.equal(messages.length, size);
		assert.deepEqual(messages.at(-1), signedMessageFromJson(pooled[0]));
	}
});

test('only mpool messages from the given senders are decoded', async (t) => {
	const [ours] = recordedResult('162') as { Message: { From: string } }[];
	const delegated = { Message: { From: 'f410fkkld55ioe7qg24wvt7fu6pbknb56ht7pt4zamxa' }, Signature: { Type: 3 } };
	const { chain } = await open(t, { call: (request) => result(request, [delegated, ours, ours]) });
	assert.equal((await chain.pending([String(ours?.Message.From)])).length, 2);
	assert.equal((await chain.pending([])).length, 0);
	assert.equal((await chain.pending([delegated.Message.From])).length, 0, 'a signature of a kind that is not ours');
});

test('a response about a different message is rejected', async (t) => {
	const message = messageFromJson((recording('146').request?.params as unknown[] | undefined)?.[0]);
	const signed = signedMessageFromJson((recordedResult('162') as unknown[])[0]);
	let answer: unknown;
	const { chain } = await open(t, { call: (request) => result(request, answer) });
	for (const change of [
		{ Method: 11 },
		{ To: 'f01002' },
		{ Nonce: 1 },
		{ Value: '1' },
		{ Params: '' },
		{ From: 'f00' },
	]) {
		answer = { ...(recordedResult('146') as object), ...change };
		await assert.rejects(chain.estimateGas(message, attoFil(1n), at), code('chain-bad-answer'), JSON.stringify(change));
	}
	[answer] = at.map((cid) => ({ '/': cid }));
	await assert.rejects(chain.push(signed), code('chain-bad-answer'));
});

test('a search error other than "not on chain" is thrown', async (t) => {
	const [cid] = at as [CidText];
	const head = 'bafy2bzacedqaqvf7yyk3tpzn6mjmpvqpd7qc7tgdpkrwghxfnjcyr5pjvlhj4';
	let message = '';
	const { chain } = await open(t, { call: ({ id }) => ({ body: { id, error: { code: 1, message } } }) });
	for (message of [
		`failed to load message: ipld: could not find ${head}`,
		`loading tipset {${head}}: get block ${cid}: ipld: could not find ${cid}`,
		'failed to load message: disk',
		`message ${head} not found.`,
		`Failed to load tipset: Invalid tipset: ${cid}`,
	]) {
		await assert.rejects(chain.searchMessage(cid, at, -1), code('chain-rpc'), message);
	}
	for (message of [
		// Lotus
		`failed to load message: ipld: could not find ${cid}`,
		`found message with equal nonce as the one we are looking for that is NOT a valid replacement message (F:${cid} n 7, TS: ${head} n7)`,
		// Forest
		`message ${cid} not found.`,
		`failed to load message Invalid tipset: ${cid}`,
		'Failed to get receipt with tipset_executed_message',
	]) {
		assert.equal(await chain.searchMessage(cid, at, -1), undefined, message);
	}
});

test('an error inside a large answer keeps its code and text', async (t) => {
	const padding = 'x'.repeat(CHAIN_INLINE_BYTES);
	const { chain } = await open(t, {
		call: ({ id }) => ({ body: { id, error: { code: 1, message: 'load failed' }, padding } }),
	});
	await assert.rejects(
		chain.pending([]),
		(error) => isPosterError(error, 'chain-rpc') && error.meta['rpcCode'] === 1 && error.message === 'load failed',
	);
});

function numbersOf({ params }: NodeRequest): number[] {
	const [, lengths] = params as [string, number[]];
	const [zeros = 0, ones = 0] = lengths;
	return Array.from({ length: ones }, (_, i) => zeros + i);
}

function sectorJson(number: number): object {
	const sealed = sealedCidOfCommR(hex32(number.toString(16).padStart(64, '0')));
	const [first] = recordedResult('016') as object[];
	return { ...first, SectorNumber: number, SealedCID: { '/': sealed } };
}
