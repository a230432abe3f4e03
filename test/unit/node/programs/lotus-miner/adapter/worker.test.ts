import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../../../../src/domain/errors.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { ADAPTER_START_MS } from '../../../../../../src/miner-protocols/ports.ts';
import {
	CLOSED_SESSION,
	LOTUS_LATE_MS,
	LOTUS_SILENCE_MS,
} from '../../../../../../src/node/programs/lotus-miner/adapter/registration.ts';
import { startLotusWorker } from '../../../../../../src/node/programs/lotus-miner/adapter/worker.ts';
import { adapterPorts } from '../../../../../support/adapter-ports.ts';
import { post } from '../../../../../support/fakes/json-server.ts';
import { MINER, recordedCall, recording, statementOf } from '../../../../../support/lotus-recordings.ts';
import { CALLBACK_TOKEN, callWorker, fakeLotusMiner, READ_TOKEN } from '../../../../../support/programs/lotus/api.ts';
import { until } from '../../../../../support/until.ts';

const WINDOW = recordedCall('window-post', 'GenerateWindowPoSt');
const WINNING = recordedCall('winning-post', 'GenerateWinningPoSt');
const PROVEN = { proof: Buffer.from(WINDOW.response.json.result.PoStProofs.ProofBytes, 'base64'), skipped: [] };
const BLOCK_PROOF = Buffer.from(WINNING.response.json.result[0].ProofBytes, 'base64');

async function setUp(t, changes = (_miner) => ({})) {
	const miner = await fakeLotusMiner();
	const ports = adapterPorts();
	const options = {
		miners: [miner.target],
		kinds: ['window', 'winning'],
		listen: '127.0.0.1:0',
		name: 'a',
		check: async () => ({ ok: true }),
		...changes(miner),
	};
	const listener = await startLotusWorker(ports, options);
	t.after(async () => {
		const closed = listener.close();
		ports.clock.advance(LOTUS_LATE_MS);
		await closed.then(miner.close);
	});
	const tick = async (ms = limits.adapterPollMs) => {
		ports.clock.advance(ms);
		await until('both registrations are idle', () => ports.clock.timers === 2);
	};
	await tick(0);
	const prove = (signal?) =>
		callWorker(miner.worker('window').url, 'GenerateWindowPoSt', WINDOW.request.json.params, signal);
	const send = async ({ to, request }) => {
		const response = await post(miner.worker(to.split('-')[0]).url, CALLBACK_TOKEN, request.json);
		return { status: response.status, json: await response.json() };
	};
	const replay = async (exchange) =>
		assert.deepEqual(await send(exchange), { status: exchange.response.status, json: exchange.response.json });
	return { miner, ports, options, listener, tick, prove, send, replay };
}

test("recorded calls get the responses of Lotus's own worker", async (t) => {
	const { send, replay } = await setUp(t);
	const types = (object) => Object.entries(object).map(([key, value]) => [key, typeof value]);
	const calls = ['connect-window-worker', 'connect-winning-worker', 'idle', 'worker-calls']
		.flatMap(recording)
		.filter(({ to }) => to !== 'miner');
	assert.equal(calls.length, 17);
	for (const call of calls) {
		const { result } = (await send(call)).json;
		const recorded = call.response.json.result;
		if (call.request.json.method.endsWith('Session')) assert.match(result, /^\w{8}-\w{4}-4\w{3}-\w{4}-\w{12}$/);
		else if (call.request.json.method.endsWith('Info')) {
			assert.deepEqual([result, result.Resources].map(types), [recorded, recorded.Resources].map(types));
			const task = `post/v0/${call.to.split('-')[0]}proof`;
			for (const [sealProof, needs] of Object.entries(recorded.Resources.Resources[task])) {
				assert.deepEqual(types(result.Resources.Resources[task][sealProof]), types(needs));
			}
		} else await replay(call);
	}
});

test('recorded proofs and skips are encoded as Lotus encodes them', async (t) => {
	const { ports, replay } = await setUp(t);
	const missing = recordedCall('window-post-missing-sector', 'GenerateWindowPoSt');
	for (const [exchange, result] of [
		[WINDOW, PROVEN],
		[WINNING, BLOCK_PROOF],
		[missing, { proof: null, skipped: [999] }],
	]) {
		const replayed = replay(exchange);
		const call = await ports.nextCall();
		if (exchange !== missing)
			assert.deepEqual(call.request, {
				source: 'lotus',
				...(exchange === WINDOW && { hasFallback: true }),
				...statementOf(exchange),
			});
		call.resolve(result);
		await replayed;
	}
});

