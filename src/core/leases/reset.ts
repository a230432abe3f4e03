/** `claims reset`: forgets a partition's failures, so that this node may claim it again at once. */

import type { EventOf } from '../api.ts';
import { clearAlarm, del, keys } from '../runtime/index.ts';
import { claimOf, type Uses } from './state.ts';

/** Keeps the lease term, which must only grow, and any running job. */
export function resetClaims(state: Uses<'partitions' | 'claims'>, { works }: EventOf<'claims-reset'>): void {
	for (const id of works) {
		const partition = state.partitions.get(id);
		if (partition === undefined) continue;
		const { term, supplied } = claimOf(state, partition);
		state.claims.delete(id);
		Object.assign(claimOf(state, partition), { term, supplied });
		del(state, keys.crashes(id));
		clearAlarm(state, 'crashing-partition', id);
		clearAlarm(state, 'nothing-left-to-prove', id);
		state.dirty = true;
	}
}
