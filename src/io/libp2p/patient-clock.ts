/**
 * The network's timers slow down with the event loop. A handshake or a request needs many turns of the loop, and an
 * overloaded node needs seconds for each turn. With plain timers it would abandon half-done work, blame its peers, and
 * start again, which keeps the overload going.
 */
import type { Clock } from '../../ports/clock.ts';

/**
 * A timer is a chain of this many shorter ones, or fewer if they would be shorter than `STEP_MS`. A step that fires
 * late counts only with its planned length. For example, a timeout of 10 s has 20 steps of 500 ms. If the event loop
 * stalls for 8 s, that uses up one step.
 */
const STEPS = 20;
const STEP_MS = 100;

type Timers = Pick<Clock, 'after'>;

export function patientClock(clock: Clock): Clock {
	return {
		now: () => clock.now(),
		wallMs: () => clock.wallMs(),
		sleep: (ms, signal) => clock.sleep(ms, signal),
		nextTurn: () => clock.nextTurn(),
		...patientTimers(clock),
	};
}

function patientTimers(clock: Timers): Timers {
	return {
		after(ms, run) {
			const stepMs = Math.max(STEP_MS, Math.ceil(ms / STEPS));
			let cancel: () => void;
			const wait = (leftMs: number): void => {
				cancel = leftMs > stepMs ? clock.after(stepMs, () => wait(leftMs - stepMs)) : clock.after(leftMs, run);
			};
			wait(ms);
			return () => cancel();
		},
	};
}

/** For the timeouts of sockets, which always run in real time. */
export const socketClock: Timers = patientTimers({
	after(ms, run) {
		const timer = setTimeout(run, ms);
		return () => clearTimeout(timer);
	},
});

/** Replaces `AbortSignal.timeout`. Disposing the signal stops its timer. */
export function patientTimeout(ms: number): AbortSignal & Disposable {
	const late = new AbortController();
	const cancel = socketClock.after(ms, () => late.abort(new DOMException('The operation timed out', 'TimeoutError')));
	return Object.assign(late.signal, { [Symbol.dispose]: cancel });
}
