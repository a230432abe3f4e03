/** Serves `stop` and `stop --drain`. */
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';

/** A draining node stops once its last proof has ended and a peer has stored it, or had time to. */
export function startStop(
	{ clock, log, core, enqueue, tasks, control }: Needs<'clock' | 'log' | 'core' | 'enqueue' | 'tasks' | 'control'>,
	stop: () => void,
): void {
	control.routes.post('/stop', (context) => {
		stop();
		return context.json({ stopping: true }, 202);
	});
	control.routes.post('/drain', (context) => {
		const { busySlots: proofs, isDraining } = core.load();
		if (!isDraining) {
			log.info({ proofs }, 'draining');
			enqueue({ type: 'drain' });
		}
		return context.json({ proofs }, 202);
	});
	let idleSince: number | undefined;
	let handedOverAt: number | undefined;
	tasks.every('drain', limits.operationsPollMs, () => {
		const { jobs, isDraining } = core.load();
		if (!isDraining || jobs.length > 0) return;
		const now = clock.now();
		idleSince ??= now;
		const isWaiting = core.holdsOnlyCopy() && core.members().some(({ isConnected }) => isConnected);
		if (!isWaiting || now - idleSince >= limits.drainHandoverMs) handedOverAt ??= now;
		// Peers fetch the last proof's step times at their next poll.
		if (handedOverAt !== undefined && now - handedOverAt >= 2 * limits.operationsPollMs) stop();
	});
}
