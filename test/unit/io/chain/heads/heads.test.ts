/** Head changes over real sockets: recorded sessions, lost connections, silence, servers without WebSocket. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { WebSocket } from 'ws';
import { headChangesFromJson } from '../../../../../src/codec/chain/lotus-json-state.ts';
import type { HeadChange } from '../../../../../src/domain/chain/chain.ts';
import { monoMs } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { HEAD_FRAME_BYTES } from '../../../../../src/io/chain/calls/rpc-endpoint.ts';
import { HEAD_COMPARE_WAIT_MS } from '../../../../../src/io/chain/heads/fork-choice.ts';
import { HEAD_CONNECTION_SILENCE_MS, HEAD_FRAMES } from '../../../../../src/io/chain/heads/head-subscription.ts';
import {
	HEAD_POLL_PHASE_MS,
	HEAD_RETRY_MS,
	HEAD_SILENCE_EPOCHS,
	HEAD_STALL_EPOCHS,
} from '../../../../../src/io/chain/heads/heads.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { type NodeRequest, type NodeScript, result } from '../../../../support/scripted-node.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';
import { findObjects, recording } from '../../../../vectors/lotus-rpc.ts';
import { openChain, startNodes } from '../client.ts';

type Json = Record<string, unknown>;

/** A real clock that skips retry delays. */
const promptClock: Clock = { ...systemClock, sleep: (ms, signal) => systemClock.sleep(Math.min(ms, 5), signal) };
const version = { Version: 'test', APIVersion: 1, BlockDelay: 30 };
const answerVersion = (request: NodeRequest) => result(request, version);

type Opened = Awaited<ReturnType<typeof follow>>;

async function follow(t: TestContext, scripts: readonly NodeScript[], clock = promptClock, network?: string) {
	const stop = new AbortController();
	t.after(() => stop.abort());
	const nodes = await startNodes(t, ...scripts.map((script) => ({ call: answerVersion, ...script })));
	const metrics = memoryMetrics();
	const endpoints = nodes.map(({ url }) => ({ url, token: 'token' }));
	const chain = openChain(t, { endpoints, network }, { clock, metrics });
	return { chain, nodes, heads: chain.heads(stop.signal)[Symbol.asyncIterator](), metrics, stop };
}

async function take({ heads }: Opened, count: number): Promise<(readonly HeadChange[])[]> {
	const taken: (readonly HeadChange[])[] = [];
	while (taken.length < count) {
		const { value, done } = await heads.next();
		assert.ok(!done, `ended after ${taken.length} of ${count}`);
		taken.push(value);
	}
	return taken;
}

const kinds = (frames: readonly (readonly HeadChange[])[]): string[] =>
	frames.map((changes) => changes.map(({ type, tipSet }) => `${type} ${tipSet.height}`).join(', '));

interface Block {
	readonly Parents: unknown;
}

interface RecordedTipSet extends Json {
	readonly Height: number;
	readonly Cids: unknown;
	readonly Blocks: readonly Block[];
}

/** The recorded tipsets of one chain, by height. */
const tipSets = new Map(
	[...findObjects((object) => 'Blocks' in object && 'Cids' in object)]
		.filter(({ file }) => file.startsWith('140-'))
		.map(({ value }) => [Number(value['Height']), value as RecordedTipSet]),
);
const heights = [...tipSets.keys()].sort((a, b) => a - b);

function changes(socket: WebSocket, ...list: readonly (readonly [type: string, height: number])[]): void {
	const values = list.map(([Type, height]) => ({ Type, Val: tipSets.get(height) }));
	socket.send(JSON.stringify({ jsonrpc: '2.0', method: 'xrpc.ch.val', params: [1, values] }));
}

/** Answers the subscription, then runs `then`. */
const subscribed =
	(then: (socket: WebSocket) => void) =>
	(socket: WebSocket): void => {
		socket.on('message', (data) => {
			const { id } = JSON.parse((data as Buffer).toString()) as Json;
			socket.send(JSON.stringify({ id, jsonrpc: '2.0', result: 1 }));
			then(socket);
		});
	};
const [first = 0, second = 0, third = 0] = heights;

