/** Plays one seed. As a child process of the sweep, it plays each seed that it is sent. */
import { drawCase, type Task } from './draw.ts';
import { keepSilentEdits, trustPlan } from './edits.ts';
import { followGuides } from './guides.ts';
import { useWindow } from './maintenance.ts';
import { useTimeLeft } from './time-left.ts';
import { FAILURES, type Options, type Result, Trial } from './trial.ts';

const PLAYERS: Readonly<Record<Task, (trial: Trial) => Promise<Result>>> = {
	reboot: useWindow,
	restart: useWindow,
	repair: useTimeLeft,
	rescue: useTimeLeft,
	edit: keepSilentEdits,
	plan: trustPlan,
	guides: followGuides,
};

export interface Played extends Result {
	readonly story: readonly string[];
}

export async function play(seed: number, options: Options = {}): Promise<Played> {
	const trial = new Trial(drawCase(seed), options);
	const failed = (error: Error): Result => ({ outcome: 'error', detail: error.message.trim() });
	const result = await PLAYERS[trial.case.task](trial).catch(failed);
	const { needless, story } = trial;
	if (needless.length === 0) return { ...result, story };
	const outcome = FAILURES.includes(result.outcome) ? result.outcome : 'paged';
	return { ...result, outcome, detail: `${result.detail}; needless pages: ${needless.join(', ')}`, story };
}

if (import.meta.main)
	process.on('message', ({ seed, options }) => void play(seed, options).then((played) => process.send(played)));
