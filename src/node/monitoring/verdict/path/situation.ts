/**
 * The input of the verdicts and the plans. They read the mesh only through it, so a plan can try out a changed copy.
 */

import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { type MinerMode, type OldWindowPost, softwareMaySend } from '../../../../domain/modes/mode.ts';
import { isGranted } from '../../../../domain/roster.ts';
import type { Setups } from '../../../programs/common/setup.ts';
import type { Incident } from '../../alarms/incident.ts';
import type { Member } from '../../observations/members/members.ts';
import type { RescueMeansOf } from '../../observations/members/rescue-means.ts';
import type { Pace } from '../../observations/miner-software/deadlines/usual-time.ts';
import type { SoftwareMachine } from '../../observations/miner-software/probes/machines.ts';
import type { HasPassed } from '../../observations/miner-software/probes/probe-results.ts';
import type { Outcome } from '../../observations/rehearsal/evidence.ts';
import type { DeadlineSummary, MinerSummary } from '../../observations/sectors/api.ts';

/** A snapshot of the running mesh. */
export interface Situation {
	/** Negative until this node has learned the chain's epoch. */
	readonly epoch: number;
	readonly epochMs: number;
	readonly wallMs: number;
	readonly members: readonly Member[];
	readonly incidents: readonly Incident[];
	/** The roster's miners. */
	readonly miners: readonly ActorId[];
	/** The sectors and deadlines of each miner that a chain node has reported. */
	readonly summaries: readonly MinerSummary[];
	/** The usual time to fetch a partition's vanilla proofs. Later fetches overlap with proving. */
	readonly gatherMs: number;
	modeOf(miner: ActorId): MinerMode['mode'];
	/** How long before the close the miner's standby mode sends. Undefined in the other modes. */
	standbyEpochs(miner: ActorId): number | undefined;
	oldWindowPost(miner: ActorId): OldWindowPost['state'];
	hasSender(miner: ActorId): boolean;
	isBorrowed(miner: ActorId): boolean;
	readonly rescueMeansOf: RescueMeansOf;
	readonly setupOf: Setups;
	readonly hasPassedProbe: HasPassed;
	probedMachines(miner: ActorId): readonly SoftwareMachine[];
	/** The most sectors that the miner's running software will skip, because one of its machines is down. */
	skippedSectors(miner: ActorId): number;
	/** True while the miner's software has an open skip of sectors that the mesh could read. */
	hasSkipped(miner: ActorId): boolean;
	/** True if the mesh's last proofs were ready too late to be sent before those of the miner software. */
	isMeshSlower(miner: ActorId): boolean;
	/** The number of proofs that the mesh already has for the deadline with this close. */
	proofsMade(miner: ActorId, close: number, filter?: { readonly withoutSkips: boolean }): number;
	/** The number of proofs that the mesh has given to attached software for that deadline. */
	requestsAnswered(miner: ActorId, close: number): number;
	/** The epochs that the miner software usually leaves of such a deadline. Undefined until it has proven one. */
	usualMargin(miner: ActorId, deadline: DeadlineSummary, pace: Pace): number | undefined;
	/** What the member has rehearsed for the miner. */
	outcomes(member: NodeId, miner: ActorId): readonly Outcome[];
}

/**
 * True if the mesh sends the miner's proofs: always in active mode, and in standby if the miner software does not.
 */
export function isSubmitting(situation: Situation, miner: ActorId): boolean {
	return ['active', 'standby'].includes(situation.modeOf(miner));
}

/** True if the miner software may land proofs, and with them its skips. In active mode that lasts until a take-over ends. */
export function softwareSends(situation: Situation, miner: ActorId): boolean {
	return softwareMaySend(situation.modeOf(miner), situation.oldWindowPost(miner));
}

/** True if no chain node follows the miner, so the mesh knows neither its deadlines nor its sectors. */
export function isUnfollowed(situation: Situation, miner: ActorId): boolean {
	return !isSubmitting(situation, miner) && !situation.members.some((member) => isGranted(member, 'chain', miner));
}
