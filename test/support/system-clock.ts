/** The system clock, for tests with real processes and sockets. */

import { limits } from '../../src/domain/limits.ts';
import { createClock } from '../../src/io/observe/clock.ts';
import type { Clock } from '../../src/ports/clock.ts';

export const systemClock: Clock = createClock();

/** A clock that caps every wait at `mostMs`, so that tests reach timeouts quickly. */
export function hurried(mostMs: number): Clock {
	return {
		...systemClock,
		sleep: (ms, signal) => systemClock.sleep(Math.min(ms, mostMs), signal),
		after: (ms, run) => systemClock.after(Math.min(ms, mostMs), run),
	};
}

/** Pauses are short and no timeout ever fires, so a busy machine changes nothing but the test's duration. */
export const patientClock: Clock = { ...hurried(20), after: () => () => undefined };

/** For a libp2p node. It redials and repairs its mesh quickly. Its timeouts stay, because a busy machine needs them. */
export const hurriedClock: Clock = {
	...systemClock,
	after: (ms, run) => (ms < limits.requestReadMs ? hurried(300) : systemClock).after(ms, run),
};
