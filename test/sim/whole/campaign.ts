/** `npm run sim -- --whole`: plays many seeds in child processes, and prints what the oracle finds. */
import { once } from 'node:events';
import type { Arguments } from '../core/arguments.ts';
import { forkSimulator } from './fork.ts';
import { range } from './layout.ts';
import { eventsOf, isFailure, RULES } from './oracle.ts';
import { describeFaults, describeLayout, drawPlan } from './plan.ts';
import type { Played } from './play.ts';

type Options = Pick<Arguments, 'seeds' | 'firstSeed' | 'jobs' | 'trace'>;

/** Node keeps each `AbortSignal.any` that has a listener, and with it the finished world. A new process frees them. */
const SEEDS_PER_PROCESS = 15;

const MESSAGES_PER_FAULT = 1.3;
/** The mean of fewer faults says too little. */
const BUDGET_FAULTS = 30;

export const isOverBudget = (messages: number, faults: number): boolean =>
	faults >= BUDGET_FAULTS && messages / faults > MESSAGES_PER_FAULT;

/** Resolves with whether every seed passes and the messages keep to their budget. The last line is the summary as JSON. */
export async function runCampaign(options: Options, say: (line: string) => void): Promise<boolean> {
	const plans = range(options.seeds, options.firstSeed).map(drawPlan);
	const counts = Object.fromEntries(RULES.map((rule) => [rule, 0]));
	const failed: number[] = [];
	const total = { messages: 0, faults: 0 };
	const known = { knownLosses: 0, knownLossMessages: 0 };
	await playAll(
		plans.map(({ seed }) => seed),
		options,
		(seed, { findings, messages, lossMessages, trace }) => {
			const plan = plans[seed - options.firstSeed];
			for (const line of trace) say(line);
			total.messages += messages ?? 0;
			// A fault that has not shown yet must not pay for the extra messages of another.
			total.faults += Math.min(messages ?? 0, eventsOf(plan).length);
			if (lossMessages !== undefined) known.knownLosses++;
			known.knownLossMessages += lossMessages ?? 0;
			if (findings.length === 0) return;
			say(`seed ${seed}: ${describeFaults(plan)}\n  in: ${describeLayout(plan.layout)}`);
			for (const { rule, detail } of findings) say(`  ${rule}: ${detail}`);
			say(`  repeat: npm run sim -- --whole --seeds 1 --first-seed ${seed} --trace`);
			for (const rule of new Set(findings.map((finding) => finding.rule))) counts[rule]++;
			if (findings.some(isFailure)) failed.push(seed);
		},
	);
	const layouts = new Set(plans.map(({ layout }) => describeLayout(layout))).size;
	const faultKinds = new Set(plans.flatMap(({ faults }) => faults.map(({ kind }) => kind))).size;
	const withOldTrouble = plans.filter(({ old }) => old !== undefined).length;
	const messagesPerFault = Number((total.messages / Math.max(1, total.faults)).toFixed(3));
	const isNoisy = isOverBudget(total.messages, total.faults);
	say(failed.length === 0 ? 'No seed failed.' : `FAILED seeds: ${failed.join(', ')}`);
	if (isNoisy) say(`FAILED: ${messagesPerFault} messages per fault exceed the budget of ${MESSAGES_PER_FAULT}.`);
	console.log(
		JSON.stringify({ seeds: plans.length, layouts, faultKinds, withOldTrouble, ...counts, messagesPerFault, ...known }),
	);
	return failed.length === 0 && !isNoisy;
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
