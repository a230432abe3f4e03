/** Compliance tests for the Clock port. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../src/ports/clock.ts';

export interface ClockHarness {
	readonly clock: Clock;
	/** Resolves once the time has passed and due timers have fired. */
	readonly pass: (ms: number) => Promise<void>;
}

const STEP_MS = 20;
const NEVER_MS = 60_000;

export function clockCompliance(name: string, open: () => ClockHarness): void {
	const rule = (what: string, run: (harness: ClockHarness) => Promise<void>): void => {
		test(`${name}: ${what}`, () => run(open()));
	};

	rule('time advances in whole milliseconds', async ({ clock, pass }) => {
		const now = clock.now();
		await pass(STEP_MS);
		assert.ok(Number.isInteger(now) && Number.isInteger(clock.wallMs()));
		// Timers of Node may come a millisecond early.
		assert.ok(clock.now() >= now + STEP_MS - 1);
	});

	rule('timers fire once, in order and never early', async ({ clock, pass }) => {
		const ran: string[] = [];
		clock.after(2 * STEP_MS, () => ran.push('second'));
		clock.after(STEP_MS, () => ran.push('first'));
		assert.deepEqual(ran, []);
		await pass(3 * STEP_MS);
		await pass(STEP_MS);
		assert.deepEqual(ran, ['first', 'second']);
	});

	rule('a cancelled timer does not fire, even if an earlier timer cancels it', async ({ clock, pass }) => {
		const ran: string[] = [];
		clock.after(STEP_MS, () => ran.push('at once'))();
		const cancel = clock.after(2 * STEP_MS, () => ran.push('late'));
		clock.after(STEP_MS, cancel);
		await pass(3 * STEP_MS);
		cancel();
		assert.deepEqual(ran, []);
	});

	rule('the next turn comes after the callbacks of promises', async ({ clock, pass }) => {
		const ran: string[] = [];
		const turn = clock.nextTurn().then(() => ran.push('turn'));
		await Promise.resolve().then(() => ran.push('promise'));
		await Promise.all([pass(0), turn]);
		assert.deepEqual(ran, ['promise', 'turn']);
	});

	rule('a sleep ends after its time', async ({ clock, pass }) => {
		const abort = new AbortController();
		const slept = Promise.all([clock.sleep(0), clock.sleep(STEP_MS, abort.signal)]);
		await pass(2 * STEP_MS);
		await slept;
		abort.abort();
	});

	rule("an aborted sleep rejects with the signal's reason", async ({ clock }) => {
		const reason = new Error('mine');
		await assert.rejects(clock.sleep(NEVER_MS, AbortSignal.abort(reason)), reason);
		const later = new AbortController();
		const slept = clock.sleep(NEVER_MS, later.signal);
		later.abort(reason);
		await assert.rejects(slept, reason);
	});
}
