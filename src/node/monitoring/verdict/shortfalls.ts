/**
 * Finds what holds up the proofs for an attached lotus-miner besides the slots: broken parts, and the time to read the
 * sectors. The adapter decides from that whether Lotus should use its own prover (proving/requests).
 */
import type { ActorId } from '../../../domain/ids.ts';
import type { Shortfall } from '../../proving/requests/request-slots.ts';
import type { Member } from '../observations/members/members.ts';
import { MinerPath, WINNING } from './path/miner-path.ts';
import type { Situation } from './path/situation.ts';
import { ReadSchedule } from './planning/reading.ts';

export function shortfallsOf(situation: Situation): ReadonlyMap<ActorId, Shortfall> {
	const reads = new ReadSchedule(situation.members.filter(({ state }) => state === 'up').map(({ name }) => name));
	const shortfallOf = (path: MinerPath): Shortfall => ({
		broken: brokenKinds(path),
		readMs: (close) => {
			const deadline = path.summary?.deadlines.find((one) => one.close === close);
			return path.summary && deadline ? reads.aloneMs(path.summary, deadline, 1) : 0;
		},
	});
	return new Map(situation.miners.map((miner) => [miner, shortfallOf(new MinerPath(situation, miner))]));
}

/** A prover needs its spool and its verifier for each proof, and this node verifies the proof again. */
function brokenKinds(path: MinerPath): Shortfall['broken'] {
	const self = path.situation.members.find((member) => member.self);
	if (self !== undefined && path.faults('verifier', self).length > 0) return ['window', 'winning'];
	const isBroken = (prover: Member): boolean =>
		path.faults('spool', prover).length > 0 || path.faults('verifier', prover).length > 0;
	const provers = path.members('prover').filter(({ state }) => state === 'up');
	const byKind = { window: provers, winning: provers.filter((one) => path.rehearsedSlots(one).includes(WINNING)) };
	return (['window', 'winning'] as const).filter((kind) => byKind[kind].length > 0 && byKind[kind].every(isBroken));
}