test('recorded sessions decode correctly and unrelated frames are ignored', async (t) => {
	for (const [number, ours, channel] of [
		['140', 1, 1],
		['141', 11, 1],
		['142', 1, 1],
		['293', 1, 1],
	] as const) {
		const frames = recording(number).frames ?? [];
		const received = frames.filter(({ dir, op }) => dir === '<' && op === 'text').map(({ frame }) => frame as Json);
		const expected = received
			.filter(({ method, params }) => method === 'xrpc.ch.val' && (params as unknown[])[0] === channel)
			.map(({ params }) => headChangesFromJson((params as unknown[])[1]));
		const opened = await follow(t, [
			{
				socket: (socket) =>
					socket.once('message', () => {
						for (const frame of received) {
							socket.send(JSON.stringify(frame['id'] === ours ? { ...frame, id: 1 } : frame));
						}
						socket.ping();
					}),
			},
		]);
		assert.deepEqual(await take(opened, expected.length), expected, number);
		opened.stop.abort();
	}
});

test('several reverts, then applies, come in one frame and stay together', async (t) => {
	const socket = subscribed((client) => {
		changes(client, ['current', second]);
		changes(client, ['revert', second], ['revert', first], ['apply', third]);
	});
	const opened = await follow(t, [{ socket }]);
	assert.deepEqual(kinds(await take(opened, 2)), [
		`current ${second}`,
		`revert ${second}, revert ${first}, apply ${third}`,
	]);
});

test('a lost subscription is renewed and starts with current', async (t) => {
	const ends: Record<string, (socket: WebSocket) => void> = {
		'TCP dropped': (socket) => socket.terminate(),
		'closed in order': (socket) => socket.close(),
		'channel closed': (socket) => socket.send(JSON.stringify({ method: 'xrpc.ch.close', params: [1] })),
		'no JSON': (socket) => socket.send('{'),
		'a frame of another shape': (socket) => socket.send(JSON.stringify({ method: 'xrpc.ch.val', params: [1, [{}]] })),
		'a binary frame': (socket) => socket.send(Uint8Array.of(1)),
		'a frame beyond its bound': (socket) => socket.send('x'.repeat(HEAD_FRAME_BYTES + 1)),
	};
	for (const [what, end] of Object.entries(ends)) {
		await t.test(what, async (t) => {
			let ended = false;
			const socket = subscribed((client) => {
				changes(client, ['current', ended ? second : first]);
				if (!ended) end(client);
				ended = true;
			});
			const opened = await follow(t, [{ socket }]);
			assert.deepEqual(kinds(await take(opened, 2)), [`current ${first}`, `current ${second}`]);
			assert.equal(opened.metrics.total('poster_chain_head_subscriptions_lost_total'), 1);
		});
	}
});

test('a failed subscribe call is retried', async (t) => {
	let attempts = 0;
	const opened = await follow(t, [
		{
			socket: (socket) =>
				socket.on('message', () => {
					if (attempts++ > 1) {
						socket.send(JSON.stringify({ id: 1, result: 1 }));
						changes(socket, ['current', first]);
					} else socket.send(JSON.stringify({ id: 1, error: { code: 1, message: 'starting' } }));
				}),
		},
	]);
	assert.deepEqual(kinds(await take(opened, 1)), [`current ${first}`]);
	assert.equal(opened.metrics.total('poster_chain_head_subscriptions_lost_total', { reason: 'chain-rpc' }), 2);
});

for (const [rule, isPaused, waitMs, waits] of [
	['a silent WebSocket is dropped even if TCP stays open', true, HEAD_CONNECTION_SILENCE_MS / 2, 2],
	['a live connection is renewed after ten block delays without a head', false, 300_000, 1],
] as const) {
	test(rule, async (t) => {
		const manual = new ManualClock();
		const clock: Clock = { ...promptClock, after: (ms, run) => (ms === waitMs ? manual : systemClock).after(ms, run) };
		let connections = 0;
		const socket = subscribed((client) => {
			changes(client, ['current', connections++ === 0 ? first : second]);
			// Simulate a paused process or a cut cable: pings get no pong.
			if (isPaused && connections === 1) client.pause();
		});
		const opened = await follow(t, [{ socket }], clock);
		assert.deepEqual(kinds(await take(opened, 1)), [`current ${first}`]);
		for (let i = 0; i < waits; i++) {
			assert.equal(manual.timers, 1, `a timer of ${waitMs} ms is set`);
			manual.advance(waitMs);
		}
		assert.deepEqual(kinds(await take(opened, 1)), [`current ${second}`]);
		assert.equal(opened.metrics.total('poster_chain_head_subscriptions_lost_total', { reason: 'chain-timeout' }), 1);
	});
}

