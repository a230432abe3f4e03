/** Plays one seed. As a child process of the sweep, it plays each seed that it is sent. */
import type { Played } from '../play.ts';
import { drawCase, type Task } from './draw.ts';
import { keepSilentEdits, trustPlan } from './edits.ts';
import { followGuides } from './guides.ts';
import { useWindow } from './maintenance.ts';
import { useTimeLeft } from './time-left.ts';
import { type Result, Trial } from './trial.ts';

export const PLAYERS: Readonly<Record<Task, (trial: Trial) => Promise<Result>>> = {
	reboot: useWindow,
	restart: useWindow,
	repair: useTimeLeft,
	rescue: useTimeLeft,
	edit: keepSilentEdits,
	plan: trustPlan,
	guides: followGuides,
};

export async function playOperator(seed: number): Promise<Played> {
	const trial = new Trial(drawCase(seed));
	const failed = (error: Error): Result => ({ outcome: 'error', detail: error.message.trim() });
	const { outcome, detail } = await PLAYERS[trial.case.task](trial).catch(failed);
	const { pages, story } = trial;
	const harm = outcome === 'lost' || outcome === 'error' ? [{ rule: outcome, detail }] : [];
	return { ...pages, findings: [...harm, ...pages.findings], summary: `${outcome}; ${detail}`, trace: story };
}
