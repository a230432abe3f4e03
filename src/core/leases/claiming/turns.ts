/**
 * Decides when it is this node's turn to claim. It waits one step for each free prover that ranks before it, so
 * normally one node claims and the others see its lease in time.
 *
 * Invariant: a peer can only delay this node's claim. If it does not claim, this node's turn still comes.
 *
 * Example: p1 is busy, and p2 and p3 are free. p2 claims at once, and p3 would after one step. p1 would queue the
 * partition after three.
 */

import { limits } from '../../../domain/limits.ts';
import type { Partition } from '../../deadlines/index.ts';
import { isPresent, ranking, scaleByHealth } from '../../membership/index.ts';
import { jitter } from '../../runtime/index.ts';
import { ownCapacity } from '../../slots/index.ts';
import { freeSlots, hasReleased } from '../peers/peer-leases.ts';
import { jobToDisplace } from '../proving/preemption.ts';
import { claimOf, type LeasesContext, type Uses } from '../state.ts';
import { canProve, roomFor } from './capacity.ts';

/** Ranks beyond `limits.rankSteps` are spread over this many extra steps. */
const STEP_JITTER = 5;

/** How long after the partition became available this node may claim it. Null if it has no room. */
export function claimDelayMs(state: LeasesContext, partition: Partition): number | null {
	const displaced = jobToDisplace(state, partition);
	const displaces = displaced !== undefined;
	const peers = countCompetitors(state, partition, displaces);
	const room = roomFor(state, partition) + (displaces ? 1 : 0);
	// If this node makes room by dropping a backup, other provers may have one to drop too. Only one of them needs to.
	const dropsBackup = displaced?.why === 'due-work-first';
	if (room > 0) return stepsMs(state, partition, peers.freeAhead + (dropsBackup ? peers.withBackupAhead : 0));

	// No slot is free here. The node may still queue one partition, after every free prover has had its turn. It may
	// queue more only if a peer has abandoned the partition, no prover is free, and the roster grants this node more
	// slots than it has in service.
	const unusedGrants = (state.roster.byId.get(state.config.self)?.slots ?? 0) - ownCapacity(state);
	const isAbandoned = claimOf(state, partition).lastHolder !== null && peers.free === 0;
	const mayQueue = room === 0 || (isAbandoned && room + unusedGrants >= 0);
	if (ownCapacity(state) === 0 || !mayQueue) return null;
	// Stagger equally busy provers by rank, or they would all gather the same partition.
	return stepsMs(state, partition, peers.free + peers.busyAhead + 1);
}

/** The numbers of peers that could claim a partition. */
interface Competitors {
	/** They have a free slot. */
	free: number;
	/** They have a free slot, and rank before this node. */
	freeAhead: number;
	/** They rank before this node and could queue the partition, by displacing a job if this node would. */
	busyAhead: number;
	/** They rank before this node, and could free a slot by dropping a backup. */
	withBackupAhead: number;
}

function countCompetitors(state: LeasesContext, partition: Partition, displaces: boolean): Competitors {
	const counts = { free: 0, freeAhead: 0, busyAhead: 0, withBackupAhead: 0 };
	let isBeforeSelf = true;
	for (const id of ranking(state, partition.item.id, 'prover', partition.item.miner)) {
		if (id === state.config.self) {
			isBeforeSelf = false;
			continue;
		}
		if (!isPresent(state, id) || !canProve(state, id, partition) || hasReleased(state, id, partition)) continue;
		const slots = freeSlots(state, id);
		if (slots > 0) counts.free++;
		if (!isBeforeSelf) continue;
		if (slots > 0) counts.freeAhead++;
		if (slots === 0 || (displaces && slots < 0)) counts.busyAhead++;
		const leases = state.peers.get(id)?.record?.envelope.body.leases ?? [];
		if (slots <= 0 && leases.some(({ backup }) => backup)) counts.withBackupAhead++;
	}
	return counts;
}

function stepsMs(state: Uses<'liveness' | 'claims'>, partition: Partition, steps: number): number {
	const stepMs = scaleByHealth(state, limits.rankStepMs);
	if (steps <= limits.rankSteps) return steps * stepMs;
	const jitterMs = jitter(state.config.self, partition.item.id, claimOf(state, partition).term, STEP_JITTER * stepMs);
	return limits.rankSteps * stepMs + jitterMs;
}
