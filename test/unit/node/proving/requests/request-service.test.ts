import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { encodeManifest, manifestRoot } from '../../../../../src/codec/manifest.ts';
import { encodeUnreadable } from '../../../../../src/codec/requests.ts';
import { resultHash } from '../../../../../src/codec/work-id.ts';
import { CoreReader } from '../../../../../src/core/reader.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { RequestService } from '../../../../../src/node/proving/requests/request-service.ts';
import { WindowRequests } from '../../../../../src/node/proving/requests/window-requests.ts';
import { CoreBench, idleRecord, MINER } from '../../../../support/core.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { silentLog } from '../../../../support/silent-log.ts';

const sector = (number, commR = '01'.repeat(32)) => ({ number, commR, updated: false });
const CHALLENGE = { source: 'test', proofType: 10, miner: MINER, randomness: 'ff'.repeat(32) };
const REQUEST = { ...CHALLENGE, sectors: [sector(1), sector(2)] };
const never = new AbortController().signal;

function requester({ bench = new CoreBench({ self: [], p: ['prover'] }), hasProver = true, ...change } = {}) {
	const clock = { now: () => bench.now };
	const window = new WindowRequests({
		core: new CoreReader(bench.state, clock.now),
		manifestStore: { put: async (manifest) => manifestRoot(encodeManifest(manifest)) },
		clock,
		enqueue: (event) => bench.give(event),
		hasProver: () => hasProver,
	});
	const known = { verifiable: [0, 10], miners: () => [MINER], hasStorage: () => true };
	const service = new RequestService({ window, ...known, clock, log: silentLog, metrics: memoryMetrics(), ...change });
	bench.hear('p', { kind: 'rec', body: idleRecord() }, -1);
	const open = async () => {
		await settle();
		window.check();
		await settle();
		return bench.state.partitions.values().flatMap(({ item, announcers }) => (announcers.size > 0 ? item.id : []));
	};
	return { bench, service, open };
}

test('equivalent calls share one request, and get its proof only after it verifies here', async () => {
	const { bench, service, open } = requester();
	const same = { ...REQUEST, randomness: `${'ff'.repeat(31)}3f`, sectors: [sector(2), sector(1), sector(2)] };
	const calls = Promise.all([service.proveWindow(REQUEST, never), service.proveWindow(same, never)]);
	const [work] = await open();
	const skipped = Bitfield.empty;
	for (const [fill, verdict] of ['bad', 'good'].entries()) {
		const proof = new Uint8Array(192).fill(fill);
		bench.hear('p', { kind: 'res', body: { work, proof, skipped, refusals: [], proveMs: 1 } }, -1);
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
	bench.hear('p', { kind: 'ext', body: encodeUnreadable([{ work, sectors: Bitfield.of([2]) }]) }, -1);
	await open();
	assert.deepEqual(await call, { proof: null, skipped: [2] });
});

test('a request fails when it is removed, has no prover or takes too long', async () => {
	for (const [code, hasProver, ms] of [
		['request-removed', true, 0],
		['request-no-prover', false, limits.requestNoProverMs],
		['request-timeout', true, limits.requestMs],
	]) {
		const { bench, service, open } = requester({ hasProver });
		const call = assert.rejects(service.proveWindow(REQUEST, never), { code });
		const [work] = await open();
		bench.now += ms;
		if (ms === 0) service.remove(work);
		assert.deepEqual(await open(), []);
		await call;
	}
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
	const request = { ...CHALLENGE, proofType: 0, sectors: [sector(1)] };
	assert.deepEqual(await Promise.all([1, 2].map(() => service.proveWinning(request, never))), [1, 1]);
	await assert.rejects(requester().service.proveWinning(request, never), { code: 'request-unsupported' });
});