test('a sector that only lotus-miner can read is proven, not skipped', async (t) => {
	const { ports, replay } = await setUp(t);
	for (const [exchange, fail, result, count] of [
		[WINDOW, (call) => call.resolve({ proof: null, skipped: [3] }), PROVEN, 2],
		[WINDOW, (call) => call.onProgress('stalled'), PROVEN, 2],
		[WINDOW, undefined, PROVEN, 2],
		[WINNING, undefined, BLOCK_PROOF, 1],
	]) {
		ports.service.hasStorage = () => fail !== undefined;
		const replayed = replay(exchange);
		fail?.(await ports.nextCall());
		const call = await ports.nextCall();
		assert.equal((call.request.vanilla ?? [await call.read(call.signal)]).length, count);
		call.resolve(result);
		await replayed;
	}
});

test('a request waits for an absent storage node only if lotus-miner cannot read the sectors', async (t) => {
	const { miner, ports, replay } = await setUp(t);
	ports.service.holds = () => false;
	let replayed = replay(WINDOW);
	const waiting = await ports.nextCall();
	const supplied = await ports.nextCall();
	assert.deepEqual([waiting.signal.aborted, supplied.request.vanilla.length], [true, 2]);
	supplied.resolve(PROVEN);
	await replayed;
	for (const find of [() => [], () => assert.fail('the index is locked')]) {
		const found = t.mock.method(miner.methods, 'StorageFindSector', (_id, _files, _size, _fetch) => find());
		replayed = replay(WINDOW);
		const call = await ports.nextCall();
		await until('lotus-miner was asked', () => found.mock.callCount() === 2);
		await miner.heartbeat();
		call.resolve(PROVEN);
		await replayed;
	}
	assert.deepEqual(ports.calls, []);
});

test('sectors on a machine that the node cannot reach are left to Lotus before they are reported', async (t) => {
	const { miner, ports, tick, prove } = await setUp(t);
	ports.service.hasStorage = () => false;
	miner.vanilla = () => ({ status: 401, text: '' });
	await assert.rejects(prove(), /cannot read sectors through lotus-miner.*`lotus-miner storage list` reachable/s);
	await tick();
	await miner.heartbeat();
	assert.equal(miner.worker('window'), undefined, 'Lotus uses its own prover');
	await tick(limits.lotusYieldMs);
	assert.equal((await prove()).Skipped.length, 2, 'a miner without its own prover still gets an answer');
});

test('a proof whose storage came back is restarted only if it stalls again', async (t) => {
	let checked = 0;
	const { miner, ports, replay } = await setUp(t, () => ({ check: async () => ({ ok: ++checked > 0 }) }));
	const replayed = replay(WINDOW);
	const call = await ports.nextCall();
	call.onProgress('stalled');
	call.onProgress('gathered');
	await until('lotus-miner has read the sectors', () => checked === 2);
	await miner.heartbeat();
	assert.equal(call.signal.aborted, false);
	call.onProgress('stalled');
	(await ports.nextCall()).resolve(PROVEN);
	await replayed;
});

test("a block's request offers lotus-miner as a second source", async (t) => {
	const { miner, ports, replay } = await setUp(t);
	const replayed = replay(WINNING);
	const call = await ports.nextCall();
	assert.ok((await call.read(call.signal)).length > 0);
	miner.index = {};
	await assert.rejects(call.read(call.signal), { code: 'winning-no-holder' });
	call.resolve(BLOCK_PROOF);
	await replayed;
});

test('Lotus never queues for a worker, whatever the number of slots', async (t) => {
	const { miner, ports, tick } = await setUp(t);
	for (const slots of [5, 1]) {
		ports.slots.window = slots;
		await tick();
		assert.deepEqual(
			[...miner.workers.values()].map(({ info }) => info.IgnoreResources),
			[true, true],
		);
	}
});

test('a late check makes the worker register again, and the replaced session finishes its proofs', async (t) => {
	const { miner, ports, tick, prove } = await setUp(t);
	const old = miner.worker('window');
	const proving = prove();
	const call = await ports.nextCall();
	for (const [gapMs, workers] of [
		[10_000, 2],
		[15_000, 4],
	]) {
		await tick(gapMs);
		await miner.heartbeat();
		await tick();
		assert.equal(miner.workers.size, workers);
	}
	await miner.heartbeat();
	assert.deepEqual([old.enabled, miner.workers.size], [false, 3]);
	call.resolve(PROVEN);
	await proving;
	await miner.heartbeat();
	assert.equal(miner.workers.size, 2);
});

