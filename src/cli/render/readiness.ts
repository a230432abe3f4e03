/** A node that is not ready shows no due partitions, and the output must say why. */
import type { StatusReport } from '../../node/entry/reports.ts';
import { countOf } from '../../text/format.ts';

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

/** A large mesh is only partly connected, so the number of its connections says nothing about its health. */
export function membersText(report: Pick<StatusReport, 'members' | 'connected' | 'reachable'>): string {
	const { members, connected, reachable } = report;
	return `${reachable} of ${countOf(members, 'other member')} ${reachable === connected ? 'connected' : 'up'}`;
}
