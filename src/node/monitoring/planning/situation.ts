/** What the plans and the verdict are computed from. */
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { isGranted } from '../../../domain/roster.ts';
import type { Incident } from '../alerts/incident.ts';
import type { MinerSummary } from '../health/api.ts';
import type { Member } from '../inventory/members.ts';
import type { Outcome } from '../rehearsal/evidence.ts';

/** A snapshot of the running mesh. */
export interface Situation {
	readonly epoch: number;
	readonly epochMs: number;
	readonly wallMs: number;
	readonly members: readonly Member[];
	readonly incidents: readonly Incident[];
	/** The roster's miners. */
	readonly miners: readonly ActorId[];
	/** The miners for which the mesh sends no messages. */
	readonly shadowed: readonly ActorId[];
	readonly summaries: readonly MinerSummary[];
	/** The usual time to fetch a partition's vanilla proofs. Later fetches overlap with proving. */
	readonly gatherMs: number;
	/** The number of proofs that the mesh already has for the deadline with this close. */
	proofsMade(miner: ActorId, close: number): number;
	/** What the member has rehearsed for the miner. */
	outcomes(member: NodeId, miner: ActorId): readonly Outcome[];
}

/** True if the mesh proves for the miner only on request, and so does not know its deadlines or sectors. */
export function isAttached({ members, shadowed }: Situation, miner: ActorId): boolean {
	return shadowed.includes(miner) && !members.some((member) => isGranted(member, 'chain', miner));
}
