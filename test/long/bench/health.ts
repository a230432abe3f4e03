/** The cost of watching 1.3 million sectors, scattered over 48 deadlines and 20 storage nodes with 10 paths each. */
import { healthWorld, partition } from '../../support/health-world.ts';

const SECTORS = 1_300_000;
const every = (step: number, first: number) =>
	Array.from({ length: Math.ceil((SECTORS - first) / step) }, (_, i) => first + i * step);
const deadlines = Array.from({ length: 48 }, (_, index) =>
	[...Map.groupBy(every(48, index), (_sector, i) => Math.floor(i / 2349)).values()].map((sectors) =>
		partition(sectors),
	),
);
const world = healthWorld(deadlines);
for (let node = 0; node < 20; node++) {
	world.storage(
		`s${node}`,
		...Array.from({ length: 10 }, (_, path) => ({ path: `/${path}`, sectors: every(200, path * 20 + node) })),
	);
}

function cpuMs() {
	const { user, system } = process.threadCpuUsage();
	return (user + system) / 1000;
}

async function measure(what: string, epochs: number) {
	const before = cpuMs();
	let [last, longest] = [before, 0];
	const sample = () => {
		longest = Math.max(longest, cpuMs() - last);
		last = cpuMs();
		sampler = setImmediate(sample);
	};
	let sampler = setImmediate(sample);
	world.script.partitionCalls = 0;
	await world.pass(epochs);
	await new Promise(setImmediate);
	clearImmediate(sampler);
	const row = {
		what,
		cpuMsPerEpoch: Math.round((last - before) / epochs),
		longestTurnCpuMs: Math.round(longest),
		partitionCallsPerEpoch: world.script.partitionCalls / epochs,
		atRisk: world.onProver.summaries()[0]?.atRisk,
	};
	process.stdout.write(`${JSON.stringify(row)}\n`);
}

await measure('start', 1);
await measure('no change', 20);
Object.assign(world.stores.get('s0') ?? {}, { reachable: false });
await measure('a storage node goes down', 1);
