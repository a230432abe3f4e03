/** The miners whose caller requests no proofs. A miss, a new deadline or a restart of this node repairs nothing. */
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { CALLERS as KINDS } from '../../../../compat/adapter-list.ts';
import type { ChallengeView } from '../../../../core/api.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { PROGRAMS } from './callers.ts';

export const SilentCaller = z.object({
	caller: z.enum(KINDS),
	/** The first deadline that was not requested. It may be that of another miner of the same caller. */
	miner: z.string(),
	deadline: z.int(),
	close: z.int(),
	isStandby: z.boolean(),
});
export type SilentCaller = z.infer<typeof SilentCaller>;

/** `open` is the miner's open deadline, if it lacks a proof. */
export function silenceFacts(
	id: ActorId,
	silence: SilentCaller,
	open: ChallengeView | undefined,
): Facts<'requests-missing'> {
	const [miner, { name, asking, requestAgain }] = [minerAddress(id), PROGRAMS[silence.caller]];
	const partitions = open?.due.flatMap(({ partition }) => (open.posted?.has(partition) ? [] : partition)) ?? [];
	const waiting = open ? ` Deadline ${open.challenge.deadline} of ${miner} is open and lacks its proof.` : '';
	return {
		miner,
		...(open && { deadline: open.challenge.deadline, close: open.challenge.close }),
		...(silence.isStandby && { severity: 'warning' }),
		title: `${name} does not request its proofs`,
		reason: `${name} has requested no proof for deadline ${silence.deadline} of ${silence.miner}, and none for ${miner} since.${waiting}`,
		advice: [asking(miner), open && requestAgain?.(open.challenge, partitions)].filter(Boolean).join(' '),
	};
}
