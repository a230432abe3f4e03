import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { encodeManifest, manifestRoot } from '../../../../../src/codec/mesh/manifest.ts';
import {
	decodeOpenRequests,
	decodeTimeLeft,
	encodeUnreadable,
	OPEN_REQUESTS_KEY,
	TIME_LEFT_KEY,
} from '../../../../../src/codec/mesh/requests.ts';
import { resultHash } from '../../../../../src/codec/mesh/work-id.ts';
import { CoreReader } from '../../../../../src/core/reader.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { RequestService } from '../../../../../src/node/proving/requests/request-service.ts';
import { WindowRequests } from '../../../../../src/node/proving/requests/window-requests.ts';
import { leaseOf } from '../../../../support/claim-bench.ts';
import { CoreBench, idleRecord, MINER } from '../../../../support/core.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { silentLog } from '../../../../support/silent-log.ts';

const sector = (number, commR = '01'.repeat(32)) => ({ number, commR, updated: false });
const CHALLENGE = { source: 'test', proofType: 10, miner: MINER, randomness: 'ff'.repeat(32) };
const REQUEST = { ...CHALLENGE, sectors: [sector(1), sector(2)] };
const WINNING = { ...CHALLENGE, proofType: 0, sectors: [sector(1)] };
const winning = { prove: async () => ({ proof: 1 }) };
const never = new AbortController().signal;

function requester({ bench = new CoreBench({ self: [], p: ['prover'] }), hasProver = true, ...change } = {}) {
	const clock = { now: () => bench.now, wallMs: () => bench.now };
	const window = new WindowRequests({
		core: new CoreReader(bench.state, clock.now),
		manifestStore: { put: async (manifest) => manifestRoot(encodeManifest(manifest)) },
		clock,
		enqueue: (event) => bench.give(event),
		slots: () => Number(hasProver),
	});
	const known = { verifiable: [0, 10], miners: () => [MINER], hasStorage: () => true };
	const service = new RequestService({ window, ...known, clock, log: silentLog, metrics: memoryMetrics(), ...change });
	bench.receive('p', { kind: 'rec', body: idleRecord() }, -1);
	const open = async () => {
		await settle();
		window.check();
		await settle();
		return bench.state.partitions.values().flatMap(({ item, announcers }) => (announcers.size > 0 ? item.id : []));
	};
	const statement = (key) => bench.state.extensions.get(bench.id('self')).get(key).envelope.body;
	return { bench, service, open, statement };
}

test('equivalent calls share one request, and get its proof only after it verifies here', async () => {
	const { bench, service, open } = requester();
	const same = { ...REQUEST, randomness: `${'ff'.repeat(31)}3f`, sectors: [sector(2), sector(1), sector(2)] };
	const calls = Promise.all([service.proveWindow(REQUEST, never), service.proveWindow(same, never)]);
	const [work] = await open();
	const skipped = Bitfield.empty;
	for (const [fill, verdict] of ['bad', 'good'].entries()) {
		const proof = new Uint8Array(192).fill(fill);
		bench.receive('p', { kind: 'res', body: { work, proof, skipped, refusals: [], proveMs: 1 } }, -1);
		assert.deepEqual(await open(), [work]);
		bench.give({ type: 'verified', work, hash: resultHash(proof, skipped), verdict });
	}
	assert.deepEqual(await open(), []);
	for (const result of await calls) assert.deepEqual(result, { proof: new Uint8Array(192).fill(1), skipped: [] });
});

test('a request is withdrawn when its last caller leaves', async () => {
	const { service, open } = requester();
	const callers = [new AbortController(), new AbortController()];
	const calls = callers.map(({ signal }) => assert.rejects(service.proveWindow(REQUEST, signal), /left/));
	for (const caller of callers) {
		assert.equal((await open()).length, 1);
		caller.abort(new Error('left'));
	}
	await Promise.all(calls);
	assert.deepEqual(await open(), []);
});

test('a restarted node withdraws the requests of its previous run', async () => {
	const { bench, service, open } = requester();
	void service.proveWindow(REQUEST, never);
	await open();
	bench.restart();
	assert.equal(bench.state.partitions.size, 1);
	assert.deepEqual(await requester({ bench }).open(), []);
});

test('unreadable sectors are returned as skipped', async () => {
	const { bench, service, open } = requester();
	const call = service.proveWindow(REQUEST, never);
	const [work] = await open();
	bench.receive('p', { kind: 'ext', body: encodeUnreadable([{ work, sectors: Bitfield.of([2]) }]) }, -1);
	await open();
	assert.deepEqual(await call, { proof: null, skipped: [2] });
});

test("a request fails when it is removed, or has no prover or no proof within its caller's times", async () => {
	for (const [code, hasProver, ms, source] of [
		['request-removed', true, 0, 'test'],
		['request-no-prover', false, limits.requestNoProverMs, 'test'],
		['request-no-prover', false, 4 * 60_000, 'lotus'],
		['request-no-prover', false, 30 * 60_000, 'curio'],
		['request-no-prover', false, 35 * 60_000, 'damocles'],
		['request-timeout', true, limits.requestMs, 'test'],
		['request-timeout', true, 30 * 60_000, 'curio'],
	]) {
		const { bench, service, open } = requester({ hasProver });
		const call = assert.rejects(service.proveWindow({ ...REQUEST, source }, never), { code });
		const [work] = await open();
		bench.now += ms - 1;
		assert.deepEqual(await open(), [work]);
		bench.now++;
		if (ms === 0) service.remove(work);
		assert.deepEqual(await open(), []);
		await call;
	}
});

