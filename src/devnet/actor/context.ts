/** The runtime that the miner actor sees during a call. */

import type { ActorId, Epoch, Hex32 } from '../../domain/ids.ts';
import type { PostStatement, Verification } from '../../ports/verifier.ts';
import type { Policy } from '../policy.ts';
import { ensure, exitCode } from './abort.ts';
import type { Miner } from './state.ts';

export interface CallContext {
	readonly policy: Policy;
	/** Epoch of the including tipset, or of the head during gas estimation. */
	readonly epoch: Epoch;
	readonly caller: ActorId;
	/** PoStChainCommit randomness from tickets. */
	commitRandomness(commitEpoch: number): Hex32;
	/** WindowPoSt challenge randomness of a miner, masked. */
	postChallenge(miner: ActorId, challengeEpoch: number): Hex32;
	/** Rejects only if the verifier fails. An invalid proof resolves to `ok: false`. */
	verify(statement: PostStatement, proof: Uint8Array): Promise<Verification>;
}

/** Aborts unless the caller is the owner, the worker or a control address. */
export function requireControl({ caller }: CallContext, { owner, worker, control }: Miner): void {
	ensure(
		caller === owner || caller === worker || control.includes(caller),
		exitCode.forbidden,
		`caller f0${caller} is not one of supported`,
	);
}
