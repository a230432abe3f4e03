/**
 * Each event of a provider's month, once and without the idle days. The nodes have 30 s epochs and default settings.
 *
 * Only unreadable or lost sectors, and restarts without the guide's steps, may page, as one fault each. Announced
 * reboots, a network upgrade, late files, reorgs and slow disks or proofs may not. Unlike a drawn seed, the month
 * allows no further page. Only the lost sectors may become faulty.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Layout, range } from '../../../sim/whole/layout.ts';
import { dailyEvents, type Event, PER_DEADLINE } from '../../../sim/whole/operator/daily-events.ts';
import {
	DEADLINE_EPOCHS,
	DEADLINES,
	EPOCH_MS,
	FIRST_CHALLENGE,
	WARM_UP_EPOCHS,
} from '../../../sim/whole/operator/draw.ts';
import { doPlannedWork } from '../../../sim/whole/operator/maintenance.ts';
import { needlessPages } from '../../../sim/whole/operator/pages.ts';
import { OUTLIER_FACTOR } from '../../../sim/whole/operator/proof-times.ts';
import { Provider } from '../../../sim/whole/operator/provider.ts';
import { loseForGood } from '../../../sim/whole/sectors.ts';
import { fired, headlines, pages, startProvider } from '../../../sim/whole/steps/old-trouble.ts';
import type { World } from '../../../sim/whole/world.ts';
import { LONG } from '../../../support/sweep.ts';

const MINERS = [1000, 1001];
const LOST = [323, 331, 339];
const SLOWEST_PROOF_MS = 12 * 60_000;
const MIGRATION_EPOCHS = 6;

/** Each miner has a lotus-miner on `main`, beside the only full node. `store` has half of every partition. */
function layoutOf(mode: 'watch' | 'standby'): Layout {
	const deadlines = Object.fromEntries(DEADLINES.map((index) => [index, range(PER_DEADLINE, index * PER_DEADLINE)]));
	const sectors = Object.values(deadlines).flat();
	const disk = (index: number) => Object.fromEntries(MINERS.map((id) => [id, sectors.filter((n) => n % 4 === index)]));
	return {
		machines: [
			{
				name: 'main',
				roles: mode === 'watch' ? ['chain', 'storage'] : ['chain', 'storage', 'prover', 'submitter'],
				slots: MINERS.length,
				disks: { '/mnt/d0': disk(0), '/mnt/d1': disk(1) },
				runs: ['miner-software', 'full-node'],
				fullNodes: [-1],
				hasKeyFiles: true,
				hasRecord: true,
				receivers: ['ops'],
			},
			{ name: 'store', roles: ['storage'], disks: { '/mnt/d2': disk(2), '/mnt/d3': disk(3) }, receivers: ['ops'] },
		],
		miners: MINERS.map((id, index) => ({ id, mode, periodOffset: 7 * index, deadlines })),
		caller: 'lotus',
		startEpoch: FIRST_CHALLENGE - WARM_UP_EPOCHS,
		proveMs: SLOWEST_PROOF_MS,
	};
}

function monthlyEvents(provider: Provider): Event[] {
	const { world } = provider;
	/** An event lasts until the proofs that it may have delayed have landed. */
	const work = (part: string, minutes: number) => async (): Promise<void> => {
		await doPlannedWork(provider, part, minutes);
		await provider.settle(DEADLINE_EPOCHS / 4);
	};
	const migrate = async (): Promise<void> => {
		const fullNode = world.chain.fullNodes.at(-1);
		fullNode.answers = { StateNetworkVersion: { result: 99 } };
		await world.epochs(1);
		const resume = await fullNode.stall();
		await world.epochs(MIGRATION_EPOCHS);
		resume();
	};
	return [
		['weekly reboot of store', work('store', 8)],
		['weekly reboot of main', work('main', 15)],
		['network upgrade: new full node', work('full-node', 10)],
		['network upgrade: new lotus-miner', work('software', 5)],
		['network upgrade: migration', migrate],
		['one slow proof in the mesh', async () => slowDownNextProof(world)],
	];
}

