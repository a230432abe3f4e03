/** `npm run sim -- --whole`: plays many seeds in child processes, and prints what the oracle finds. */
import { once } from 'node:events';
import type { Arguments } from '../arguments.ts';
import { forkSimulator } from './fork.ts';
import { range } from './layout.ts';
import { RULES } from './oracle.ts';
import { describeFaults, describeLayout, drawPlan } from './plan.ts';
import type { Played } from './play.ts';

type Options = Pick<Arguments, 'seeds' | 'firstSeed' | 'jobs' | 'trace'>;

/** Node keeps each `AbortSignal.any` that has a listener, and with it the finished world. A new process frees them. */
const SEEDS_PER_PROCESS = 15;

/** Resolves with whether every seed is clean. The last line is the summary as JSON. */
export async function runCampaign(options: Options, say: (line: string) => void): Promise<boolean> {
	const plans = range(options.seeds, options.firstSeed).map(drawPlan);
	const counts = Object.fromEntries(RULES.map((rule) => [rule, 0]));
	const failed: number[] = [];
	await playAll(
		plans.map(({ seed }) => seed),
		options,
		(seed, { findings, trace }) => {
			const plan = plans[seed - options.firstSeed];
			for (const line of trace) say(line);
			if (findings.length === 0) return;
			say(`seed ${seed}: ${describeFaults(plan)}\n  in: ${describeLayout(plan.layout)}`);
			for (const { rule, detail } of findings) say(`  ${rule}: ${detail}`);
			say(`  repeat: npm run sim -- --whole --seeds 1 --first-seed ${seed} --trace`);
			for (const rule of new Set(findings.map((finding) => finding.rule))) counts[rule]++;
			failed.push(seed);
		},
	);
	const layouts = new Set(plans.map(({ layout }) => describeLayout(layout))).size;
	const faultKinds = new Set(plans.flatMap(({ faults }) => faults.map(({ kind }) => kind))).size;
	say(failed.length === 0 ? 'No findings.' : `FAILED seeds: ${failed.join(', ')}`);
	console.log(JSON.stringify({ seeds: plans.length, layouts, faultKinds, ...counts }));
	return failed.length === 0;
}

export async function playAll(
	seeds: readonly number[],
	{ jobs, trace }: Pick<Options, 'jobs' | 'trace'>,
	take: (seed: number, played: Played) => void,
): Promise<void> {
	const queue = [...seeds];
	const work = async (): Promise<void> => {
		const child = forkSimulator(import.meta.filename);
		const exited = once(child, 'exit');
		for (let count = 0; count < SEEDS_PER_PROCESS && queue.length > 0; count++) {
			const seed = queue.shift();
			child.send({ seed, trace });
			const [played] = await Promise.race([once(child, 'message'), exited]);
			if (played?.digest === undefined) throw new Error(`seed ${seed} crashed the simulator`);
			take(seed, played);
		}
		child.kill();
		if (queue.length > 0) await work();
	};
	await Promise.all(range(Math.min(jobs, seeds.length)).map(work));
}

if (import.meta.main) {
	const player = import('./play.ts');
	process.on('message', ({ seed, trace }) => {
		void player
			.then(({ play }) => play(drawPlan(seed)))
			.then((played) => process.send({ ...played, trace: trace ? played.trace : [] }));
	});
}
