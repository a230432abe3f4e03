/**
 * An operator announces work on the miner software with a mute that names no member, and either no alarm code or
 * `miner-software-down`. interruptions.ts uses that as evidence of a stop that no probe has seen. Work can overrun,
 * so the mute is remembered for an hour after its end.
 *
 * Example: a mute lasts until 10:00. The result is `in-force` until then, `ended` until 11:00, and then `none`.
 */
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Announcement } from '../observations/miner-software/deadlines/interruptions.ts';
import { SILENCES } from './silence-record.ts';

/** This node's own statement has the newest version of each silence, and is in its store after a restart. */
export function softwareAnnouncement({ core, values, clock }: Needs<'core' | 'values' | 'clock'>): Announcement {
	const now = clock.wallMs();
	const silences = values.list(SILENCES).find(({ author }) => author === core.self)?.value ?? [];
	const mutes = silences.filter(({ kind, node, code, untilWallMs, changedWallMs }) => {
		const coversSoftware = node === undefined && (code === undefined || code === 'miner-software-down');
		// A mute that was ended early has an `untilWallMs` of 0, and ended at its last change.
		const isRemembered = now < Math.max(untilWallMs, changedWallMs) + limits.muteMs;
		return kind === 'mute' && coversSoftware && isRemembered;
	});
	if (mutes.length === 0) return 'none';
	return mutes.some(({ untilWallMs }) => untilWallMs > now) ? 'in-force' : 'ended';
}
