/** Reads from the operator's mutes whether work on the miner software was announced. */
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
		const endWallMs = Math.max(untilWallMs, changedWallMs);
		return kind === 'mute' && coversSoftware && now < endWallMs + limits.muteMs;
	});
	if (mutes.length === 0) return 'none';
	return mutes.some(({ untilWallMs }) => untilWallMs > now) ? 'in-force' : 'ended';
}
