/**
 * Shares which probes of the miner software have passed, so that every member's verdict can use them.
 *
 * Invariant: only a published pass counts. A member that has published nothing has passed nothing.
 *
 * Example: chain-1 publishes `{ 'caller-process': [1000], 'caller-full-node': [] }`. It has confirmed that the
 * software of f01000 runs, but not that its full node works.
 */
import { z } from 'zod';
import type { ActorId, NodeId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { renewedValue, type SharedValues } from '../../../../base/messaging/shared-values.ts';

/** By part: the miners for which one of the member's last two probes passed. */
export const PASSED_PROBES = renewedValue(
	'software-probes',
	limits.operationsEpochs,
	z.record(z.string(), z.array(z.int())),
);

/** A further key of `PASSED_PROBES`: the miners for which a working machine runs WinningPoSt. */
export const MINING = 'mining';

export type HasPassed = (member: NodeId, part: string, miner: ActorId) => boolean;

/** A member's last result stays published after it dies, so also check that the member is up. */
export function passedProbesIn(values: Pick<SharedValues, 'list'>): HasPassed {
	const byMember = new Map(values.list(PASSED_PROBES).map(({ author, value }) => [author, value]));
	return (member, part, miner) => byMember.get(member)?.[part]?.includes(miner) ?? false;
}
