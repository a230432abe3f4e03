/**
 * The requests that this node has answered with a proof. The other members cannot always see that for themselves: a
 * shadow proof answers at once, and any request can end before they have verified its proof.
 */
import { z } from 'zod';
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { count } from '../../base/messaging/bounds.ts';
import { hash, miner, proofType } from '../../base/messaging/fields.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';

const Answered = z.object({ miner, proofType, randomness: hash, sectorCount: count, sectorRoot: hash });
export type Answered = z.infer<typeof Answered>;

/** The subject is the miner's address. The value has the requests of its latest challenge, and outlasts that deadline. */
export const ANSWERED: ValueType<Answered[]> = {
	name: 'answered',
	schema: z.array(Answered),
	epochs: 90,
	renew: false,
};

export function answerPublisher(values: Pick<SharedValues, 'publish'>): (request: Answered) => void {
	const latest = new Map<ActorId, Answered[]>();
	return (request) => {
		const earlier = (latest.get(request.miner) ?? []).filter(
			({ randomness, sectorRoot }) => randomness === request.randomness && sectorRoot !== request.sectorRoot,
		);
		const all = [...earlier, request].slice(-limits.openRequests);
		latest.set(request.miner, all);
		values.publish(ANSWERED, minerAddress(request.miner), all);
	};
}
