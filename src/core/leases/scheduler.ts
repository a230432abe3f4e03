import type { Partition } from '../deadlines/index.ts';
import { claimPartitions } from './claim.ts';
import { yieldLeases } from './conflicts.ts';
import { advanceQueuedJobs } from './gather.ts';
import { hedgePartitions } from './hedge.ts';
import { currentLoad } from './load.ts';
import { noteImprovements } from './missing-sectors.ts';
import { moveToTimedSlots } from './prove.ts';
import { publishReports } from './request-reports.ts';
import { followSources } from './requests.ts';
import { scheduleReserves } from './reserve.ts';
import type { LeasesContext } from './state.ts';

/** Runs the lease rules in order. Returns true if this node took a new lease. */
export function scheduleJobs(state: LeasesContext, partitions: readonly Partition[]): boolean {
	const load = currentLoad(state, partitions);
	followSources(state);
	yieldLeases(state);
	moveToTimedSlots(state, load);
	const { claimed, hadUnclaimed } = claimPartitions(state, partitions, load);
	const hedged = !hadUnclaimed && hedgePartitions(state, partitions, load);
	const reserved = scheduleReserves(state, load);
	advanceQueuedJobs(state, load);
	noteImprovements(state, partitions);
	publishReports(state, load);
	return claimed || hedged || reserved;
}