test('the listed time counts down from the first request for a deadline', async () => {
	const { bench, service, open, statement } = requester();
	const minutes = () => decodeTimeLeft(statement(TIME_LEFT_KEY)).map(({ ms }) => ms / 60_000);
	void service.proveWindow({ ...REQUEST, source: 'damocles' }, never);
	await open();
	bench.now += 10 * 60_000;
	await open();
	assert.deepEqual(minutes(), [25]);
	void service.proveWindow({ ...REQUEST, source: 'damocles', sectors: [sector(1)] }, never);
	void service.proveWindow({ ...REQUEST, source: 'curio', randomness: '00'.repeat(32) }, never);
	await open();
	assert.deepEqual(minutes(), [25, 25, 30]);
});

test("a caller is told each change of its request's progress", async () => {
	const { bench, service, open } = requester();
	const reports = [];
	void service.proveWindow(REQUEST, never, (progress) => reports.push(progress));
	const [work] = await open();
	bench.receive('p', { kind: 'ext', body: encodeUnreadable([{ work, sectors: Bitfield.empty }]) }, -1);
	for (const phase of ['gather', 'gather', 'ready', 'prove', 'gather']) {
		bench.receive('p', { kind: 'rec', body: idleRecord({ leases: [{ ...leaseOf({ id: work }), phase }] }) }, -1);
		assert.deepEqual(await open(), [work]);
	}
	assert.deepEqual(reports, ['stalled', 'gathered', 'stalled']);
});

test('a caller that joins a request adds its vanilla proofs and its longer hold', async () => {
	const { bench, service, open, statement } = requester({ hasProver: false });
	const proof = new Uint8Array(5680).fill(1).fill(0, 1, 8);
	void service.proveWindow({ ...REQUEST, source: 'lotus', sectors: [sector(1)] }, never);
	await open();
	void service.proveWindow({ ...CHALLENGE, source: 'curio', vanilla: [proof] }, never);
	bench.now += 5 * 60_000;
	assert.equal((await open()).length, 1);
	assert.equal(decodeOpenRequests(statement(OPEN_REQUESTS_KEY))[0].supplied, true);
});

test('WindowPoSt calls at every limit leave room for a block', async () => {
	const { service, open } = requester({ winning });
	for (let i = 0; i < limits.requestCallers; i++)
		void service.proveWindow({ ...REQUEST, sectors: [sector(i % limits.openRequests)] }, never);
	await open();
	await assert.rejects(service.proveWindow(REQUEST, never), { code: 'request-too-many' });
	assert.equal(await service.proveWinning(WINNING, never), 1);
});

test('a draining service offers no slot and refuses WindowPoSt except from Curio, but finishes its calls and proves a block', async () => {
	const { service, open } = requester({ winning, slots: { count: () => 1 } });
	const call = assert.rejects(service.proveWindow(REQUEST, never), { code: 'request-removed' });
	service.drain();
	assert.deepEqual([service.slots('window'), service.slots('winning')], [0, 0]);
	await assert.rejects(service.proveWindow({ ...REQUEST, source: 'lotus' }, never), { code: 'node-stopped' });
	await assert.rejects(service.proveWindow({ ...REQUEST, source: 'curio', miner: 7 }, never), {
		code: 'request-unknown-miner',
	});
	assert.equal(await service.proveWinning(WINNING, never), 1);
	const [work] = await open();
	assert.equal(service.openCalls(), 1);
	service.remove(work);
	await call;
	assert.equal(service.openCalls(), 0);
});

test('bad requests are refused before they reach the mesh', async () => {
	const { service, open } = requester();
	for (const [code, change] of [
		['request-unknown-miner', { ...REQUEST, miner: 7 }],
		['proof-type', { ...REQUEST, proofType: 8 }],
		['request-unsupported', { ...REQUEST, proofType: 13 }],
		['request-invalid', { ...REQUEST, proofType: 0 }],
		['request-invalid', { ...REQUEST, randomness: 'ff' }],
		['request-invalid', { sectors: [] }],
		['request-invalid', { sectors: [sector(1), sector(2), sector(3)] }],
		['request-invalid', { sectors: [sector(1), sector(1, '02'.repeat(32))] }],
		['request-invalid', { sectors: [sector(1, 'ff'.repeat(32))] }],
		['request-invalid', { vanilla: [new Uint8Array(7)] }],
		['request-invalid', { vanilla: [new Uint8Array(5680).fill(1)] }],
	]) {
		await assert.rejects(service.proveWindow({ ...CHALLENGE, ...change }, never), { code });
	}
	await assert.rejects(requester({ hasStorage: () => false }).service.proveWindow(REQUEST, never), /no storage node/);
	assert.deepEqual(await open(), []);
});

test('equal WinningPoSt calls share one proof', async () => {
	let proofs = 0;
	const { service } = requester({ winning: { prove: async () => ({ proof: ++proofs }) } });
	assert.deepEqual(await Promise.all([1, 2].map(() => service.proveWinning(WINNING, never))), [1, 1]);
	await assert.rejects(requester().service.proveWinning(WINNING, never), { code: 'request-unsupported' });
});

test("a block needs a storage node or the caller's own source, and a refused request is logged too", async () => {
	const { service } = requester({ winning, hasStorage: () => false });
	const codes = [];
	service.winningLog.listener = ({ error }) => codes.push(error?.code);
	await assert.rejects(service.proveWinning(WINNING, never));
	await service.proveWinning(WINNING, never, async () => new Uint8Array());
	assert.deepEqual(codes, ['request-no-storage', undefined]);
});
