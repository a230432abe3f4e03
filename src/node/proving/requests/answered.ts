/**
 * Tells the mesh which requests of the miner software this node has answered with a proof. Monitoring uses that to tell
 * whether the software has received its proofs. Other members cannot always see it for themselves: a proof that shadow
 * mode has already made answers at once, and any request can end before they have verified its proof.
 */
import { z } from 'zod';
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { count } from '../../base/messaging/bounds.ts';
import { hash, miner, proofType } from '../../base/messaging/fields.ts';
import { expiringValue, type SharedValues } from '../../base/messaging/shared-values.ts';

const Answered = z.object({ miner, proofType, randomness: hash, sectorCount: count, sectorRoot: hash });
export type Answered = z.infer<typeof Answered>;

/**
 * The subject is the miner's address, and the value has the requests of its latest challenge. It outlasts that
 * deadline, which closes 80 epochs after the challenge.
 */
export const ANSWERED = expiringValue('answered', 90, z.array(Answered));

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
