/**
 * Finds the proofs that the mesh cannot make for an attached lotus-miner, although it has slots that work. The adapter
 * then disconnects, so that Lotus uses its own prover (proving/requests/request-slots.ts).
 */
import type { ActorId } from '../../../domain/ids.ts';
import type { Member } from '../observations/members/members.ts';
import { MinerPath, WINNING } from './path/miner-path.ts';
import type { Situation } from './path/situation.ts';

type Kinds = readonly ('window' | 'winning')[];

export function shortfallsOf(situation: Situation): ReadonlyMap<ActorId, Kinds> {
	return new Map(situation.miners.map((miner) => [miner, brokenKinds(new MinerPath(situation, miner))]));
}

/** A prover needs its spool and its verifier for each proof, and this node verifies the proof again. */
function brokenKinds(path: MinerPath): Kinds {
	const self = path.situation.members.find((member) => member.self);
	if (self !== undefined && path.faults('verifier', self).length > 0) return ['window', 'winning'];
	const isBroken = (prover: Member): boolean =>
		path.faults('spool', prover).length > 0 || path.faults('verifier', prover).length > 0;
	const provers = path.members('prover').filter(({ state }) => state === 'up');
	const byKind = { window: provers, winning: provers.filter((one) => path.rehearsedSlots(one).includes(WINNING)) };
	return (['window', 'winning'] as const).filter((kind) => byKind[kind].length > 0 && byKind[kind].every(isBroken));
}
