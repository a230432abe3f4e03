/**
 * Starts to watch the miner software: its settings, its keys and, for each miner that is not active, its progress in the
 * open deadline, its funds and its recoveries. software-watch.ts starts the probes separately.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ChainView } from '../../../../core/api.ts';
import { expected } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import { softwareProves } from '../../../../domain/modes/mode.ts';
import type { Chain } from '../../../../ports/chain.ts';
import { servedMinerIds } from '../../../base/config/served-miners.ts';
import type { Needs } from '../../../base/node-base.ts';
import { type SearchPorts, shareIgnoredSectors } from '../../../programs/common/ignored-sectors.ts';
import { type SetupPorts, setupsIn } from '../../../programs/common/setup.ts';
import { PROGRAMS } from '../../../programs/index.ts';
import type { ChainFollower } from '../../../proving/chain/follower.ts';
import { DeadlineWatch, type SoftwareSources } from './deadlines/deadline-watch.ts';
import { findSoftware } from './find-software.ts';
import { SoftwareFunds } from './funds/software-funds.ts';
import { RecoveryWatch } from './recovery-watch.ts';
import { addPostedSkips } from './skips/posted-skips.ts';

/** `chain` is undefined without a full node. Returns `DeadlineWatch.explain`. */
export function watchMinerSoftware(
	node: Needs<'home' | 'settings' | 'clock' | 'log' | 'http' | 'roster' | 'core' | 'tasks' | 'values' | 'alarms'> &
		SearchPorts,
	observers: Pick<SoftwareSources, 'members' | 'history' | 'health' | 'interruptions'> &
		Pick<SetupPorts, 'health' | 'adapters'>,
	chain: { readonly client: Chain; readonly follower: ChainFollower } | undefined,
): DeadlineWatch['explain'] {
	const { core, roster, tasks } = node;
	for (const program of Object.values(PROGRAMS)) program.shareSetups?.({ ...node, ...observers });
	if (node.settings.current.storage !== undefined) {
		const setups = setupsIn(node.values);
		shareIgnoredSectors(node, (miner) => findSoftware(observers.members.list(), setups, miner).program.ignores?.trait);
	}
	if (chain === undefined) return () => undefined;
	const sources = { ...node, ...observers, chain: chain.client };
	const watch = new DeadlineWatch(sources);
	const funds = new SoftwareFunds(sources);
	const recoveries = new RecoveryWatch(sources);
	let lastHead: unknown;
	// The pause is short, because the core forgets a failed request at once. In the names of these tasks, "callers" means
	// the miner software.
	tasks.onChange('callers', limits.requestCheckMs, () => {
		const miners = servedMinerIds(roster(), core.self);
		const followed = miners
			.flatMap((miner): ChainView | never[] => core.chainView(miner) ?? [])
			.filter(({ miner }) => core.hasRole('chain', miner));
		const views = followed.filter(({ mode }) => softwareProves(mode?.mode));
		// Unlike `views`, `notActive` also has the miners whose state or mode is unknown for now. They keep their alarms.
		const isActive = (view: ChainView | undefined): boolean =>
			view !== undefined && (view.mode?.mode ?? 'active') === 'active';
		const notActive = miners.filter((miner) => !isActive(core.chainView(miner)));
		watch.update(views, notActive);

		// The rest reads the full node, so it runs once per head.
		const { head } = chain.follower;
		if (head === undefined || head === lastHead) return;
		lastHead = head;
		void tasks.run('callers/mpool', () => watch.readMpool(views, head));
		void tasks.run('callers/funds', () => funds.update(followed, head.key));
		for (const state of miners.flatMap((miner) => observers.health.state(miner) ?? [])) {
			// A failed read is repeated at the next head.
			void tasks.run(`callers/skips/${minerAddress(state.miner)}`, async () => {
				await addPostedSkips(sources, state, core.longEpochMs()).catch(expected);
			});
		}
		recoveries.updateAlarms(notActive);
		for (const { miner } of views) {
			void tasks.run(`callers/recoveries/${minerAddress(miner)}`, async (signal) => {
				// A failed read keeps the last finding. The full node has its own alarms.
				await recoveries.check(miner, signal).catch(expected);
			});
		}
	});
	return (work) => watch.explain(work);
}
