/**
 * `npm run bench -- machines [--machines N] [--miners N] [--disks N]`: plays the story of a whole site
 * (test/sim/whole/site-story.ts), in virtual time with 30 s epochs. It fails if the site loses a readable sector, or if
 * a page is wrong.
 *
 * It prints each phase's figures as it goes, and the figures of the targets at the end. For the first target, it
 * begins with an idle site of 16 members. turns.ts says how a machine's CPU time is measured.
 */
import { parseArgs } from 'node:util';
import { playSite, siteLayout, startSite } from '../../sim/whole/site-story.ts';
import { World } from '../../sim/whole/world.ts';
import { peakRssMb } from './measure.ts';
import { Turns } from './turns.ts';

const SMALL = 16;

const option = (value: number) => ({ type: 'string', default: String(value) }) as const;
const { values } = parseArgs({ options: { machines: option(200), miners: option(40), disks: option(15) } });
const size = { members: Number(values.machines), miners: Number(values.miners), disks: Number(values.disks) };
const round = (value: number): number => Number(value.toFixed(2));
const cpuMinutes = (): number => round((process.cpuUsage().user + process.cpuUsage().system) / 60e6);
const peakGb = (): number => round((peakRssMb(process.pid) * 2 ** 20) / 1e9);

/**
 * A real store is on disk, but the fake ones would take gigabytes of memory. So they keep no log of their writes, and
 * share the statements, which every member stores under the same key.
 */
function shrinkStores({ machines }: World): void {
	const latest = new Map<string, Uint8Array>();
	for (const { store } of machines) {
		store.batches.push = () => 0;
		store.copyOf = (key, value) => {
			if (!latest.has(key) || Buffer.compare(latest.get(key), value) !== 0) latest.set(key, value.slice());
			return latest.get(key);
		};
	}
}

/** Returns the figures of each phase, by its name. A story that fails still gives those of its earlier phases. */
async function measure(members: number, story: typeof startSite) {
	console.log(`Starting ${members} members.`);
	using world = await World.create(siteLayout({ ...size, members }));
	shrinkStores(world);
	using turns = new Turns(world);
	const phases: Record<string, Record<string, number>> = {};
	let before = { ms: world.time.now, notifications: 0 };
	await story(world, async (phase) => {
		const usage = [...(await turns.take())];
		const usageOf = (kind: string) => usage.flatMap(([name, one]) => (name.startsWith(kind) ? one : []));
		const epochs = (world.time.now - before.ms) / world.layout.epochMs;
		const msPerEpoch = (kind: string): number =>
			Math.round((1000 * usageOf(kind).reduce((sum, one) => sum + one.seconds, 0)) / usageOf(kind).length / epochs);
		phases[phase] = {
			epochs: round(epochs),
			storageMsPerEpoch: msPerEpoch('storage'),
			proverMsPerEpoch: msPerEpoch('prover'),
			chainMsPerEpoch: msPerEpoch('chain'),
			chainSeconds: round(Math.max(...usageOf('chain').map((one) => one.seconds))),
			chainTurnSeconds: round(Math.max(...usageOf('chain').map((one) => one.longestTurnSeconds))),
			chainTurnWithGcSeconds: round(Math.max(...usageOf('chain').map((one) => one.longestWithGcSeconds))),
		};
		console.log(`${phase}: ${JSON.stringify(phases[phase])}; so far ${cpuMinutes()} CPU min and ${peakGb()} GB`);
		for (const { text } of world.notifications.slice(before.notifications)) console.log(`  ${text.split('\n')[0]}`);
		before = { ms: world.time.now, notifications: world.notifications.length };
	}).catch((error: unknown) => {
		console.error(error);
		process.exitCode = 1;
	});
	return phases;
}

const small = await measure(SMALL, startSite);
const large = await measure(size.members, playSite);
const deadlineMs = Math.max(large['deadline 1']?.storageMsPerEpoch, large['deadline 2']?.storageMsPerEpoch);
const figures = {
	idleStorageRatio: round(large.idle?.storageMsPerEpoch / small.idle?.storageMsPerEpoch),
	faultyStorageRatio: round(deadlineMs / large.idle?.storageMsPerEpoch),
	chainTurnSeconds: Math.max(...Object.values(large).map(({ chainTurnSeconds }) => chainTurnSeconds)),
	chainStartMinutes: round(large.start?.chainSeconds / 60),
	cpuMinutes: cpuMinutes(),
	peakGb: peakGb(),
};
const targets = { idleStorageRatio: 2, faultyStorageRatio: 3, chainTurnSeconds: 0.5, chainStartMinutes: 2, peakGb: 16 };
console.log(JSON.stringify({ ok: !process.exitCode, ...size, ...figures, targets }));
process.exit();
