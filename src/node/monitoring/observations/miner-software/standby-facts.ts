/** Keeps the facts about the miner software up to date from which the core decides when standby mode sends. */
import type { Needs } from '../../../base/node-base.ts';
import { setupsIn } from '../../../programs/common/setup.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import type { MemberDirectory } from '../members/members.ts';
import { findSoftware } from './find-software.ts';
import { hasFailedProbe, sharedSkips } from './outages.ts';

/** The core gets the facts with each head, so a few updates per epoch are enough. */
const UPDATES_PER_EPOCH = 6;

export function watchStandbyFacts(
	{ core, roster, tasks, values }: Needs<'core' | 'roster' | 'tasks' | 'values'>,
	members: Pick<MemberDirectory, 'list'>,
	modes: MinerModes,
): void {
	const pauseMs = (): number => core.shortEpochMs() / UPDATES_PER_EPOCH;
	tasks.onChange('standby-facts', pauseMs, () => {
		modes.software.clear();
		const miners = modes.minersIn('standby', roster());
		if (miners.length === 0) return;
		const all = members.list();
		for (const miner of miners) {
			const { program, setup } = findSoftware(all, setupsIn(values), miner);
			const { certain, possible } = sharedSkips(values, miner);
			modes.software.set(miner, {
				partitionsPerMessage: program.partitionsPerMessage,
				unreadable: certain.union(setup.unindexed),
				suspected: possible,
				isDown: hasFailedProbe(values, miner) && possible.size === 0,
			});
		}
	});
}