test('server pings reset the liveness timer and head changes reset the stall timer', async (t) => {
	for (const [ms, sign] of [
		[HEAD_CONNECTION_SILENCE_MS / 2, (socket: WebSocket) => socket.ping()],
		[version.BlockDelay * 1000 * HEAD_SILENCE_EPOCHS, (socket: WebSocket) => changes(socket, ['apply', second])],
	] as const) {
		const armed: (() => void)[] = [];
		const counting: Clock = {
			...promptClock,
			after(wait, run) {
				if (wait === ms) armed.push(run);
				return promptClock.after(wait, run);
			},
		};
		const socket = subscribed((client) => {
			changes(client, ['current', first]);
			for (let i = 0; i < 3; i++) sign(client);
			changes(client, ['apply', third]);
		});
		const opened = await follow(t, [{ socket }], counting);
		let type = '';
		while (type !== `apply ${third}`) [type = ''] = kinds(await take(opened, 1));
		// The timer is set at the start, for the surrounding frames, and for each of the three signs of life.
		assert.ok(armed.length >= 6, `${ms}: the wait began anew ${armed.length} times`);
		opened.stop.abort();
	}
});

test('without WebSocket the head is polled, and a gap is reported as current', async (t) => {
	assert.deepEqual(tipSets.get(second)?.Blocks[0]?.Parents, tipSets.get(first)?.Cids, 'these two follow each other');
	const other = { ...tipSets.get(third), Blocks: tipSets.get(first)?.Blocks };
	const answers = [first, first, second].map((height) => tipSets.get(height));
	for (const refuseSocket of [404, 405, 426]) {
		let asked = 0;
		const opened = await follow(t, [
			{
				refuseSocket,
				call: (request) =>
					request.method === 'Version' ? answerVersion(request) : result(request, answers[asked++] ?? other),
			},
		]);
		assert.deepEqual(kinds(await take(opened, 3)), [`current ${first}`, `apply ${second}`, `current ${third}`]);
		assert.ok(asked >= 4, 'an unchanged head is no change');
	}
});

test('a stalled full node causes a failover, but a stalled chain does not', async (t) => {
	const standMs = version.BlockDelay * 1000 * HEAD_STALL_EPOCHS;
	for (const ahead of [0, limits.headBehindEpochs + 1]) {
		let beSilent = (): void => undefined;
		const clock: Clock = {
			...promptClock,
			after(ms, run) {
				if (ms !== standMs) return promptClock.after(ms, run);
				beSilent = run;
				return () => undefined;
			},
		};
		let tip = second;
		const socket = subscribed((client) => {
			changes(client, ['current', first]);
			changes(client, ['apply', second]);
		});
		const opened = await follow(t, [{ ...standingAt(() => second), socket }, standingAt(() => tip)], clock);
		assert.deepEqual(kinds(await take(opened, 2)), [`current ${first}`, `apply ${second}`]);
		tip += ahead;
		beSilent();
		assert.deepEqual(kinds(await take(opened, 1)), [`current ${ahead === 0 ? first : tip}`]);
		opened.stop.abort();
	}
});

test('a polled full node is abandoned after exactly four block delays without a new head', async (t) => {
	let nowMs = 0;
	const clock: Clock = {
		...promptClock,
		now: () => monoMs(nowMs),
		async sleep(ms, signal) {
			nowMs += ms;
			await promptClock.sleep(0, signal);
		},
	};
	const standsAt = (height: number): NodeScript => ({
		call(request) {
			if (request.method === 'Version') return answerVersion(request);
			// Both nodes have the same ancestors.
			return result(request, tipSets.get(request.method === 'ChainHead' ? height : first));
		},
	});
	const opened = await follow(t, [standsAt(first), standsAt(second)], clock);
	assert.deepEqual(kinds(await take(opened, 2)), [`current ${first}`, `current ${second}`]);
	const silenceMs = version.BlockDelay * 1000 * HEAD_STALL_EPOCHS;
	assert.ok(nowMs >= silenceMs && nowMs < silenceMs + HEAD_POLL_PHASE_MS, `after ${nowMs} ms`);
});

test('calls follow the subscription when it fails over', async (t) => {
	const opened = await follow(t, [
		// HTTP calls still work, so only the subscription sees the failure.
		{ refuseSocket: 503 },
		{ socket: subscribed((socket) => changes(socket, ['current', first])) },
	]);
	assert.deepEqual(kinds(await take(opened, 1)), [`current ${first}`]);
	await opened.chain.version();
	assert.deepEqual(
		opened.nodes.map(({ requests }) => requests.filter(({ method }) => method === 'Version').length),
		[1, 2],
	);
});

