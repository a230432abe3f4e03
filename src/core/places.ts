/** Which leases of this node take a place: an item whose sectors do not come must keep no slot from those that are at hand. */
import { limits } from '../domain/limits.ts';
import { urgency } from './announce.ts';
import { holdingsOf } from './holdings.ts';
import type { Job } from './job.ts';
import { manifestOf } from './manifests.ts';
import type { State, Work } from './state.ts';
import { isReached } from './wake.ts';

export function ownCapacity(state: State): number {
	return Math.min(state.slots.names.length, state.roster.byId.get(state.config.self)?.slots ?? 0);
}

/**
 * This node's leases, the most urgent first: what one of them is given, another one lacks. Whoever has the copies of several
 * begins with the one that their first holders come to last.
 */
export function jobsByUrgency(state: State): readonly { readonly job: Job; readonly work: Work }[] {
	const jobs = state.jobs.values().flatMap((job) => {
		const work = state.works.get(job.work);
		return work === undefined ? [] : [{ job, work }];
	});
	return jobs.sort((a, b) => {
		const later = urgency(state, a.work) - urgency(state, b.work) || Number(a.job.backup) - Number(b.job.backup);
		return later || (a.job.work < b.job.work === a.job.backup ? 1 : -1);
	});
}

/** Leases with which the item has to share the slots. */
export function placedBeside(state: State, work: Work): readonly Job[] {
	const jobs = state.jobs.values();
	const most = ownCapacity(state) + 1;
	if (jobs.length < most) return jobs;
	const stuck = jobs
		.filter(({ phase, startedAt }) => phase === 'gather' && isReached(state, startedAt + limits.gatherShareMs))
		.slice(0, most);
	if (stuck.length === 0 || !isAtHand(state, work, stuck)) return jobs;
	return jobs.filter((job) => !stuck.includes(job));
}

/** It needs none of the holders that keep a gather of this node waiting, or it would be the next one to get stuck. */
function isAtHand(state: State, work: Work, stuck: readonly Job[]): boolean {
	const needed = manifestOf(state, work);
	if (needed === null) return false;
	const slow = stuck.flatMap(({ shares }) => shares.entries().flatMap(([id, { owed }]) => (owed.size > 0 ? id : [])));
	return [...new Set(slow)].every((id) => {
		const held = holdingsOf(state, id, work.item.miner);
		return held === null || held.intersect(needed).size === 0;
	});
}
