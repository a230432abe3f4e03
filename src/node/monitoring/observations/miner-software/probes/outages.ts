/** Shares for which miners the software cannot do all its work. Standby acts on this before any alarm is raised. */

import { z } from 'zod';
import { Bitfield, unionOf } from '../../../../../domain/bitfield.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { bitfield } from '../../../../base/messaging/fields.ts';
import type { SharedValues, ValueType } from '../../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../../base/node-base.ts';

/** The runs of sector numbers in the two sets of `Skips`. Together they fit in one statement. */
const CERTAIN_RUNS = 3_000;
const POSSIBLE_RUNS = 1_000;

/** The sectors that the proofs of the running software will skip. */
const Skips = z.object({
	certain: bitfield(Number.MAX_SAFE_INTEGER),
	/** Those sectors, and all others that it may skip. Only releases before 0.13 read this. */
	possible: bitfield(Number.MAX_SAFE_INTEGER),
	/** It skips at most this many. `possible` has more if it was simplified to fit. */
	count: z.int(),
});
export type Skips = z.infer<typeof Skips>;

/**
 * Exists from the first probe that finds a miner's software unable to do all its work. It has no sectors if the software
 * sends no proofs. The subject is the miner's actor id.
 */
const OUTAGES: ValueType<Skips> = {
	name: 'software-outage',
	schema: Skips,
	// A member that dies during an outage cannot report the repair, so its statement must expire soon.
	epochs: 60,
	renew: true,
};

type Values = Pick<SharedValues, 'list'>;

export function hasFailedProbe(values: Values, miner: ActorId): boolean {
	return values.list(OUTAGES).some(({ subject }) => subject === String(miner));
}

/** True while the probes show that the miner's software can send no proof at all. */
export function isDown(values: Values, miner: ActorId): boolean {
	return hasFailedProbe(values, miner) && sharedSkips(values, miner).count === 0;
}

/** Fits the sets into one statement. That can only remove sectors from `certain`, and only add some to `possible`. */
export function skipsOf(certain: Bitfield, possible = certain): Skips {
	const { bounds, size } = possible;
	return {
		certain: Bitfield.ofBounds(certain.bounds.slice(0, 2 * CERTAIN_RUNS)),
		// The last run that fits is extended to the end of the set.
		possible: Bitfield.ofBounds(bounds.filter((_, i) => i < 2 * POSSIBLE_RUNS - 1 || i === bounds.length - 1)),
		count: size,
	};
}

/** What a miner's running software will skip, because a machine that it needs is down. */
export function sharedSkips(values: Values, miner: ActorId): Omit<Skips, 'possible'> {
	const all = values.list(OUTAGES).flatMap(({ subject, value }) => (subject === String(miner) ? value : []));
	return {
		certain: unionOf(all.map(({ certain }) => certain)),
		count: Math.max(0, ...all.map(({ count }) => count)),
	};
}

export function publishOutages(
	{ core, values }: Needs<'core' | 'values'>,
	skippedByMiner: ReadonlyMap<ActorId, Skips>,
): void {
	for (const { author, subject } of values.list(OUTAGES)) {
		if (author === core.self && !skippedByMiner.has(Number(subject) as ActorId)) values.retract(OUTAGES, subject);
	}
	for (const [miner, skips] of skippedByMiner) values.publish(OUTAGES, String(miner), skips);
}
