import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { Engines } from '../../../../../src/node/proving/prover/engines.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog as log } from '../../../../support/silent-log.ts';

const MINUTE = 60_000;
const WEEK = 7 * 24 * 60 * MINUTE;
const never = new AbortController().signal;
const failed = (code) => new PosterError('prover-failed', `it says ${code}`, { meta: { code } });
const crash = new PosterError('prover-crashed', 'died', { cause: new Error('ended by SIGSEGV') });
const GPU = { device: 'RTX', kernels: ['bellperson', 'sppark'] };
const STOCK_TIMED = { engine: 'stock', device: 'cpu', whole: { p95Ms: 10 * MINUTE } };

/** `does` holds each engine's time, its error, `hangs`, `wrong`, or fields of its answer. */
async function world(options = {}) {
	const { store = new MemoryStore(), version = '0.5.0', device = 'cpu', kernels, memory, timed, arithmetic } = options;
	const clock = new ManualClock();
	const does = { own: 1, bellperson: 9_000, sppark: 2_000, blst: 3, stock: 30_000 };
	const worker = {
		identity: { version, device },
		memory,
		gpu: kernels && { kernels, memoryBytes: options.cardBytes },
		deaths: 0,
		arithmetic,
	};
	let asked = [];
	const raw = {
		name: 'slot',
		async prove(job, _onPhase, signal) {
			const name = job.stock ? 'stock' : job.blst ? 'blst' : (job.kernels ?? 'own');
			const deed = does[name];
			asked.push(name);
			if (deed === crash) worker.deaths++;
			if (deed instanceof Error) throw deed;
			if (deed === 'hangs') {
				await new Promise((resolve) => signal.addEventListener('abort', resolve));
				throw new PosterError('prover-cancelled', 'cancelled');
			}
			const engine = name === 'stock' ? 'stock' : 'own';
			return { proof: deed, engine, phaseMs: { prove: Number(deed) || 1 }, ...(typeof deed === 'object' && deed) };
		},
	};
	const alarms = [];
	const engines = await Engines.load({
		clock,
		log,
		store,
		setting: options.setting ?? 'auto',
		proofTimes: { latest: () => timed },
		builtIn: new Map([[raw, worker]]),
		enqueue: (event) => alarms.push(event),
	});
	const slot = engines.manage(raw);
	/** Returns the engines that got the job, and `!` if it failed. */
	const prove = async (fields = { spareMs: 20 * MINUTE }, signal = never) => {
		asked = [];
		await slot
			.prove({ statement: { proofType: 13 }, ...fields }, () => undefined, signal)
			.then(
				(made) => made.proof === 'wrong' || made.onValid?.(),
				() => asked.push('!'),
			);
		return asked.join(' ');
	};
	/** Runs every trial that is due. */
	const idle = async () => {
		const trials = [];
		while (slot.hasTrial(13) && trials.length < 9) trials.push(await prove({ isTrial: true }));
		return trials;
	};
	const row = () => engines.rows(raw, [13])[0];
	return { clock, store, does, prove, idle, row, alarms, alarm: () => alarms.at(-1)?.failure ?? null };
}

test('a new slot gives even an urgent job to the built-in prover, because no engine is tried', async () => {
	const cpu = await world();
	assert.deepEqual([await cpu.prove({ spareMs: 0 }), await cpu.idle()], ['own', []]);
	assert.equal(await (await world(GPU)).prove({ spareMs: 0 }), 'sppark');
});

test('a card stays on sppark without any trial, and each failure moves it to the next engine', async () => {
	const { idle, prove, clock, does } = await world(GPU);
	does.bellperson = 1;
	assert.equal(await prove(), 'sppark');
	clock.advance(WEEK);
	assert.deepEqual([await idle(), await prove()], [[], 'sppark']);
	does.sppark = failed('proof-failed');
	assert.deepEqual([await prove(), await prove()], ['sppark bellperson', 'bellperson']);
	does.bellperson = failed('panic');
	assert.deepEqual([await prove(), await prove()], ['bellperson stock', 'stock']);
});

test('a card of 6 GB never gets rust-fil-proofs', async () => {
	const { prove, does } = await world({ ...GPU, cardBytes: 6e9 });
	Object.assign(does, { sppark: failed('proof-failed'), bellperson: failed('proof-failed') });
	assert.equal(await prove(), 'sppark bellperson !');
});

test("the device error that follows a fault of sppark does not count against bellperson's kernels", async () => {
	const { prove, does } = await world(GPU);
	const answers = [failed('gpu-fallback')];
	does.sppark = failed('proof-failed');
	Object.defineProperty(does, 'bellperson', { get: () => answers.shift() ?? 1 });
	assert.deepEqual([await prove({ spareMs: 0 }), await prove()], ['sppark bellperson bellperson', 'bellperson']);
});

