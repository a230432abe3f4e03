import type { Partition } from '../deadlines/index.ts';
import { claimPartitions } from './claiming/claim.ts';
import { hedgePartitions } from './claiming/hedge.ts';
import { scheduleReserves } from './claiming/reserve.ts';
import { advanceQueuedJobs } from './gathering/gather.ts';
import { noteImprovements } from './gathering/missing-sectors.ts';
import { yieldLeases } from './peers/conflicts.ts';
import { currentLoad } from './planning/load.ts';
import { moveToTimedSlots } from './proving/prove.ts';
import { publishReports } from './requests/request-reports.ts';
import { followSources } from './requests/requests.ts';
import type { LeasesContext } from './state.ts';

/** Runs the lease rules in order. Returns true if this node took a new lease. */
export function scheduleJobs(state: LeasesContext, partitions: readonly Partition[]): boolean {
	const load = currentLoad(state, partitions);
	followSources(state);
	yieldLeases(state);
	moveToTimedSlots(state, load);
	const { claimed, hadUnclaimed } = claimPartitions(state, partitions, load);
	// A backup would take a slot that a partition without any prover needs more.
	const hedged = !hadUnclaimed && hedgePartitions(state, partitions, load);
	const reserved = scheduleReserves(state, load);
	advanceQueuedJobs(state, load);
	noteImprovements(state, partitions);
	publishReports(state, load);
	return claimed || hedged || reserved;
}
