/** Plays seeds in child processes. As such a child, this file plays each seed that it is sent. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { range } from './layout.ts';
import { playOperator } from './operator/play.ts';
import { drawPlan } from './plan.ts';
import { type Played, play } from './play.ts';

export interface Seed {
	readonly kind: 'faults' | 'operator';
	readonly seed: number;
}

/** Parts of a finished world can stay in memory until its process ends. */
const SEEDS_PER_PROCESS = 15;
/** With one I/O thread, file operations end in a fixed order. A child inherits no options of the test runner. */
const CHILD = { execArgv: ['--max-semi-space-size=32'], env: { ...process.env, UV_THREADPOOL_SIZE: '1' } };

export const MESSAGES_PER_FAULT = 1.3;
/** The mean of fewer faults says too little. */
const BUDGET_FAULTS = 30;

export const isOverBudget = (messages: number, faults: number): boolean =>
	faults >= BUDGET_FAULTS && messages / faults > MESSAGES_PER_FAULT;

export async function playAll(seeds: readonly Seed[], jobs: number, take: (seed: Seed, played: Played) => void) {
	const queue = [...seeds];
	const work = async (): Promise<void> => {
		while (queue.length > 0) {
			using child = fork(import.meta.filename, CHILD);
			const crashed = once(child, 'exit').then(() => [failure('the simulator crashed')]);
			for (let count = 0; count < SEEDS_PER_PROCESS && queue.length > 0; count++) {
				const seed = queue.shift();
				child.send(seed);
				const [played] = await Promise.race([once(child, 'message'), crashed]);
				take(seed, played);
				if ((child.exitCode ?? child.signalCode) !== null) break;
			}
		}
	};
	await Promise.all(range(jobs).map(work));
}

const failure = (detail: string): Played => ({ findings: [{ rule: 'error', detail }], trace: [] });

if (import.meta.main) {
	process.on('message', ({ kind, seed }: Seed) => {
		const playing = kind === 'operator' ? playOperator(seed) : play(drawPlan(seed));
		void playing.then((played) => process.send(played));
	});
}
