/**
 * Decides when the demo hurries its chain. The chain's own epochs are long, and the nodes plan with that duration. The
 * demo mines extra epochs unless work is outstanding, so a busy machine costs time, up to the whole deadline.
 */
import type { ClaimsReport } from '../../node/entry/reports.ts';
import { CHALLENGE, CLOSE, OPEN, PARTITIONS } from './plan.ts';

/** Epochs before the close that are left for messages that have not landed. */
const LANDING_EPOCHS = 35;
/** Epochs after the challenge within which the chain nodes announce the deadline. */
const ANNOUNCE_EPOCHS = 5;

export interface Progress {
	readonly height: number;
	/** A chain node's view. Undefined if none answered. */
	readonly report: Pick<ClaimsReport, 'epoch' | 'claims'> | undefined;
	/** True once the tampered proof has landed, and no kill or restart is in progress. */
	readonly isIdle: boolean;
}

/** Returns the number of extra epochs to mine now. */
export function epochsToMine({ height, report, isIdle }: Progress): number {
	if (height >= CLOSE) return 1;
	// Let the chain node catch up with the head first.
	if (report === undefined || (report.epoch ?? -1) < height) return 0;
	const claims = report.claims.filter(({ kind }) => kind === 'post');
	const everyPartition = (holds: (claim: (typeof claims)[number]) => boolean): boolean =>
		claims.length === PARTITIONS && claims.every(holds);
	if (isIdle && everyPartition(({ phase }) => phase === 'done')) return CLOSE - height;
	// Do not hurry while the announcement, a proof or a message is overdue.
	const isAnnounced = claims.length >= PARTITIONS;
	if (height >= CHALLENGE + ANNOUNCE_EPOCHS && !isAnnounced) return 0;
	if (height > OPEN && !everyPartition(({ result }) => result !== null)) return 0;
	const isSettled = isIdle && everyPartition(({ phase }) => phase === 'included' || phase === 'done');
	return height >= CLOSE - LANDING_EPOCHS && !isSettled ? 0 : 1;
}