/** What release 0.9 stored for a card on which sppark had failed. */
async function storeWithFailure() {
	const store = new MemoryStore();
	const findings = {
		bellperson: { isVerified: true, ms: 9_000, isWarm: true, failure: null },
		sppark: { isVerified: false, ms: null, isWarm: false, failure: 'ended by SIGSEGV' },
	};
	const value = Buffer.from(JSON.stringify({ version: '0.5.0', device: 'RTX', findings }));
	await store.write([{ type: 'put', key: 'engine/slot/13', value }]);
	return store;
}

test('a stored failure holds until the worker or the card changes', async () => {
	const first = async (change) => (await world({ ...GPU, store: await storeWithFailure(), ...change })).prove();
	assert.equal(await first({}), 'bellperson');
	assert.equal(await first({ version: '0.6.0' }), 'sppark');
	assert.equal(await first({ device: 'A100' }), 'sppark');
});

test('a start without the GPU does not erase the choice', async () => {
	const store = await storeWithFailure();
	const driverless = await world({ store });
	driverless.does.own = failed('no-gpu');
	assert.equal(await driverless.prove(), 'own !');
	const repaired = await world({ ...GPU, store });
	assert.equal(await repaired.prove(), 'bellperson');
});

test('a failed engine is tried again with backoff, and its alarm clears', async () => {
	const { prove, idle, does, clock, alarm, alarms, row } = await world();
	does.own = failed('proof-failed');
	assert.deepEqual([await prove(), await prove(), await idle()], ['own stock', 'stock', []]);
	assert.deepEqual(alarms.at(-1), { type: 'own-prover', slot: 'slot', proofType: 13, failure: alarm() });
	assert.match(`${row().engine} ${row().reason}`, /^stock the built-in prover failed: it says proof-failed/);
	clock.advance(MINUTE);
	assert.deepEqual(await idle(), ['own !']);
	does.own = 1;
	clock.advance(3 * MINUTE);
	assert.deepEqual(await idle(), []);
	clock.advance(MINUTE);
	assert.deepEqual([await idle(), alarm(), await prove()], [['own'], null, 'own']);
});

test('a failed vector arithmetic yields to blst, also without memory for rust-fil-proofs', async () => {
	const { prove, idle, does, alarm, row } = await world({ arithmetic: 'ifma', memory: 'low' });
	assert.deepEqual([await prove(), await idle(), row().arithmetic], ['own', [], 'ifma']);
	does.own = failed('proof-failed');
	assert.deepEqual([await prove(), await prove(), row().arithmetic], ['own blst', 'blst', 'blst']);
	assert.match(alarm(), /built-in prover failed/);
	const scalar = await world({ arithmetic: 'blst' });
	scalar.does.own = failed('proof-failed');
	assert.equal(await scalar.prove(), 'own stock');
});

test('a stored failure holds only for the arithmetic that failed', async () => {
	const store = new MemoryStore();
	const before = await world({ arithmetic: 'avx2', store });
	before.does.own = failed('proof-failed');
	await before.prove();
	assert.equal(await (await world({ arithmetic: 'avx2', store })).prove(), 'blst');
	assert.equal(await (await world({ arithmetic: 'blst', store })).prove(), 'own');
});

test('a proof whose chunk blst repeated raises the alarm, and the arithmetic returns after a clean trial', async () => {
	const { prove, idle, does, clock, alarm, row } = await world({ arithmetic: 'avx2' });
	does.own = { alarm: 'a wrong sum' };
	assert.deepEqual([await prove(), await prove()], ['own', 'blst']);
	clock.advance(MINUTE);
	assert.deepEqual([await idle(), alarm()], [['own'], 'the built-in prover failed: a wrong sum']);
	does.own = 5;
	clock.advance(4 * MINUTE);
	assert.deepEqual([await idle(), alarm(), await prove(), row().arithmetic], [['own'], null, 'own', 'avx2']);
});

test('a failure outlives a restart, which repeats the trial at once', async () => {
	const first = await world();
	first.does.own = failed('panic');
	await first.prove();
	const { prove, idle, alarm } = await world({ store: first.store });
	assert.deepEqual([await prove(), alarm(), await idle(), alarm()], ['stock', first.alarm(), ['own'], null]);
});

test('bad files and input are not the fault of the engine', async () => {
	const { prove, does, alarm, row } = await world();
	for (const code of ['bad-params', 'no-params', 'bad-vanilla', 'spool']) {
		does.own = failed(code);
		assert.equal(await prove(), 'own !');
	}
	Object.assign(does, { own: failed('proof-failed'), stock: 'wrong' });
	assert.deepEqual([await prove(), alarm(), row().engine], ['own stock', null, 'own']);
});

