/**
 * Times the `find` step of a partition: from this node's claim until it first asks a storage node for vanilla proofs.
 * compose/effects.ts reports both moments.
 */
import type { Decision } from '../../../core/api.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import type { MonoMs, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { StepTimes } from './step-times.ts';

export class LookupTimer {
	readonly #clock: Clock;
	readonly #times: StepTimes;
	readonly #claimed = new Map<WorkId, MonoMs>();

	constructor(clock: Clock, times: StepTimes) {
		this.#clock = clock;
		this.#times = times;
	}

	decided({ name, work }: Decision): void {
		if (work === undefined || (name !== 'claim' && name !== 'takeover' && name !== 'hedge')) return;
		setBounded(this.#claimed, work, this.#clock.now(), limits.slots);
	}

	found(work: WorkId): void {
		const claimedMs = this.#claimed.get(work);
		if (claimedMs === undefined) return;
		this.#claimed.delete(work);
		this.#times.set(work, 'find', this.#clock.now() - claimedMs);
	}
}
