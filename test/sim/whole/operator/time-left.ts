/** A part fails. The operator reads only the pages, and repairs or rescues one epoch before their time left ends. */
import type { Notification } from '../receivers.ts';
import { Outage } from './outage.ts';
import { endOf } from './pages.ts';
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
	const { task, part, begin } = trial.case;
	const { pages, actedAt, used, isLost } = await trial.run('as advised', async (provider) => {
		const outage = Outage.begin(provider, part);
		const lastEpoch = (): number => Math.min(begin + UNPAGED_EPOCHS, endOf(timedPages(provider)) - 1);
		await provider.runTo(Infinity, () => provider.epoch >= lastEpoch() - outage.bootEpochs);
		const pages = timedPages(provider);
		const rescues = rescuesIn(pages);
		// If the pages leave a miner out, the operator must repair the software anyway.
		const coversAll = trial.case.layout.miners.every(({ id }) => rescues.join().includes(`f0${id}`));
		const used = task === 'rescue' && coversAll ? rescues : [];
		for (const line of used) await provider.type(line);
		if (used.length === 0) await outage.endAt(lastEpoch());
		const actedAt = provider.epoch;
		await provider.settle();
		// A loss may page again, and is judged below. After a rescue, the miner software is still broken.
		if (provider.faultySectors === 0)
			trial.judgePages(provider, { from: begin, until: used.length > 0 ? Infinity : actedAt });
		return { pages, actedAt, used, isLost: provider.faultySectors > 0 };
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
		const wasTooLate = pagedAt - begin <= PAGE_EPOCHS && (end === pagedAt || (await trial.loses(begin, pagedAt)));
		return wasTooLate
			? { outcome: 'untested', detail: `${detail}; too late for any repair` }
			: { outcome: 'lost', detail };
	}
	// A page gives one time, which must hold for each of its remedies.
	if (used.length > 0 && end > pagedAt && (await trial.loses(begin, actedAt)))
		return { outcome: 'lost', detail: `${detail}; a repair instead was too late` };
	return { outcome: 'held', detail, allowed: { from: begin, until: end } };
}
