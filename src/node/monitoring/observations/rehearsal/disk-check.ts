/**
 * Runs a check of the file system with a timeout. A call to a hung disk cannot be cancelled, so a new call for each
 * retry would pile up.
 *
 * Invariant: at most one call of the check runs at a time, and all callers share its result.
 *
 * Example: the spool's mount hangs. The first attempt returns `hung` after its 90 s. The second starts no new call but
 * waits for the same one, and gets its result if the mount comes back in time.
 */

import { raceSignal } from 'race-signal';
import type { Diagnosis } from '../../../../domain/monitoring/alarms.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import type { Attempt } from './step.ts';

export class DiskCheck<T> {
	readonly #clock: Clock;
	readonly #check: () => Promise<T>;
	/** The call in progress. It stays set until the call ends, even after every caller has timed out. */
	#running: Promise<T> | undefined;

	constructor(clock: Clock, check: () => Promise<T>) {
		this.#clock = clock;
		this.#check = check;
	}

	/** Returns `hung` if the attempt ends first. */
	run(attempt: Attempt): Promise<T | 'hung'> {
		this.#running ??= this.#check().finally(() => {
			this.#running = undefined;
		});
		const running = this.#running;
		return withTimeout(this.#clock, attempt, (signal) =>
			raceSignal(running, signal).catch((error: unknown) => (signal.aborted ? 'hung' : Promise.reject(error))),
		);
	}
}

export function hungFacts(path: string): Diagnosis {
	return {
		reason: `${path} does not respond`,
		advice: `Restore the disk or mount of ${path}. \`dmesg\` shows its errors.`,
	};
}
