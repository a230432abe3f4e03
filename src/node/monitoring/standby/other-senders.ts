/** Keeps this node's notes about the other program that may send each miner's proofs (other-sender.ts). */
import { limits } from '../../../domain/limits.ts';
import { minerIds, type RosterMiner } from '../../../domain/roster.ts';
import type { Needs } from '../../base/node-base.ts';
import type { MinerModes } from '../../proving/modes/miner-modes.ts';
import type { History } from '../observations/history/history.ts';
import type { MemberDirectory } from '../observations/members/members.ts';
import { MinerNotes } from '../observations/miner-software/miner-notes.ts';
import { isKnownOn } from '../observations/miner-software/old-window-post.ts';
import { landingsIn, OTHER_SENDERS, type OtherSender } from '../observations/miner-software/other-sender.ts';

interface Sources extends Needs<'core' | 'values' | 'roster' | 'tasks'> {
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly history: Pick<History, 'byTime' | 'lastChange'>;
	readonly modes: MinerModes;
}

export function watchOtherSenders(sources: Sources): void {
	const { core, roster, tasks, history, modes } = sources;
	const notes = new MinerNotes(sources, OTHER_SENDERS);
	const pauseMs = (): number => Math.max(limits.healthPollMinMs, Math.min(core.shortEpochMs(), limits.healthPollMaxMs));
	tasks.every('other-senders', pauseMs, () => {
		if (!core.hasSynced(true) || !modes.isKnown || core.epoch() < 0) return;
		const landingsOf = landingsIn(history.byTime(), core.epoch());
		notes.keepOnly(minerIds(roster()));
		const earlier = notes.list();
		for (const entry of roster().miners) {
			const { offEpoch, changeOverEpoch, ...stored } = earlier.get(entry.miner) ?? landingsOf(entry.miner);
			// The history is empty until it is loaded.
			const landings = history.lastChange === 0 ? stored : landingsOf(entry.miner);
			notes.set(entry.miner, { ...landings, ...datesOf(sources, entry, { offEpoch, changeOverEpoch }) });
		}
	});
}

type Dates = Pick<OtherSender, 'offEpoch' | 'changeOverEpoch'>;

function datesOf({ core, values, members, modes }: Sources, entry: RosterMiner, before: Dates): Dates {
	const offEpoch = before.offEpoch ?? (modes.oldWindowPost(entry.miner).state === 'off' ? core.epoch() : undefined);
	// A rescue has a warning of its own.
	const isTakingOver = modes.isChangingOver(entry) && modes.of(entry).rescuedFrom === undefined;
	return {
		...(offEpoch !== undefined && !isKnownOn(values, members.list(), entry.miner) && { offEpoch }),
		...(isTakingOver && { changeOverEpoch: before.changeOverEpoch ?? core.epoch() }),
	};
}
