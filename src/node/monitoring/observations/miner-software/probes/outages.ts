/**
 * When a probe finds that the miner software cannot do all its work, the member publishes an outage for each affected
 * miner, and retracts it after the repair. Standby reads it with `outageOf`, and so can act before any alarm is raised.
 *
 * There are two kinds of outage, with one format:
 *
 * - The software is down, and sends no proofs. The outage lists no sectors.
 * - The software runs, but has lost a machine that serves sectors. The outage lists the sectors that it will skip.
 */

import { z } from 'zod';
import { Bitfield, unionOf } from '../../../../../domain/bitfield.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { bitfield } from '../../../../base/messaging/fields.ts';
import { renewedValue, type SharedValues } from '../../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../../base/node-base.ts';

/** The runs of sector numbers that fit in one statement. */
const CERTAIN_RUNS = 3_000;

/** The sectors that the proofs of the running software will skip. */
const Skips = z.object({
	certain: bitfield(Number.MAX_SAFE_INTEGER),
	/** It skips at most this many. */
	count: z.int(),
});
export type Skips = z.infer<typeof Skips>;

/** Release 0.17 never reads `possible`, but drops an outage that lacks it. So it is sent for as long as 0.17 may join. */
const Outage = Skips.extend({ possible: bitfield(Number.MAX_SAFE_INTEGER).optional() });

/**
 * Exists from the first probe that finds a miner's software unable to do all its work. It has no sectors if the software
 * sends no proofs. The subject is the miner's actor id.
 *
 * A member that dies during an outage cannot report the repair, so its statement must expire soon.
 */
const OUTAGES = renewedValue('software-outage', 60, Outage);

/** A shared value has a size limit, so a large `certain` loses its last runs. `bounds` has each run's start and end. */
export function skipsOf(certain: Bitfield, atMost = certain): Skips {
	const bounds = certain.bounds.slice(0, 2 * CERTAIN_RUNS);
	return { certain: Bitfield.ofBounds(bounds), count: atMost.size };
}

export interface ProbedOutage extends Skips {
	/** The software can send no proof at all. Otherwise it runs, and will skip sectors. */
	readonly isDown: boolean;
}

/** Combines what all members report. Undefined if no probe fails. */
export function outageOf(values: Pick<SharedValues, 'list'>, miner: ActorId): ProbedOutage | undefined {
	const all = values.list(OUTAGES).flatMap(({ subject, value }) => (subject === String(miner) ? value : []));
	if (all.length === 0) return undefined;
	const count = Math.max(...all.map((skips) => skips.count));
	return { certain: unionOf(all.map(({ certain }) => certain)), count, isDown: count === 0 };
}

export function publishOutages(
	{ core, values }: Needs<'core' | 'values'>,
	skippedByMiner: ReadonlyMap<ActorId, Skips>,
): void {
	for (const { author, subject } of values.list(OUTAGES)) {
		if (author === core.self && !skippedByMiner.has(Number(subject) as ActorId)) values.retract(OUTAGES, subject);
	}
	for (const [miner, skips] of skippedByMiner)
		values.publish(OUTAGES, String(miner), { ...skips, possible: Bitfield.empty });
}
