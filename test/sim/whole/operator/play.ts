/**
 * A simulated operator types the real commands, reads the pages, and uses all the time that they allow. Only the chain
 * and the webhooks judge the result: no sector may become faulty, and pages.ts has the rule for pages.
 *
 * Each seed has one task, in which the operator does the following:
 * - `reboot`: types the printed mutes, and keeps a machine off for all the whole minutes that `maintenance` allows.
 * - `restart`: does the same with the miner software or its full node.
 * - `repair`: repairs a machine, a disk or a program one epoch before the page's time left ends.
 * - `rescue`: types the page's rescue in that epoch.
 * - `edit`: makes the roster edits and mode changes that raise no warning.
 * - `plan`: does nothing if `plan` says that a heavy load fits.
 * - `guides`: adds a prover, stands by, takes over and goes back, with restarts and reboots on the way.
 *
 * A seed is `untested` if it gives no promise to act on, as when a disk fails too late for any repair. Outliers occur
 * only in the history, and blocks are not judged.
 */
import { DOCUMENTED_PAGES } from '../../found-seeds.ts';
import type { Played } from '../play.ts';
import { drawCase, type Task } from './draw.ts';
import { keepSilentEdits, trustPlan } from './edits.ts';
import { followGuides } from './guides.ts';
import { useWindow } from './maintenance.ts';
import { expectPages } from './pages.ts';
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
	const pages = seed in DOCUMENTED_PAGES ? expectPages(trial.pages, DOCUMENTED_PAGES[seed]) : trial.pages;
	const harm = outcome === 'lost' || outcome === 'error' ? [{ rule: outcome, detail }] : [];
	return { ...pages, findings: [...harm, ...pages.findings], summary: `${outcome}; ${detail}`, trace: trial.story };
}
