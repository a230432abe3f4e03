/** A provider with one copy of each sector, for the tests of long-standing faults and of an ordinary day. */
import type { Disk } from '../fakes/disk.ts';
import { type Layout, type MachineLayout, range } from '../layout.ts';
import type { Notification } from '../receivers.ts';
import { World } from '../world.ts';

export const START = 5760;

interface Provider extends Partial<Omit<Layout, 'miners'>> {
	readonly miners?: number;
	readonly provers?: number;
	/** The deadlines with sectors, and the number of sectors in each. */
	readonly due?: readonly number[];
	readonly per?: number;
}

/** Sector n is in deadline `due[n / per]`, and on /mnt/d(n % 4). storage-1 has d0 and d1, and storage-2 the others. */
export function provider({ miners = 1, provers = 1, due = [6, 30], per = 2, ...rest }: Provider = {}): Layout {
	const ids = range(miners, 1000);
	const sectors = range(due.length * per);
	const isAttached = rest.caller !== undefined;
	const disk = (index: number) => [
		`/mnt/d${index}`,
		Object.fromEntries(ids.map((id) => [id, sectors.filter((n) => n % 4 === index)])),
	];
	const storage = (index: number): MachineLayout => ({
		name: `storage-${index + 1}`,
		roles: ['storage'],
		disks: Object.fromEntries(range(2, 2 * index).map(disk)),
	});
	const prover = (index: number): MachineLayout => ({
		name: `prover-${index + 1}`,
		roles: ['prover'],
		...(index === 0 && { receivers: ['ops'], hasAdapter: isAttached }),
	});
	const deadlines = Object.fromEntries(due.map((index, at) => [index, range(per, at * per)]));
	return {
		machines: [
			{ name: 'chain-1', roles: isAttached ? ['chain'] : ['chain', 'submitter'], receivers: ['ops'] },
			...range(2).map(storage),
			...range(provers).map(prover),
		],
		miners: ids.map((id, index) => ({
			id,
			mode: isAttached ? 'watch' : 'active',
			periodOffset: 13 * index,
			deadlines,
		})),
		startEpoch: START,
		epochMs: 3_000,
		...rest,
	};
}

export async function startProvider(options?: Provider): Promise<World> {
	using stack = new DisposableStack();
	const world = stack.use(await World.start(provider(options)));
	await world.untilHealthy();
	stack.move();
	return world;
}

export const diskOf = ({ machines }: World, sector: number): Disk =>
	machines.flatMap(({ disks }) => disks).find(({ path }) => path === `/mnt/d${sector % 4}`);

export const fired = ({ notifications }: World, from = 0): Notification[] =>
	notifications.filter(({ status, epoch }) => status === 'firing' && epoch >= from);

export const pages = (world: World, from = 0): Notification[] =>
	fired(world, from).filter(({ severity }) => severity === 'critical');

export const headlines = (notifications: readonly Notification[]): string[] =>
	notifications.map(({ epoch, text }) => `${epoch - START} ${text.split('\n')[0]}`);
