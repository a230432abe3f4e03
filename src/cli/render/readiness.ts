/** A node that is not ready shows no due partitions, and the output must say why. */
import type { StatusReport } from '../../node/operations/control/api.ts';

/** Returns null if the node is ready. */
export function notReadyReason({
	epoch,
	inRoster,
	synced,
	chainNodes,
}: Pick<StatusReport, 'epoch' | 'inRoster' | 'synced' | 'chainNodes'>): string | null {
	if (!inRoster) return 'not in the roster';
	if (!synced) return 'syncing';
	return epoch < 0 && chainNodes !== 0 ? 'waiting for the current epoch' : null;
}
