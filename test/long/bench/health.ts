/**
 * The cost of watching 1.3 million sectors, scattered over 48 deadlines and 20 storage nodes with 10 paths each. It then
 * times the verdicts and forecasts of a fleet.
 */

import { holder, localMiners, partition } from '../../support/local-miners.ts';
import { FLEET_TASKS } from './judged-fleet.ts';

const SECTORS = 1_300_000;
const every = (step: number, first: number) =>
	Array.from({ length: Math.ceil((SECTORS - first) / step) }, (_, i) => first + i * step);
const deadlines = Array.from({ length: 48 }, (_, index) =>
	[...Map.groupBy(every(48, index), (_sector, i) => Math.floor(i / 2349)).values()].map((sectors) =>
		partition(sectors),
	),
);
const holders = Array.from({ length: 20 }, (_, node) =>
	holder(
		`s${node}`,
		...Array.from({ length: 10 }, (_, path) => ({ path: `/${path}`, sectors: every(200, path * 20 + node) })),
	),
);
// One answer per turn of the event loop, because each storage node would have its own.
let turn: Promise<unknown> = Promise.resolve();
for (const one of holders) {
	const { ask } = one;
	one.ask = async (query, request) => {
		turn = turn.then(() => new Promise(setImmediate));
		await turn;
		return ask(query, request);
	};
}
const miners = localMiners(deadlines, holders);

function cpuMs() {
	const { user, system } = process.threadCpuUsage();
	return (user + system) / 1000;
}

async function timeTurns(task: () => unknown) {
	const before = cpuMs();
	let last = before;
	let longest = 0;
	const sample = () => {
		longest = Math.max(longest, cpuMs() - last);
		last = cpuMs();
		sampler = setImmediate(sample);
	};
	let sampler = setImmediate(sample);
	await task();
	await new Promise(setImmediate);
	clearImmediate(sampler);
	return { total: last - before, longest };
}

async function measure(what: string, epochs: number) {
	miners.inputs.partitionCalls = 0;
	const { total, longest } = await timeTurns(() => miners.pass(epochs));
	const row = {
		what,
		cpuMsPerEpoch: Math.round(total / epochs),
		longestTurnCpuMs: Math.round(longest),
		partitionCallsPerEpoch: miners.inputs.partitionCalls / epochs,
		atRisk: miners.report().summary.atRisk,
	};
	process.stdout.write(`${JSON.stringify(row)}\n`);
}

await measure('start', 1);
await measure('no change', 20);
holders[0].reachable = false;
await measure('a storage node goes down', 1);

const RUNS = 21;
for (const [what, task] of Object.entries(FLEET_TASKS)) {
	const runs = [];
	for (let run = 0; run < RUNS; run++) runs.push(await timeTurns(task));
	const { total, longest } = runs.sort((a, b) => a.longest - b.longest)[RUNS >> 1];
	process.stdout.write(
		`${JSON.stringify({ what, cpuMs: Math.round(total), longestTurnCpuMs: Math.round(longest) })}\n`,
	);
}
