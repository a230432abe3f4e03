import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { JudgedSlot } from '../../../../../src/node/proving/prover/judged-slot.ts';
import { SlotResults } from '../../../../../src/node/proving/prover/slot-results.ts';
import { RequestSlots } from '../../../../../src/node/proving/requests/request-slots.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { silentLog as log } from '../../../../support/silent-log.ts';
import { strictTasks } from '../../../../support/tasks.ts';

const MINUTE_MS = 60_000;
const slotOf = (name) => ({ name, miners: null, proofTypes: [13] });
const failure = (code, meta = {}) => new PosterError(code, 'test', { meta });

async function prover({ store = new MemoryStore(), timedMs } = {}) {
	const clock = new ManualClock();
	const core = {
		config: { spareSlots: [{ slot: 'spare', spareOf: 'gpu' }] },
		slots: () => ['gpu', 'spare'].map(slotOf),
		reserveSlots: () => [slotOf('cpu')],
		members: () => [{ id: 'p', slots: 9, isUp: true, isReachable: true }],
		longEpochMs: () => 30_000,
	};
	const published = new Map();
	const values = {
		publish: ({ schema }, subject, value) => published.set(subject, schema.encode(value)),
		list: () => [...published].map(([subject, value]) => ({ author: 'p', subject, value })),
	};
	const ports = { clock, log, core, store, tasks: strictTasks(clock) };
	const results = await SlotResults.load({
		...ports,
		config: {},
		proofTimes: { whole: () => timedMs && { p95Ms: timedMs } },
	});
	const slots = new RequestSlots(core, values, results);
	const state = () => {
		slots.advertise(undefined);
		return slots.offer('window', 13, 1000).state;
	};
	const prove = async ({ name = 'gpu', minutes = 2, ok = true, error, abort, permille, job } = {}) => {
		const run = async (_job, onPhase) => {
			clock.advance(minutes * MINUTE_MS);
			if (permille) onPhase({ phase: 'prove', state: 'progress', permille });
			if (error ?? abort) throw error ?? failure('prover-cancelled');
			return {};
		};
		const verifier = { verifyPost: async () => ({ ok }) };
		const signal = abort ? AbortSignal.abort(failure(abort)) : new AbortController().signal;
		const slot = new JudgedSlot({ name, prove: run }, { ...ports, results, verifier });
		await Promise.allSettled([slot.prove({ statement: { proofType: 13 }, ...job }, () => undefined, signal)]);
		clock.advance(1);
		await settle();
		return state();
	};
	return { core, store, slots, published, state, prove };
}

test("only a slot's own fault withdraws it, also after a restart, and callers without a fallback keep it", async () => {
	const { prove, state, store, slots } = await prover();
	assert.equal(state(), 'untested');
	for (const [expected, proof] of [
		['withdrawn', { ok: false }],
		['withdrawn', { name: 'spare', ok: false }],
		['withdrawn', { minutes: 36 }],
		['withdrawn', { error: failure('prover-failed', { code: 'bad-params' }) }],
		['withdrawn', { error: failure('prover-crashed') }],
		['withdrawn', { abort: 'prover-hung' }],
		['withdrawn', { abort: 'prover-cancelled', minutes: 9 }],
		['offered', { abort: 'prover-cancelled', minutes: 5 }],
		['offered', { abort: 'prover-cancelled', minutes: 9, permille: 900 }],
		['withdrawn', { abort: 'prover-cancelled', minutes: 5, permille: 100 }],
		['offered', { abort: 'prover-cancelled', minutes: 5, permille: 200 }],
		['offered', { abort: 'prover-cancelled', minutes: 40, job: { background: true } }],
		['offered', { error: failure('prover-failed', { code: 'bad-vanilla' }) }],
		['offered', { error: failure('prover-crashed'), job: { isTrial: true } }],
	]) {
		const states = [await prove(), await prove(proof), (await prover({ store })).state()];
		assert.deepEqual(states, ['offered', expected, expected], JSON.stringify(proof));
		assert.equal(slots.count('window', [13]), 2);
	}
});

test('the saved timings and the advertised slots of an earlier release count', async () => {
	assert.equal((await prover({ timedMs: MINUTE_MS })).state(), 'offered');
	const { state, slots, published } = await prover({ timedMs: 36 * MINUTE_MS });
	assert.equal(state(), 'withdrawn');
	published.set('window', [{ proofTypes: [13], miners: null }]);
	assert.deepEqual(
		[13, 14].map((type) => slots.offer('window', type, 1000).state),
		['offered', 'absent'],
	);
});

test('a reserve slot counts only in place of the other slots, and only if it is fast enough', async () => {
	const { prove, core, state, slots } = await prover();
	await prove({ ok: false });
	assert.deepEqual([await prove({ name: 'cpu', minutes: 20 }), slots.count('window', [13])], ['offered', 2]);
	core.slots = () => [];
	assert.deepEqual([state(), slots.count('window', [13])], ['offered', 1]);
	assert.deepEqual([await prove({ name: 'cpu', minutes: 40 }), slots.count('window', [13])], ['absent', 0]);
});
