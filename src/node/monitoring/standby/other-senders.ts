/** Keeps this node's notes about the other program that may send each miner's proofs (other-sender.ts). */
import { limits } from '../../../domain/limits.ts';
import { sendsNothing } from '../../../domain/modes/mode.ts';
import { minerIds, type RosterMiner } from '../../../domain/roster.ts';
import type { Needs } from '../../base/node-base.ts';
import type { MinerModes } from '../../proving/modes/miner-modes.ts';
import type { History } from '../observations/history/history.ts';
import type { MemberDirectory } from '../observations/members/members.ts';
import { MinerNotes } from '../observations/miner-software/miner-notes.ts';
import { isKnownOn } from '../observations/miner-software/old-window-post.ts';
import {
	awaitsLanding,
	landingsIn,
	OTHER_SENDERS,
	type OtherSender,
	otherSenderNotes,
} from '../observations/miner-software/other-sender.ts';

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
			const found = landingsOf(entry.miner);
			const { offEpoch, changeOverEpoch, rescueEpoch, ...stored } = earlier.get(entry.miner) ?? found;
			// The history is empty until it is loaded.
			const landings = history.lastChange === 0 ? stored : found;
			const shared = modes.of(entry).borrowed === undefined ? -1 : core.foreignLandingEpoch(entry.miner);
			const latest = { ...landings, ...(shared > (landings.landedEpoch ?? -1) && { landedEpoch: shared }) };
			const dates = datesOf(sources, entry, { ...latest, offEpoch, changeOverEpoch, rescueEpoch });
			notes.set(entry.miner, { ...latest, ...dates });
		}
	});
}

type Dates = Pick<OtherSender, 'offEpoch' | 'changeOverEpoch' | 'rescueEpoch'>;

function datesOf({ core, values, members, modes }: Sources, entry: RosterMiner, before: OtherSender): Dates {
	const offEpoch = before.offEpoch ?? (modes.oldWindowPost(entry.miner).state === 'off' ? core.epoch() : undefined);
	const { mode, rescuedFrom } = modes.of(entry);
	// A rescue has a warning of its own.
	const isTakingOver = modes.isChangingOver(entry) && rescuedFrom === undefined;
	// The way back from a rescue leads through standby mode, whose setting no longer records it.
	const notes = [before, ...otherSenderNotes(values, entry.miner).map(({ landedEpoch }) => ({ landedEpoch }))];
	const isRescued = rescuedFrom !== undefined || (awaitsLanding(notes) && !sendsNothing(mode));
	return {
		...(offEpoch !== undefined && !isKnownOn(values, members.list(), entry.miner) && { offEpoch }),
		...(isTakingOver && { changeOverEpoch: before.changeOverEpoch ?? core.epoch() }),
		...(isRescued && { rescueEpoch: before.rescueEpoch ?? core.epoch() }),
	};
}
