/** Small meshes for the tests of monitoring, and what their operator does and sees. */
import assert from 'node:assert/strict';
import type { Repair } from '../faults/fault.ts';
import { FAULTS } from '../faults/index.ts';
import type { Layout, MachineLayout } from '../layout.ts';
import type { Notification } from '../receivers.ts';
import { World } from '../world.ts';

/** A fault must be notified this soon. */
export const NOTICE_EPOCHS = 20;
/** A fault that comes back within this time is the same incident. */
export const RETURN_EPOCHS = 60;
export const SECTOR_BYTES = 2 ** 35;
export const SECTORS = [1, 2, 3, 4];
/** The deadline of every miner. It opens long after the start. */
export const DUE = 5;

export const CHAIN: MachineLayout = { name: 'chain', roles: ['chain', 'submitter'], receivers: ['ops'] };
export const PROVER: MachineLayout = { name: 'prover', roles: ['prover'] };

/** A storage node with the path `/NAME/MINER` for each miner. */
export const storage = (name: string, miners = [1000]): MachineLayout => ({
	name,
	roles: ['storage'],
	disks: Object.fromEntries(miners.map((miner) => [`/${name}/${miner}`, { [miner]: SECTORS }])),
});

/** A machine with every role that a miner needs. */
export const complete = (name: string, miners = [1000]): MachineLayout => ({
	...storage(name, miners),
	roles: ['chain', 'submitter', 'storage', 'prover'],
	receivers: ['ops'],
});

export const minersOf = (...ids: number[]) => ids.map((id) => ({ id, deadlines: { [DUE]: SECTORS } }));

export const layoutOf = (machines: readonly MachineLayout[], more: Partial<Layout> = {}): Layout => ({
	machines,
	miners: minersOf(1000),
	startEpoch: 2880,
	epochMs: 2000,
	...more,
});

export async function startHealthy(machines: readonly MachineLayout[], more?: Partial<Layout>): Promise<World> {
	using stack = new DisposableStack();
	const world = stack.use(await World.start(layoutOf(machines, more)));
	await world.untilHealthy();
	stack.move();
	return world;
}

/** `fault` is a kind and its place, with spaces in between. */
export async function inject(world: World, fault: string): Promise<Repair> {
	const [kind, ...place] = fault.split(' ');
	return FAULTS[kind].inject(world, ...place);
}

const briefly = ({ status, severity, code }: Notification): string =>
	`${status === 'firing' ? severity : status} ${code}`;

/** How many of a world's notifications the test has seen. */
const SEEN = new WeakMap<World, number>();

function assertNewNotifications(world: World, expected: readonly string[]): Notification {
	assert.deepEqual(world.notifications.slice(SEEN.get(world)).map(briefly), expected);
	SEEN.set(world, world.notifications.length);
	return world.notifications.at(-1);
}

/** Asserts that the next notification comes in time and is this one. `meanwhile` runs twice per epoch. */
export async function expectNext(world: World, expected: string, meanwhile?: () => unknown): Promise<Notification> {
	await world.find(async () => {
		await meanwhile?.();
		return world.notifications[SEEN.get(world) ?? 0];
	}, NOTICE_EPOCHS);
	return assertNewNotifications(world, [expected]);
}

/** Like `expectNext`, for a fault that also sends other notifications. */
export async function expectAmong(world: World, expected: string): Promise<Notification> {
	const look = () => world.notifications.slice(SEEN.get(world)).find((one) => briefly(one) === expected);
	const found = await world.until(expected, look, NOTICE_EPOCHS);
	SEEN.set(world, world.notifications.length);
	return found;
}

/** Asserts that no further notification has come after these epochs. The default outlasts a second sender's turn. */
export async function expectNone(world: World, epochs = 12): Promise<void> {
	await world.epochs(epochs);
	assertNewNotifications(world, []);
}

/** The distinct states that the running members report for the miner. */
export async function statesOf(world: World, miner = 'f01000'): Promise<string[]> {
	return [...new Set((await world.verdicts()).filter((one) => one.miner === miner).map(({ state }) => state))];
}
