/** Keeps this node's notes about the other program that sends each miner's proofs (other-sender.ts). */
import { limits } from '../../../domain/limits.ts';
import { minerIds } from '../../../domain/roster.ts';
import type { Needs } from '../../base/node-base.ts';
import type { History } from '../observations/history/history.ts';
import { MinerNotes } from '../observations/miner-software/miner-notes.ts';
import { landingsIn, OTHER_SENDERS } from '../observations/miner-software/other-sender.ts';

interface Sources extends Needs<'core' | 'values' | 'roster' | 'tasks'> {
	readonly history: Pick<History, 'byTime' | 'lastChange'>;
}

export function watchOtherSenders(sources: Sources): void {
	const { core, roster, tasks, history } = sources;
	const notes = new MinerNotes(sources, OTHER_SENDERS);
	const pauseMs = (): number => Math.max(limits.healthPollMinMs, Math.min(core.shortEpochMs(), limits.healthPollMaxMs));
	tasks.every('other-senders', pauseMs, () => {
		// The history is empty until it is loaded. The stored notes hold meanwhile.
		if (core.epoch() < 0 || history.lastChange === 0) return;
		const miners = minerIds(roster());
		const landingsOf = landingsIn(history.byTime(), core.epoch());
		notes.keepOnly(miners);
		for (const miner of miners) notes.set(miner, landingsOf(miner));
	});
}
