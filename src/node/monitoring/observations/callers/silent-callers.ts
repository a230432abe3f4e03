/** The miners whose caller requests no proofs. A miss, a new deadline or a restart of this node repairs nothing. */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { CALLERS as KINDS } from '../../../../compat/adapter-list.ts';
import type { ChallengeView } from '../../../../core/api.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { ValueType } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';
import { PROGRAMS } from './callers.ts';

const SilentCaller = z.object({
	caller: z.enum(KINDS),
	/** The first deadline that was not requested. It may be that of another miner of the same caller. */
	miner: z.string(),
	deadline: z.int(),
	close: z.int(),
	isStandby: z.boolean(),
});
export type SilentCaller = z.infer<typeof SilentCaller>;

/** The subject is the miner's actor id. Only the author reads it. */
const SILENCE: ValueType<SilentCaller> = {
	name: 'silent-caller',
	schema: SilentCaller,
	epochs: limits.incidentEpochs,
	renew: true,
};

export class SilentCallers {
	readonly #node: Needs<'core' | 'values'>;
	/** Null once it has ended. The stored values follow a step later. */
	readonly #known = new Map<ActorId, SilentCaller | null>();

	constructor(node: Needs<'core' | 'values'>) {
		this.#node = node;
	}

	list(): ReadonlyMap<ActorId, SilentCaller> {
		const { core, values } = this.#node;
		for (const { author, subject, value } of values.list(SILENCE)) {
			const miner = author === core.self ? actorId(Number(subject)) : undefined;
			if (miner !== undefined && !this.#known.has(miner)) this.set(miner, value);
		}
		return new Map(this.#known.entries().flatMap(([miner, one]) => (one ? [[miner, one] as const] : [])));
	}

	set(miner: ActorId, silence: SilentCaller | null): void {
		if (isDeepStrictEqual(silence, this.#known.get(miner))) return;
		this.#known.set(miner, silence);
		if (silence === null) this.#node.values.retract(SILENCE, `${miner}`);
		else this.#node.values.publish(SILENCE, `${miner}`, silence);
	}
}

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