test('resubscription backs off when a server repeatedly sends one head and disconnects', async (t) => {
	const pauses: number[] = [];
	const watched: Clock = {
		...promptClock,
		sleep(ms, signal) {
			pauses.push(ms);
			return promptClock.sleep(ms, signal);
		},
	};
	const hangUp = subscribed((socket) => {
		changes(socket, ['current', first]);
		socket.close();
	});
	await take(await follow(t, [{ socket: hangUp }], watched), 5);
	assert.deepEqual(
		pauses.slice(0, 4),
		[1, 2, 4, 8].map((times) => times * HEAD_RETRY_MS),
	);
});

test('heads from a fallback on the wrong network are ignored', async (t) => {
	const network = (name: string) => (request: NodeRequest) =>
		request.method === 'StateNetworkName' ? result(request, name) : answerVersion(request);
	let back = false;
	const opened = await follow(
		t,
		[
			{
				call: (request) => (back ? network('testing')(request) : { status: 503, body: '' }),
				socket: subscribed((socket) => changes(socket, ['current', first])),
			},
			{
				call(request) {
					back = true;
					return network('mainnet')(request);
				},
				socket: subscribed((socket) => changes(socket, ['current', second])),
			},
		],
		promptClock,
		'testing',
	);
	assert.deepEqual(kinds(await take(opened, 1)), [`current ${first}`]);
	assert.deepEqual(
		opened.nodes[1]?.requests.map(({ method }) => method),
		['StateNetworkName'],
	);
});

test('a subscription with a refused token is retried, because the token may be replaced', async (t) => {
	let refused = 0;
	const opened = await follow(t, [
		{
			call: (request) => (refused++ < 2 ? { status: 401, body: '' } : answerVersion(request)),
			socket: subscribed((socket) => changes(socket, ['current', first])),
		},
	]);
	assert.deepEqual(kinds(await take(opened, 1)), [`current ${first}`]);
	assert.equal(opened.metrics.total('poster_chain_head_subscriptions_lost_total', { reason: 'chain-permission' }), 2);
});

test('a refused token moves the subscription to the next full node', async (t) => {
	const refusal = { error: { code: -32600, message: 'Invalid request' } };
	const call: NodeScript['call'] = ({ id }) => ({ body: { id, ...refusal } });
	const socket = (client: WebSocket) => client.on('message', () => client.send(JSON.stringify({ id: 1, ...refusal })));
	for (const refusing of [
		{ call, socket },
		{ call, refuseSocket: 401 },
	]) {
		const next = { socket: subscribed((client) => changes(client, ['current', first])) };
		assert.deepEqual(kinds(await take(await follow(t, [refusing, next]), 1)), [`current ${first}`]);
	}
});

test('the WebSocket handshake carries the token', async (t) => {
	let authorization: string | undefined;
	const opened = await follow(t, [
		{
			socket: (socket, request) => {
				authorization = request.headers.authorization;
				subscribed((client) => changes(client, ['current', first]))(socket);
			},
		},
	]);
	await take(opened, 1);
	assert.equal(authorization, 'Bearer token');
});

test('a slow consumer causes a resubscription instead of unbounded buffering', async (t) => {
	const hungUp = Promise.withResolvers<void>();
	let flooded = false;
	const opened = await follow(t, [
		{
			socket: subscribed((socket) => {
				changes(socket, ['current', first]);
				if (flooded) return;
				flooded = true;
				socket.on('close', hungUp.resolve);
				for (let i = 0; i < HEAD_FRAMES + 10; i++) changes(socket, ['apply', second]);
			}),
		},
	]);
	await take(opened, 1);
	await hungUp.promise;
	const buffered = await take(opened, HEAD_FRAMES + 1);
	assert.deepEqual(kinds(buffered.slice(-2)), [`apply ${second}`, `current ${first}`]);
});

test('aborting ends the iteration and the connection', async (t) => {
	const gone = Promise.withResolvers<void>();
	const opened = await follow(t, [
		{
			socket: (socket) => {
				socket.on('close', gone.resolve);
				subscribed((client) => changes(client, ['current', first]))(socket);
			},
		},
	]);
	await take(opened, 1);
	const pending = opened.heads.next();
	opened.stop.abort();
	assert.deepEqual(await pending, { value: undefined, done: true });
	await gone.promise;
});

