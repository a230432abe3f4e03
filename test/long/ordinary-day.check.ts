/** The harmless events of a provider's day, without the idle hours. The nodes have 30 s epochs and default settings. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { diskOf, fired, headlines, pages, START, startProvider } from '../sim/nodes/old-trouble.ts';
import { set } from '../sim/whole/faults/fault.ts';
import { range } from '../sim/whole/layout.ts';
import { commit, expire, loseForGood, snap, store } from '../sim/whole/sectors.ts';
import type { World } from '../sim/whole/world.ts';

const MOST_PAGES = 4;
const PER_DEADLINE = 8;
const FULL = { due: range(48), per: PER_DEADLINE, epochMs: 30_000 };

type Event = readonly [name: string, play: (miner: number) => Promise<unknown>];

function eventsOf(world: World, pass: (epochs: number) => Promise<void>): Event[] {
	const { chain, callers } = world;
	const ahead = (deadlines: number): number => (Math.floor((chain.height - START) / 60) + deadlines) % 48;
	const sectorAhead = (deadlines: number, index: number): number => PER_DEADLINE * ahead(deadlines) + index;
	/** `begin` returns the step that ends the event. */
	const lasting = (
		name: string,
		minutes: number,
		begin: (miner: number) => (() => unknown) | Promise<() => unknown>,
	): Event => [
		`${name}, ${minutes} min`,
		async (miner) => {
			const end = await begin(miner);
			await pass(2 * minutes);
			await end();
		},
	];
	const reboot = (name: string): Event =>
		lasting(`reboot of ${name}`, 3, async () => {
			await world.machine(name).stop();
			return () => world.machine(name).start();
		});
	const restart = (name: string, program: { kill(): void; start(): unknown }): Event =>
		lasting(`restart of ${name}`, 3, () => {
			program.kill();
			return () => program.start();
		});
	let nextSector = 1000;
	const sealed = (minutes: number): Event =>
		lasting('late files of a new sector', minutes, (miner) => {
			const sector = nextSector++;
			commit(world, miner, sector, ahead(20));
			return () => store(world, miner, sector, diskOf(world, sector));
		});
	const snapped = (deadlines: number): Event =>
		lasting(`late files of a Snap update ${deadlines} deadlines ahead`, 5, (miner) =>
			snap(world, miner, sectorAhead(deadlines, 1)),
		);
	const unreadable = (deadlines: number): Event =>
		lasting(`unreadable sector ${deadlines} deadlines ahead`, 5, (miner) => {
			const sector = sectorAhead(deadlines, 2);
			diskOf(world, sector).write(miner, [sector], 'denied');
			return () => diskOf(world, sector).write(miner, [sector]);
		});
	const moved = lasting('move to another machine', 4, (miner) => {
		const sector = sectorAhead(9, 4);
		diskOf(world, 2).write(miner, [sector], 'arriving');
		return () => {
			store(world, miner, sector, diskOf(world, 2));
			diskOf(world, sector).delete(miner, [sector]);
		};
	});
	const expired = lasting('files of an expired sector', 5, (miner) => {
		const sector = sectorAhead(47, 7);
		expire(world, miner, [sector]);
		return () => diskOf(world, sector).delete(miner, [sector]);
	});
	const roll = async (): Promise<void> => {
		for (const machine of world.running) {
			await machine.stop();
			await world.time.run(15_000);
			await machine.start();
			await pass(4);
		}
	};
	return [
		...[sealed(0), sealed(2), snapped(3), moved, sealed(5), expired],
		['rolling restart', roll],
		...[sealed(10), unreadable(2), reboot('storage-2'), sealed(5), restart('the full node', chain.fullNodes[0])],
		...[sealed(2), snapped(12), sealed(10), unreadable(12), reboot('prover-1'), sealed(5)],
		...callers.slice(1, 2).map((caller) => restart('lotus-miner', caller)),
		lasting('slow disk', 30, () => set(diskOf(world, 1), 'readMs', 300)),
	];
}

/** Prints each message with its event. */
async function playDay(t: TestContext, world: World, first: readonly Event[] = []): Promise<void> {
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
	// Some deadlines are half over at genesis, which is no part of the day.
	await world.epochs(2);
	world.receivers.notifications.length = 0;
	for (const [index, [name, play]] of [...first, ...eventsOf(world, pass)].entries()) {
		const seen = fired(world).length;
		eventTick = ticks;
		await play(layout.miners[index % layout.miners.length].id);
		await pass(12);
		for (const line of headlines(fired(world).slice(seen))) t.diagnostic(`${name}: ${line}`);
	}
	const { length } = pages(world);
	t.diagnostic(`critical pages: ${length}, warnings: ${fired(world).length - length}`);
	assert.ok(length <= MOST_PAGES, `${length} critical pages`);
}

const faultsOf = ({ layout, chain }: World): number[] => layout.miners.flatMap(({ id }) => chain.faults(id));

test('an ordinary day of one active miner is quiet', async (t) => {
	using world = await startProvider(FULL);
	await playDay(t, world);
	assert.deepEqual(faultsOf(world), []);
});

test('an ordinary day of an attached fleet with old trouble is quiet', async (t) => {
	using world = await startProvider({ ...FULL, provers: 2, miners: 3, caller: 'lotus' });
	const lost = [323, 331, 339];
	await playDay(t, world, [
		['retired prover', () => world.machine('prover-2').stop()],
		['three sectors lost for good', () => loseForGood(world, 1000, lost)],
	]);
	assert.deepEqual(faultsOf(world), lost);
});
