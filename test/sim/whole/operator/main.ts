/** `npm run gate -- operator`: an operator acts on the mesh's advice. A loss, a needless page or timid advice fails. */
import { once } from 'node:events';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { forkSimulator } from '../fork.ts';
import { range } from '../layout.ts';
import { describeProvider, drawCase } from './draw.ts';
import type { Played } from './play.ts';
import { FAILURES } from './trial.ts';

const COMMAND = 'npm run gate -- operator';
/** This many consecutive seeds give each task each of its setups. */
const SWEEP = 45;
/** A finished world stays in memory until its process ends. */
const SEEDS_PER_PROCESS = 12;

function seedList(text: string): number[] {
	return text.split(',').flatMap((item) => {
		const [, first, last = first] = /^([1-9]\d{0,5})(?:-(\d{1,6}))?$/.exec(item) ?? [];
		if (Number(first) <= Number(last)) return range(Number(last) - Number(first) + 1, Number(first));
		throw new InvalidArgumentError('Give seeds from 1 to 999999, such as 3,10-20.');
	});
}

function positive(text: string): number {
	if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
	throw new InvalidArgumentError('Give a whole number from 1 to 999999.');
}

const {
	firstSeed,
	count,
	seeds = range(count, firstSeed),
	...options
} = new Command(COMMAND)
	.option('--first-seed <seed>', 'the first of consecutive seeds', positive, 1)
	.option('--count <seeds>', 'their number', positive, SWEEP)
	.option('--seeds <list>', 'the seeds to play instead', seedList)
	.option('--measure', 'find how many epochs each promise lies from the limit that loses nothing')
	.option('--story', 'print the commands, pages and landings of each run')
	.option('--logs', "print the story with the nodes' logs")
	.parse()
	.opts();
const counts = Object.fromEntries(['held', 'untested', ...FAILURES].map((outcome) => [outcome, 0]));
const gapEpochs = { timeLeft: [], windowStart: [], windowEnd: [] };

function report(seed: number, { outcome, detail, gaps = {}, story }: Played): void {
	const one = drawCase(seed);
	counts[outcome]++;
	if (options.story || options.logs) console.log(story.join('\n'));
	const task = [one.task, one.part].filter(Boolean).join(' ');
	console.log(`${outcome.padEnd(8)} seed ${seed}, ${one.setup} with ${one.layout.caller}, ${task}: ${detail}`);
	for (const [name, epochs] of Object.entries(gaps)) {
		gapEpochs[name].push(epochs);
		console.log(`         ${name} gives away ${epochs} epochs`);
	}
	if (FAILURES.includes(outcome))
		console.log(`         ${describeProvider(one)}\n         Repeat: ${COMMAND} --seeds ${seed} --story`);
}

for (let first = 0; first < seeds.length; first += SEEDS_PER_PROCESS) {
	using child = forkSimulator(join(import.meta.dirname, 'play.ts'));
	const exited = once(child, 'exit');
	for (const seed of seeds.slice(first, first + SEEDS_PER_PROCESS)) {
		child.send({ seed, options });
		const [played] = await Promise.race([once(child, 'message'), exited]);
		if (played?.outcome === undefined) throw new Error(`seed ${seed} crashed the simulator`);
		report(seed, played);
	}
}
const ok = FAILURES.every((outcome) => counts[outcome] === 0);
for (const gaps of Object.values(gapEpochs)) gaps.sort((a, b) => a - b);
console.log(JSON.stringify({ ok, seeds: seeds.length, ...counts, ...(options.measure && { gapEpochs }) }));
process.exitCode = ok ? 0 : 1;
