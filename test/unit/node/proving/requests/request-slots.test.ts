import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { expected, PosterError } from '../../../../../src/domain/errors.ts';
import { RequestSlots } from '../../../../../src/node/proving/requests/request-slots.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { supervised } from '../../../../support/supervised.ts';

const MINUTE_MS = 60_000;
const slotOf = (name) => ({ name, miners: null, proofTypes: [13] });
const failure = (code, meta = {}) => new PosterError(code, 'test', { meta });

async function prover({ store = new MemoryStore(), timedMs } = {}) {
	const clock = new ManualClock();
	const core = {
		nameOf: () => 'p',
		shortEpochMs: () => 30_000,
		slots: () => [slotOf('gpu')],
		reserveSlots: () => [slotOf('cpu')],
		members: () => [{ id: 'p', slots: 9, isUp: true, isReachable: true }],
		longEpochMs: () => 30_000,
	};
	const published = new Map();
	const values = {
		publish: ({ schema }, subject, value) => published.set(subject, schema.encode(value)),
		list: () => [...published].map(([subject, value]) => ({ author: 'p', subject, value })),
	};
	const workers = [{ name: 'gpu' }, { name: 'cpu' }];
	const { supervisors, verifier, proofTimes, alarms } = await supervised(workers, { clock, core, store });
	if (timedMs) await proofTimes.learn('gpu', 13, { ms: timedMs, phaseMs: {}, device: 'GPU' });
	const slots = new RequestSlots(core, values, supervisors);
	const state = () => {
		slots.advertise(undefined);
		return slots.offer('window', 13, 1000).state;
	};
	const prove = async ({ name = 'gpu', minutes = 2, ok = true, error, abort, permille, job, use } = {}) => {
		const run = async (_job, onPhase) => {
			clock.advance(minutes * MINUTE_MS);
			if (permille) onPhase({ phase: 'prove', state: 'progress', permille });
			if (error ?? abort) throw error ?? failure('prover-cancelled');
			return { proof: new Uint8Array(192) };
		};
		verifier.verifyPost = async () => (ok === null ? Promise.reject(failure('verifier-unavailable')) : { ok });
		const signal = abort ? AbortSignal.abort(failure(abort)) : new AbortController().signal;
		const purpose = { kind: 'partition', attempts: 0, usualMs: null, fitMs: 35 * MINUTE_MS, ...use };
		supervisors.of(name).slot.prove = run;
		const order = { job: { statement: { proofType: 13 }, ...job }, purpose, signal };
		await supervisors.of(name).prove(order).catch(expected);
		clock.advance(1);
		await settle();
		return state();
	};
	return { core, store, slots, published, state, prove, alarms };
}

test("only a slot's own fault withdraws it, also after a restart, and callers without a fallback keep it", async () => {
	const { prove, state, store, slots } = await prover();
	assert.equal(state(), 'untested');
	for (const [expected, proof] of [
		['withdrawn', { ok: false }],
		['withdrawn', { minutes: 36 }],
		['withdrawn', { error: failure('prover-failed', { code: 'bad-params' }) }],
		['offered', { error: failure('prover-crashed') }],
		['offered', { error: failure('prover-unavailable') }],
		['offered', { ok: null }],
		['withdrawn', { abort: 'prover-hung' }],
		['withdrawn', { abort: 'prover-cancelled', minutes: 9 }],
		['offered', { abort: 'prover-cancelled', minutes: 1 }],
		['offered', { abort: 'prover-cancelled', minutes: 9, permille: 900 }],
		['withdrawn', { abort: 'prover-cancelled', minutes: 5, permille: 100 }],
		['offered', { abort: 'prover-cancelled', minutes: 5, permille: 200 }],
		['offered', { error: failure('prover-failed', { code: 'bad-vanilla' }) }],
		['offered', { ok: false, job: { isTrial: true } }],
	]) {
		const states = [await prove(), await prove(proof), (await prover({ store })).state()];
		assert.deepEqual(states, ['offered', expected, expected], JSON.stringify(proof));
		assert.equal(slots.count('window', [13]), 1);
	}
});

test('the second crash in a row withdraws a slot until a proof verifies', async () => {
	const { prove } = await prover();
	const crash = { error: failure('prover-crashed') };
	const states = [];
	for (const proof of [{}, crash, {}, crash, crash, {}]) states.push(await prove(proof));
	assert.deepEqual(states, ['offered', 'offered', 'offered', 'offered', 'withdrawn', 'offered']);
});

test('a slot that was too slow for a late request returns once it is fast enough for a timely one', async () => {
	const { prove, alarms } = await prover({ timedMs: MINUTE_MS });
	assert.equal(await prove({ minutes: 3, use: { isRequest: true, fitMs: MINUTE_MS } }), 'withdrawn');
	assert.equal(await prove({ minutes: 18, use: { kind: 'sample' } }), 'withdrawn');
	assert.equal(await prove({ minutes: 2, use: { kind: 'sample' } }), 'offered');
	assert.deepEqual(alarms.list(), []);
});

test("a slot's alarm keeps the released code of an invalid proof, and a later hang makes it critical", async () => {
	const { prove, alarms } = await prover();
	await prove({ ok: false });
	assert.equal(alarms.list()[0].facts.code, 'own-proof-does-not-verify');
	await prove({ abort: 'prover-hung' });
	await prove({ error: failure('prover-crashed') });
	assert.equal(alarms.list()[0].facts.severity, 'critical');
});

test('the best case gets the median time of each slot, and of a reserve slot that is not offered', async () => {
	const { prove, slots } = await prover({ timedMs: 3 * MINUTE_MS });
	await prove({ minutes: 9 });
	await prove({ name: 'cpu', minutes: 20 });
	const minutes = (allowed) =>
		slots
			.windowSlotsOf({ id: 'p', slots: allowed, roles: ['prover'], miners: [] })
			.map(({ proofMs }) => proofMs({ miner: 1000, proofType: 13 }) / MINUTE_MS);
	assert.deepEqual([minutes(2), minutes(1), minutes(0)], [[3, 20], [3, 20], []]);
});

test('saved timings count without a sample', async () => {
	assert.equal((await prover({ timedMs: MINUTE_MS })).state(), 'offered');
	assert.equal((await prover({ timedMs: 36 * MINUTE_MS })).state(), 'withdrawn');
});

test('a reserve slot counts only in place of the other slots, and only if it is fast enough', async () => {
	const { prove, core, state, slots } = await prover();
	await prove({ ok: false });
	assert.deepEqual([await prove({ name: 'cpu', minutes: 20 }), slots.count('window', [13])], ['offered', 1]);
	core.slots = () => [];
	assert.deepEqual([state(), slots.count('window', [13])], ['offered', 1]);
	assert.deepEqual([await prove({ name: 'cpu', minutes: 40 }), slots.count('window', [13])], ['absent', 0]);
});