function slowDownNextProof(world: World): void {
	const { hardware } = world.machine('main');
	const { drawProofMs } = hardware;
	hardware.drawProofMs = () => {
		hardware.drawProofMs = drawProofMs;
		return OUTLIER_FACTOR * SLOWEST_PROOF_MS;
	};
}

const lostSectors = (world: World): Event => [
	'three sectors lost for good',
	() => loseForGood(world, 1000, LOST),
	'fault',
];

/** Plays these events and then the daily ones. Prints each message with its event, and returns the needless pages. */
async function play(t: TestContext, world: World, first: readonly Event[] = []): Promise<string[]> {
	const { chain, layout } = world;
	let ticks = 0;
	let eventTick = 0;
	const pass = async (epochs: number): Promise<void> => {
		for (const end = ticks + epochs; ticks < end; ticks++) {
			const depth = 1 + (ticks % 2);
			// A reorg would undo a recent change of the sectors.
			if (ticks % 47 === 46 && ticks - eventTick > 4) await chain.call('Devnet.Reorg', depth, depth);
			if (ticks % 71 === 70) await chain.call('Devnet.NullRounds', depth);
			await world.epochs(1);
		}
	};
	const needless: string[] = [];
	let seen = 0;
	for (const [index, [name, happen, kind]] of [...first, ...dailyEvents(world, pass)].entries()) {
		const fault = kind === 'fault' ? { from: chain.height, until: Infinity } : undefined;
		eventTick = ticks;
		await happen(layout.miners[index % layout.miners.length].id);
		await pass(12);
		const messages = fired(world).slice(seen);
		seen += messages.length;
		for (const line of headlines(messages)) t.diagnostic(`${name}: ${line}`);
		for (const { text } of needlessPages(messages, fault)) needless.push(`${name}: ${text}`);
	}
	const { length } = pages(world);
	t.diagnostic(`pages: ${length}, of which needless: ${needless.length}, warnings: ${seen - length}`);
	return needless;
}

const faultsOf = ({ layout, chain }: World): number[] => layout.miners.flatMap(({ id }) => chain.faults(id));

for (const setup of ['watch', 'standby'] as const) {
	test(`an ordinary month in ${setup} mode has no needless page`, LONG, async (t) => {
		// Both miners' proofs have landed by then.
		const begin = FIRST_CHALLENGE + 40;
		using provider = await Provider.start({ seed: 2, layout: layoutOf(setup), setup, begin, hasLandings: true });
		const { world } = provider;
		const needless = await play(t, world, [...monthlyEvents(provider), lostSectors(world)]);
		assert.deepEqual({ needless, faults: faultsOf(world) }, { needless: [], faults: LOST });
	});
}

/** A fleet has a machine for each role, and the mesh makes its proofs. */
async function startFleet(options?: Parameters<typeof startProvider>[0]): Promise<World> {
	const world = await startProvider({ due: range(48), per: PER_DEADLINE, epochMs: EPOCH_MS, ...options });
	// Some deadlines are half over at genesis, which is no part of the day.
	await world.epochs(2);
	world.receivers.notifications.length = 0;
	return world;
}

const MOST_FLEET_PAGES = 4;

test('a day of an active fleet is quiet', LONG, async (t) => {
	using world = await startFleet();
	await play(t, world);
	assert.ok(pages(world).length <= MOST_FLEET_PAGES);
	assert.deepEqual(faultsOf(world), []);
});

test('a day of an attached fleet with old trouble is quiet', LONG, async (t) => {
	using world = await startFleet({ provers: 2, miners: 3, caller: 'lotus' });
	await play(t, world, [['retired prover', () => world.machine('prover-2').stop()], lostSectors(world)]);
	assert.ok(pages(world).length <= MOST_FLEET_PAGES);
	assert.deepEqual(faultsOf(world), LOST);
});