test('the worker stays while its provers may be restarting, and leaves if they do not return', async (t) => {
	const { miner, ports, tick } = await setUp(t);
	ports.slots.window = 0;
	for (const stays of [true, false]) {
		await tick(ports.service.retryMs() / 2);
		await miner.heartbeat();
		assert.equal(miner.worker('window') !== undefined, stays);
	}
});

test('a withdrawn offer makes the worker leave only after its open calls', async (t) => {
	const { miner, ports, tick, prove } = await setUp(t);
	const proving = prove();
	const call = await ports.nextCall();
	ports.service.offer = () => ({ state: 'withdrawn' });
	await tick();
	await miner.heartbeat();
	assert.ok(miner.worker('window'));
	call.resolve(PROVEN);
	await proving;
	await tick();
	await miner.heartbeat();
	assert.equal(miner.worker('window'), undefined);
});

test('a deadline that was handed back is refused at once until Lotus has seen the worker leave', async (t) => {
	const { ports, prove } = await setUp(t);
	const failed = assert.rejects(prove(), /no progress/);
	(await ports.nextCall()).reject(new PosterError('request-timeout', 'no progress', { meta: { yieldMs: 60_000 } }));
	await failed;
	ports.service.proveWindow = async () => PROVEN;
	await assert.rejects(prove(), /no progress/);
});

test('a worker that cannot wait for slots takes no new call, finishes the open ones, leaves, and returns with a slot', async (t) => {
	const { miner, ports, tick, prove } = await setUp(t);
	await tick(ADAPTER_START_MS);
	const proving = prove();
	const call = await ports.nextCall();
	ports.slots.window = 0;
	ports.service.retryMs = () => 0;
	await tick();
	const old = miner.worker('window');
	await miner.heartbeat();
	assert.deepEqual([old.enabled, miner.workers.has(old.session), call.signal.aborted], [false, true, false]);
	call.resolve(PROVEN);
	await proving;
	await miner.heartbeat();
	assert.deepEqual([miner.workers.has(old.session), ports.alarms.size], [false, 1]);
	ports.slots.window = 1;
	await tick();
	assert.deepEqual([miner.worker('window').enabled, ports.alarms.size], [true, 0]);
});

test('a mesh that passes its samples and fails its calls takes a deadline from Lotus only twice', async (t) => {
	const { miner, ports, tick, prove } = await setUp(t);
	for (const returns of [true, false]) {
		const failed = [assert.rejects(prove()), assert.rejects(prove())];
		const calls = [await ports.nextCall(), await ports.nextCall()];
		for (const call of calls) call.reject(new PosterError('request-no-prover', 'test', { meta: { yieldMs: 60_000 } }));
		await Promise.all(failed);
		await miner.heartbeat();
		await tick();
		assert.equal(miner.worker('window') !== undefined, returns);
	}
	await tick(60_000);
	assert.ok(miner.worker('window'));
});

test('a closing worker serves blocks until Lotus has seen it leave, and delivers its last answers', async (t) => {
	const { miner, ports, listener, tick, prove, replay } = await setUp(t);
	await tick(10_000);
	await miner.heartbeat();
	const proving = prove();
	const last = await ports.nextCall();
	const closed = listener.close();
	const replayed = replay(WINNING);
	(await ports.nextCall()).resolve(BLOCK_PROOF);
	await replayed;
	await miner.heartbeat();
	assert.equal(miner.worker('winning'), undefined);
	last.resolve(PROVEN);
	await Promise.all([closed, proving]);
});

test('the WinningPoSt worker leaves at once when no prover fits a block', async (t) => {
	const { miner, ports, tick } = await setUp(t);
	ports.slots.winning = 0;
	await tick();
	await miner.heartbeat();
	assert.deepEqual([miner.worker('winning'), miner.workers.size], [undefined, 1]);
});

test('the worker registers again after either side restarts, or when the miner stops checking it', async (t) => {
	const { miner, ports, options, listener, tick } = await setUp(t);
	miner.restart();
	await tick();
	assert.equal(miner.workers.size, 2);
	miner.workers.clear();
	await tick(LOTUS_SILENCE_MS);
	assert.equal(miner.workers.size, 2);
	await listener.close();
	await miner.heartbeat();
	const again = await startLotusWorker(ports, { ...options, kinds: ['window'], listen: `127.0.0.1:${listener.port}` });
	t.after(() => again.close());
	await until('it has registered', () => miner.workers.size === 3);
	await miner.heartbeat();
	assert.equal(miner.workers.size, 1);
});