test('aborting ends the iteration although the full node hangs', async (t) => {
	const asked = Promise.withResolvers<void>();
	const call = (): Promise<never> => {
		asked.resolve();
		return new Promise(() => undefined);
	};
	const opened = await follow(t, [{ call }]);
	const pending = opened.heads.next();
	await asked.promise;
	opened.stop.abort();
	assert.deepEqual(await pending, { value: undefined, done: true });
});

test('after a timeout, calls return to the full node that delivers heads', async (t) => {
	let isBusy = false;
	let tell = (): void => undefined;
	const opened = await follow(t, [
		{
			call: (request) => (isBusy ? { body: 'Service Unavailable' } : answerVersion(request)),
			socket: subscribed((socket) => {
				tell = () => changes(socket, ['apply', second]);
				changes(socket, ['current', first]);
			}),
		},
		{},
	]);
	const asked = (): readonly number[] => opened.nodes.map(({ requests }) => requests.length);
	await take(opened, 1);
	isBusy = true;
	await opened.chain.version();
	isBusy = false;
	tell();
	await take(opened, 1);
	const [, before] = asked();
	await opened.chain.version();
	assert.equal(asked()[1], before, 'the fallback is not asked');
});

/** Serves a head to ChainHead and ChainNotify. Other calls get a Version response. */
const standingAt = (height: () => number): NodeScript => ({
	call: (request) => (request.method === 'ChainHead' ? result(request, tipSetAt(height())) : answerVersion(request)),
	socket: subscribed((socket) => {
		const values = [{ Type: 'current', Val: tipSetAt(height()) }];
		socket.send(JSON.stringify({ jsonrpc: '2.0', method: 'xrpc.ch.val', params: [1, values] }));
	}),
});
const tipSetAt = (height: number) => ({ ...tipSets.get(first), Height: height });

test('a syncing full node is not followed while another one is near the tip', async (t) => {
	let laterMs = 0;
	const clock: Clock = { ...promptClock, now: () => monoMs(promptClock.now() + laterMs) };
	const tip = 10_000;
	for (const behind of [limits.headBehindEpochs, limits.headBehindEpochs + 1]) {
		let own = tip - behind;
		const opened = await follow(t, [standingAt(() => own), standingAt(() => tip)], clock);
		const isNear = behind === limits.headBehindEpochs;
		assert.deepEqual(kinds(await take(opened, 1)), [`current ${isNear ? own : tip}`]);
		if (isNear) continue;
		// It is checked again later and used once it has caught up.
		own = tip - 1;
		laterMs += limits.headCompareMs;
		assert.deepEqual(kinds(await take(opened, 1)), [`current ${own}`]);
	}
});

test('calls do not move to a syncing full node during a head comparison', async (t) => {
	let laterMs = 0;
	let compared = 0;
	const clock: Clock = {
		...promptClock,
		now: () => monoMs(promptClock.now() + laterMs),
		after: (ms, run) => systemClock.after(ms === HEAD_COMPARE_WAIT_MS && ++compared === 3 ? 500 : ms, run),
	};
	const own = 100;
	const tip = 10_000;
	const hung: NodeScript = {
		call: (request) => (request.method === 'ChainHead' ? new Promise(() => undefined) : answerVersion(request)),
	};
	const opened = await follow(t, [standingAt(() => own), standingAt(() => tip), hung], clock);
	assert.deepEqual(kinds(await take(opened, 1)), [`current ${tip}`]);
	laterMs = limits.headCompareMs;
	const next = opened.heads.next();
	await until('heads are compared again', () => compared === 6);
	assert.equal((await opened.chain.head()).height, tip);
	opened.stop.abort();
	await next;
});

test('the subscription returns from a healthy fallback to the preferred full node', async (t) => {
	let laterMs = 0;
	const clock: Clock = { ...promptClock, now: () => monoMs(promptClock.now() + laterMs) };
	let isUnreachable = true;
	const away = subscribed((socket) => (isUnreachable ? socket.terminate() : changes(socket, ['current', third])));
	const fallback = subscribed((socket) => changes(socket, ['current', first], ['apply', second]));
	const nodes = [away, fallback].map((socket) => ({ ...standingAt(() => 1), socket }));
	const opened = await follow(t, nodes, clock);
	assert.deepEqual(kinds(await take(opened, 1)), [`current ${first}, apply ${second}`]);
	isUnreachable = false;
	laterMs = limits.headCompareMs;
	assert.deepEqual(kinds(await take(opened, 1)), [`current ${third}`]);
});
