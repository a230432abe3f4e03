import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { status } from '@grpc/grpc-js';
import { limits } from '../../src/domain/limits.ts';
import { parseConfig } from '../../src/node/base/config/config.ts';
import { CURIO_MESSAGE_BYTES, startCurioServer } from '../../src/node/programs/curio/adapter/server.ts';
import { callProve, proveRequest } from '../support/programs/curio/cuzk-client.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';

const WINDOW = { proofType: 13, miner: 1000, randomness: '1b'.repeat(32) };
const vanilla = [Buffer.of(1), Buffer.of(2, 3)];
const request = proveRequest(WINDOW, vanilla);
const proof = Buffer.alloc(192, 7);
const proving = { proveWindow: async () => ({ proof, skipped: [] }) };

const start = (service, options = {}) =>
	startCurioServer({ service, clock: systemClock, log: silentLog }, { listen: '127.0.0.1:0', allow: [], ...options });

test('Prove passes WindowPoSt and WinningPoSt to the mesh', async (t) => {
	const service = { proveWindow: t.mock.fn(proving.proveWindow), proveWinning: t.mock.fn(async () => proof) };
	await using server = await start(service);
	for (const [method, proofType] of [
		[service.proveWindow, 13],
		[service.proveWinning, 3],
	]) {
		assert.deepEqual(await callProve(server.address, proveRequest({ ...WINDOW, proofType }, vanilla)), proof);
		assert.deepEqual(method.mock.calls[0].arguments[0], { source: 'curio', ...WINDOW, proofType, vanilla });
	}
});

test('bad calls get a reason, and the server carries on', async () => {
	await using server = await start(proving);
	for (const [message, expected] of [
		[proveRequest(WINDOW, [], { proofKind: 2 }), /status 2: .*SNAP_DEALS_UPDATE is not supported.*Cuzk.Address/],
		[proveRequest(WINDOW, vanilla, { sectorSize: 2048 }), /status 2: .*sector_size 2048/],
		[proveRequest(WINDOW, Array(2350).fill(vanilla[0])), /status 2: .*more than 2349/],
		[request.subarray(0, 20), /status 2: .*malformed/],
		[Buffer.alloc(0), /status 2: .*malformed/],
		[Buffer.alloc(CURIO_MESSAGE_BYTES + 1), { code: status.RESOURCE_EXHAUSTED }],
	]) {
		await assert.rejects(callProve(server.address, message), expected);
	}
	assert.deepEqual(await callProve(server.address, request), proof);
});

test('a cancelled call aborts its request', async () => {
	const caller = new AbortController();
	let aborted: Promise<Event[]>;
	await using server = await start({
		proveWindow: async (_request, signal) => {
			aborted = once(signal, 'abort');
			caller.abort();
			await aborted;
			throw signal.reason;
		},
	});
	await assert.rejects(callProve(server.address, request, caller.signal), { code: status.CANCELLED });
	assert.equal((await aborted)[0].type, 'abort');
});

test('WindowPoSt calls wait for room, and never take the streams that a block needs', async () => {
	const held = Promise.withResolvers();
	let running = 0;
	const proveWindow = () => {
		running++;
		return held.promise;
	};
	await using server = await start({ proveWindow, proveWinning: async () => proof });
	// These clients share one connection.
	const calls = Array.from({ length: limits.curioWindowCalls + 1 }, () => callProve(server.address, request));
	await assert.rejects(Promise.race(calls), /request-too-many/);
	assert.deepEqual(await callProve(server.address, proveRequest({ ...WINDOW, proofType: 3 }, vanilla)), proof);
	assert.equal(running, limits.curioPartitions);
	held.resolve({ proof, skipped: [] });
	const results = await Promise.allSettled(calls);
	assert.equal(results.filter((result) => result.status === 'fulfilled').length, limits.curioWindowCalls);
});

test('a closing server delivers its last answers', async () => {
	let closed: PromiseLike<void> | undefined;
	const server = await start({
		proveWindow: () => {
			closed = server[Symbol.asyncDispose]();
			return proving.proveWindow();
		},
	});
	assert.deepEqual(await callProve(server.address, request), proof);
	await closed;
});

test('another machine may call only if it is on the allow-list', async (t) => {
	const from = t.mock.method(Socket.prototype, '_getpeername', () => ({ address: '192.0.2.9' }));
	await using server = await start(proving, { allow: ['192.0.2.0/24'] });
	assert.deepEqual(await callProve(server.address, request), proof);
	from.mock.mockImplementation(() => ({ address: '198.51.100.9' }));
	await assert.rejects(callProve(server.address, request), { code: status.PERMISSION_DENIED });
});

test('the listener is on loopback by default, needs an allow-list elsewhere, and reports a busy port', async () => {
	const section = (text) => parseConfig(`[curio]\n${text}`, 'config.toml').curio;
	assert.equal(section('').listen, '127.0.0.1:9820');
	assert.throws(() => section('listen = "0.0.0.0:9820"'), /curio.allow.*no authentication/);
	assert.throws(() => section('listen = "nonsense"'), /curio.listen/);
	assert.throws(() => section('allow = ["curio-1"]'), /curio.allow/);
	assert.deepEqual(section('listen = "0.0.0.0:9820"\nallow = ["192.0.2.9"]').allow, ['192.0.2.9']);
	await using server = await start(proving);
	await assert.rejects(start(proving, { listen: server.address }), { code: 'port-in-use' });
});
