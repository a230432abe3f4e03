/** What each member's probes of the miner software have found. */
import { z } from 'zod';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { SharedValues, ValueType } from '../../../base/messaging/shared-values.ts';

/** By part: the miners for which the member's last probe passed. */
export const PASSED_PROBES: ValueType<Record<string, number[]>> = {
	name: 'software-probes',
	schema: z.record(z.string(), z.array(z.int())),
	epochs: limits.operationsEpochs,
	renew: true,
};

export type HasPassed = (member: NodeId, part: string, miner: ActorId) => boolean;

/** A member's last result outlasts its process, so the caller must check that the member is up. */
export function passedProbesIn(values: Pick<SharedValues, 'list'>): HasPassed {
	const byMember = new Map(values.list(PASSED_PROBES).map(({ author, value }) => [author, value]));
	return (member, part, miner) => byMember.get(member)?.[part]?.includes(miner) ?? false;
}