test('the second crash or hang in a row moves the work to the next engine', async () => {
	const { prove, does, alarm } = await world();
	for (const deed of [crash, 1, crash]) {
		does.own = deed;
		assert.match(await prove(), /^own/);
	}
	does.own = 'hangs';
	const hung = new AbortController();
	const proving = prove(undefined, hung.signal);
	hung.abort(new PosterError('prover-hung', 'no progress'));
	assert.deepEqual([await proving, alarm(), await prove()], ['own !', null, 'stock']);
	assert.match(alarm(), /hung/);
});

test('a lack of memory never moves the work to rust-fil-proofs, which needs more', async () => {
	const cause = new PosterError('native-exited', 'ended by SIGKILL', { meta: { signal: 'SIGKILL' } });
	const killed = new PosterError('prover-crashed', 'died', { cause });
	// The text is that of `ProveError::Memory`.
	const refused = new PosterError('prover-failed', 'cannot allocate 4294967296 bytes of memory', {
		meta: { code: 'proof-failed' },
	});
	for (const options of [{}, { arithmetic: 'avx2' }, GPU, { timed: STOCK_TIMED }]) {
		for (const error of [killed, refused]) {
			const { prove, does } = await world(options);
			const healthy = { ...does };
			Object.assign(does, { own: error, blst: error, bellperson: error, sppark: error });
			for (let i = 0; i < 6; i++) assert.doesNotMatch(await prove(), /stock/);
			Object.assign(does, healthy);
			assert.doesNotMatch(await prove({ spareMs: 0 }), /stock|!/);
		}
	}
});

test("after two crashes blst's arithmetic is next, and rust-fil-proofs only after two more", async () => {
	const { prove, does } = await world({ arithmetic: 'avx2' });
	Object.assign(does, { own: crash, blst: crash });
	for (const engine of ['own !', 'own !', 'blst !', 'blst !', 'stock']) assert.equal(await prove(), engine);
});

test('with low memory the fallback is the other set of kernels, or none', async () => {
	const gpu = await world({ ...GPU, memory: 'low' });
	await gpu.idle();
	gpu.does.sppark = failed('proof-failed');
	assert.deepEqual([await gpu.prove(), await gpu.prove()], ['sppark bellperson', 'bellperson']);
	const cpu = await world({ memory: 'low' });
	cpu.does.own = failed('proof-failed');
	assert.deepEqual([await cpu.prove(), await cpu.prove(), cpu.alarm()], ['own !', 'own !', null]);
});

test('after a device error, untried kernels get the job only with time for another slot', async () => {
	const { prove, does } = await world(GPU);
	Object.assign(does, { sppark: failed('gpu-fallback'), bellperson: failed('proof-failed') });
	assert.deepEqual([await prove({ spareMs: 0 }), await prove()], ['sppark !', 'sppark bellperson !']);
});

test('an engine that has failed gets the job if rust-fil-proofs would be too late', async () => {
	const ownTimed = { engine: 'own', device: 'cpu', whole: { p50Ms: 2 * MINUTE } };
	for (const timed of [ownTimed, { ...STOCK_TIMED, whole: { p50Ms: 12 * MINUTE } }]) {
		const { prove, does } = await world({ timed });
		does.own = failed('panic');
		assert.deepEqual([await prove(), await prove({ leftMs: 20 * MINUTE })], ['own stock', 'stock']);
		does.own = 1;
		assert.equal(await prove({ leftMs: 5 * MINUTE }), 'own');
	}
});

test('an engine that has failed gets the job if rust-fil-proofs fails or keeps crashing', async () => {
	const { prove, does } = await world();
	does.own = failed('panic');
	await prove();
	Object.assign(does, { own: 1, stock: crash });
	assert.deepEqual([await prove(), await prove(), await prove()], ['stock !', 'stock !', 'own']);
	Object.assign(does, { own: failed('panic'), stock: 1 });
	await prove();
	Object.assign(does, { own: 1, stock: failed('proof-failed') });
	assert.equal(await prove(), 'stock own');
});

test('a card whose memory was full keeps its best kernels', async () => {
	const { prove, idle, does, alarm } = await world(GPU);
	await idle();
	Object.assign(does, { sppark: failed('gpu-fallback'), bellperson: failed('gpu-fallback') });
	for (let attempt = 0; attempt < 5; attempt++) await prove();
	Object.assign(does, { sppark: 1, bellperson: 9 });
	assert.deepEqual([await prove(), alarm()], ['sppark', null]);
});
