/** Plays seeds in child processes. As such a child, this file plays each seed that it is sent. */
import { playInChildren, servePlays } from './children.ts';
import { playOperator } from './operator/play.ts';
import { drawPlan } from './plan.ts';
import { type Played, play } from './play.ts';

export interface Seed {
	readonly kind: 'faults' | 'operator';
	readonly seed: number;
}

const SEEDS_PER_PROCESS = 15;

export const MESSAGES_PER_FAULT = 1.3;
/** The mean of fewer faults says too little. */
const BUDGET_FAULTS = 30;

export const isOverBudget = (messages: number, faults: number): boolean =>
	faults >= BUDGET_FAULTS && messages / faults > MESSAGES_PER_FAULT;

const CRASHED: Played = { findings: [{ rule: 'error', detail: 'the simulator crashed' }], trace: [] };

export function playAll(seeds: readonly Seed[], jobs: number, take: (seed: Seed, played: Played) => void) {
	const children = { file: import.meta.filename, jobs, casesPerProcess: SEEDS_PER_PROCESS };
	return playInChildren(children, seeds, (seed, played = CRASHED) => take(seed, played));
}

if (import.meta.main) servePlays(({ kind, seed }) => (kind === 'operator' ? playOperator(seed) : play(drawPlan(seed))));
