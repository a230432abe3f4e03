/** A check of the file system. Callers share the running call, so that calls to a hung disk do not pile up. */

import { raceSignal } from 'race-signal';
import type { Diagnosis } from '../../../../domain/alarms.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import type { Attempt } from './step.ts';

export class DiskCheck<T> {
	readonly #clock: Clock;
	readonly #check: () => Promise<T>;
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
