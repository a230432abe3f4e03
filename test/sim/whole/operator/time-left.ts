/** A part fails. The operator reads only the pages, and repairs or rescues one epoch before their time left ends. */
import type { Notification } from '../receivers.ts';
import { Outage } from './outage.ts';
import { endOf, isPage } from './pages.ts';
import type { Provider } from './provider.ts';
import type { Result, Trial } from './trial.ts';

/** Without a page, the fault lasts for a deadline of each miner, from the challenge to the close. */
const UNPAGED_EPOCHS = 140;
/** A fault must page within ten minutes. No advice can prevent a loss that comes sooner. */
const PAGE_EPOCHS = 20;

/** The latest message of each open incident that gives a time. */
function timedPages({ world }: Provider): Notification[] {
	const latest = new Map(world.notifications.map((one) => [one.id, one]));
	return [...latest.values()].filter(({ status, epochsLeft }) => status === 'firing' && Number.isFinite(epochsLeft));
}

function rescuesIn(pages: readonly Notification[]): string[] {
	return pages.flatMap(({ text }) => /`poster-node (mode \S+ active[^`]*)`/.exec(text)?.[1] ?? []);
}

export async function useTimeLeft(trial: Trial): Promise<Result> {
	const { task, setup, part, begin, areTimesKnown } = trial.case;
	const { pages, actedAt, isProving, used, isLost } = await trial.run('as advised', async (provider) => {
		const outage = Outage.begin(provider, part);
		const lastEpoch = (): number => Math.min(begin + UNPAGED_EPOCHS, endOf(timedPages(provider)) - 1);
		await provider.runTo(Infinity, () => provider.epoch >= lastEpoch() - outage.bootEpochs);
		const pages = timedPages(provider);
		const isProving = provider.unlanded.length > 0;
		const rescues = rescuesIn(pages);
		// If the pages leave a miner out, the operator must repair the software anyway.
		const coversAll = trial.case.layout.miners.every(({ id }) => rescues.join().includes(`f0${id}`));
		const used = task === 'rescue' && coversAll ? rescues : [];
		await act(provider, used, () => outage.endAt(lastEpoch()));
		const actedAt = provider.epoch;
		await provider.settle();
		// A loss may page again, and is judged below. After a rescue, the miner software is still broken.
		if (provider.faultySectors === 0)
			trial.judgePages(provider, { from: begin, until: used.length > 0 ? Infinity : actedAt });
		return { pages, actedAt, isProving, used, isLost: provider.faultySectors > 0 };
	});
	if (pages.length === 0) {
		if (!isLost) return { outcome: 'held', detail: 'no page gave a time, and none was needed' };
		if (actedAt - begin <= PAGE_EPOCHS) return { outcome: 'untested', detail: 'the loss came before a page was due' };
		return { outcome: 'lost', detail: 'no page gave a time' };
	}
	const end = endOf(pages);
	const pagedAt = Math.min(...pages.map(({ epoch }) => epoch));
	const remedy = used.length > 0 ? 'rescued' : 'repaired';
	const detail = `failed at ${begin}, paged at ${pagedAt} with time until ${end}, ${remedy} at ${actedAt}`;
	if (isLost) {
		const wasTooLate = pagedAt - begin <= PAGE_EPOCHS && (end === pagedAt || (await loses(trial, pagedAt, [])));
		return wasTooLate
			? { outcome: 'untested', detail: `${detail}; too late for any repair` }
			: { outcome: 'lost', detail };
	}
	// A page gives one time, which must hold for each of its remedies.
	if (used.length > 0 && end > pagedAt && (await loses(trial, actedAt, [])))
		return { outcome: 'lost', detail: `${detail}; a repair instead was too late` };
	// The mesh cannot see whether the miner software has already read its sectors, so it must say "repair it now".
	const mayBeReading = setup !== 'active' && (part === 'disk' || part === 'store') && isProving && end === pagedAt;
	// The time of a warning in shadow mode is for the mesh's unsent proofs, which the chain cannot judge.
	const isForUnsentProofs = setup === 'shadow' && !pages.some(isPage);
	if (!areTimesKnown || isForUnsentProofs || mayBeReading || actedAt < end - 1) return { outcome: 'held', detail };
	const rescues = rescuesIn(pages);
	const { isTimid, gap } = await trial.overrun(async (epochs, proofsFail) => {
		const losesWith = (lines: readonly string[]) => loses(trial, end + epochs, lines, proofsFail ? pagedAt : undefined);
		return (await losesWith([])) || (rescues.length > 0 && (await losesWith(rescues)));
	});
	return { outcome: isTimid ? 'timid' : 'held', detail, gaps: { timeLeft: gap } };
}

/** Types the rescues, or repairs if there are none. */
async function act(provider: Provider, rescues: readonly string[], repair: () => Promise<void>): Promise<void> {
	for (const line of rescues) await provider.type(line);
	if (rescues.length === 0) await repair();
}

/** The proofs that are running in `failureEpoch` fail. */
function loses(trial: Trial, epoch: number, rescues: readonly string[], failureEpoch?: number): Promise<boolean> {
	const steps = async (provider: Provider): Promise<void> => {
		const outage = Outage.begin(provider, trial.case.part);
		if (failureEpoch !== undefined) {
			await provider.runTo(failureEpoch);
			await provider.failRunningProofs();
		}
		await provider.runTo(epoch);
		await act(provider, rescues, () => outage.endAllAt(epoch));
	};
	return trial.loses(`${rescues.length > 0 ? 'rescue' : 'repair'} at ${epoch}`, trial.case.begin, steps);
}
