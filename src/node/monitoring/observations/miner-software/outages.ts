/** Shares for which miners the software cannot do all its work. Standby acts on this before any alarm is raised. */

import { z } from 'zod';
import { Bitfield, unionOf } from '../../../../domain/bitfield.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { bitfield } from '../../../base/messaging/fields.ts';
import type { SharedValues, ValueType } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';

/** This many runs of sector numbers fit in one statement. */
const MAX_RUNS = 5_000;

/**
 * Exists from the first probe that finds a miner's software unable to do all its work. `skipped` are the sectors that
 * its proofs will skip, and is empty if it sends none. The subject is the miner's actor id.
 */
const OUTAGES: ValueType<{ skipped: Bitfield }> = {
	name: 'software-outage',
	schema: z.object({ skipped: bitfield(Number.MAX_SAFE_INTEGER) }),
	epochs: limits.operationsEpochs,
	renew: true,
};

type Values = Pick<SharedValues, 'list'>;

export function hasFailedProbe(values: Values, miner: ActorId): boolean {
	return values.list(OUTAGES).some(({ subject }) => subject === String(miner));
}

/** Finds the sectors that a miner's running software will skip, because a machine that it needs for them is down. */
export function skippedSectorsIn(values: Values): (miner: ActorId) => Bitfield {
	return (miner) =>
		unionOf(values.list(OUTAGES).flatMap(({ subject, value }) => (subject === String(miner) ? value.skipped : [])));
}

export function publishOutages(
	{ core, values }: Needs<'core' | 'values'>,
	skippedByMiner: ReadonlyMap<ActorId, Bitfield>,
): void {
	for (const { author, subject } of values.list(OUTAGES)) {
		if (author === core.self && !skippedByMiner.has(Number(subject) as ActorId)) values.retract(OUTAGES, subject);
	}
	for (const [miner, sectors] of skippedByMiner)
		values.publish(OUTAGES, String(miner), { skipped: Bitfield.ofBounds(sectors.bounds.slice(0, 2 * MAX_RUNS)) });
}