test('the session of a worker that is no longer configured is closed, and its token reaches no miner', async (t) => {
	const { miner } = await setUp(t);
	const verify = t.mock.method(miner.methods, 'AuthVerify');
	const url = miner.worker('window').url.replace('/0/', '/9/');
	const response = await post(url, 'another-miner', { id: 1, method: 'Filecoin.Session' });
	assert.deepEqual([(await response.json()).result, verify.mock.callCount()], [CLOSED_SESSION, 0]);
});

test('a caller that disconnects cancels its proof', async (t) => {
	const { ports, prove } = await setUp(t);
	const leaving = new AbortController();
	const left = assert.rejects(prove(leaving.signal));
	const { signal } = await ports.nextCall();
	leaving.abort();
	await Promise.all([left, until('the proof is cancelled', () => signal.aborted)]);
});

test('bad callers and bad requests get JSON-RPC errors and start no proof', async (t) => {
	const { miner, ports } = await setUp(t);
	const { url } = miner.worker('window');
	const { json } = WINDOW.request;
	const changed = (index, value) => ({ ...json, params: json.params.with(index, value) });
	for (const token of [undefined, 'wrong']) assert.equal((await post(url, token, json)).status, 401);
	for (const [body, message, token = CALLBACK_TOKEN] of [
		[json, /missing permission to invoke 'GenerateWindowPoSt'/, READ_TOKEN],
		['{', /Parse error/],
		['[]', /Invalid request/],
		[' '.repeat(limits.adapterMessageBytes + 1), /bigger than maximum/],
		[{ ...json, method: 'Filecoin.constructor' }, /not found/],
		[{ ...json, params: [] }, /request-invalid/],
		[changed(0, 0), /not a window PoSt type/],
		[changed(1, 9), /not registered for f09/],
		[changed(2, []), /request-invalid/],
		[changed(2, [{ SectorNumber: 1, SealedCID: { '/': 'x' } }]), /not a CID/],
		[changed(4, 'AAAA'), /32 bytes/],
	]) {
		assert.match((await (await post(url, token, body)).json()).error.message, message);
	}
	assert.deepEqual(ports.calls, []);
	assert.doesNotMatch(JSON.stringify(ports.log.entries), /eyJ/);
});

test('each setup mistake raises an alarm that names its fix', async (t) => {
	for (const [mistake, advice] of [
		[(miner) => ({ miners: [{ ...miner.target, token: 'wrong' }] }), /--perm admin/],
		[(miner) => void Object.assign(miner.methods, { ActorAddress: undefined }), /not the full node's/],
		[(miner) => void Object.assign(miner.methods, { ActorAddress: () => 't07' }), /roster/],
		[(miner) => ({ announce: new URL(miner.target.href).host }), /lotus_worker.announce/],
		[(miner) => void Object.assign(miner.methods, { ActorSectorSize: (_address) => 2 ** 35 }), /sector size/],
		[(miner) => miner.close(), /is running/],
	]) {
		const { miner, ports, tick } = await setUp(t, mistake);
		await tick(ADAPTER_START_MS);
		assert.equal(miner.workers.size, 0);
		assert.match([...ports.alarms.values()][0].advice, advice);
	}
});

test('each worker is listed with its miner and last request, and its alarm is a warning for that miner', async (t) => {
	const { ports, tick, replay } = await setUp(t);
	const [window, winning] = ports.adapters.list();
	assert.deepEqual([window.miners, window.window, window.winning, winning.winning], [[MINER], true, false, true]);
	const done = replay(WINDOW);
	(await ports.nextCall()).resolve(PROVEN);
	await done;
	assert.deepEqual(
		ports.adapters.list().map(({ lastRequestWallMs }) => lastRequestWallMs),
		[ports.clock.wallMs(), null],
	);
	ports.slots.winning = 0;
	await tick(ADAPTER_START_MS);
	const { severity, miner } = ports.alarms.get(winning.name);
	assert.deepEqual([severity, miner], ['warning', `f0${MINER}`]);
});

test('a worker is listed as connecting while it is not registered, also before its alarm', async (t) => {
	const { ports, tick } = await setUp(t);
	const connecting = () => ports.adapters.list().map((adapter) => adapter.connecting);
	ports.slots.winning = 0;
	await tick();
	assert.deepEqual([connecting(), ports.alarms.size], [[false, true], 0]);
	ports.slots.winning = 1;
	await tick();
	assert.deepEqual(connecting(), [false, false]);
});
