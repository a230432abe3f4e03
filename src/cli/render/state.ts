/** Whether a node knows what goes on: until it does, that it shows nothing as due means nothing. */
import type { StatusReport } from '../../node/control/api.ts';

/** Why it does not; null when it does. */
export function ignorance({
	epoch,
	inRoster,
	synced,
}: Pick<StatusReport, 'epoch' | 'inRoster' | 'synced'>): string | null {
	if (!inRoster) return 'not in the roster';
	if (!synced) return 'syncing';
	return epoch < 0 ? 'waiting to hear the epoch' : null;
}
