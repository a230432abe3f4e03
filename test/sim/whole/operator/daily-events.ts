/** The events of a provider's day. Sector n is in deadline n / 8, and on /mnt/d(n % 4). */

import { set } from '../faults/fault.ts';
import type { Machine } from '../machine.ts';
import { commit, expire, snap, store } from '../sectors.ts';
import { diskOf, START } from '../steps/old-trouble.ts';
import { run } from '../steps/operator-steps.ts';
import type { World } from '../world.ts';

export const PER_DEADLINE = 8;

/** Only a fault may page: something breaks, or the operator stops it without the guide's steps. */
export type Event = readonly [name: string, play: (miner: number) => Promise<unknown>, kind?: 'fault'];

const asFault = ([name, play]: Event): Event => [name, play, 'fault'];

/** `pass` lets epochs go by. */
export function dailyEvents(world: World, pass: (epochs: number) => Promise<void>): Event[] {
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
	// The guide lets a node that only watches restart at any time, with a mute. Any other needs a window.
	const onlyWatches = world.layout.miners.every(({ mode }) => mode === 'watch') && callers[0].adapter === undefined;
	const restartNode = (machine: Machine): Event => {
		const event = lasting(`restart of the node on ${machine.name}`, 3, async () => {
			if (onlyWatches) await run(machine, `alerts mute --node ${machine.name} --for 5m`);
			await machine.stop();
			return () => machine.start();
		});
		return onlyWatches ? event : asFault(event);
	};
	const server = world.machines.findLast(({ disks }) => disks.length > 0);
	const prover = world.machines.find(({ layout }) => layout.roles.includes('prover')) ?? world.machines[0];
	const fullNode = chain.fullNodes.at(world.machines[0].layout.fullNodes?.[0] ?? 0);
	const restart = (name: string, program: { kill(): void; start(): unknown }): Event =>
		lasting(`unannounced restart of ${name}`, 3, () => {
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
		...[sealed(10), asFault(unreadable(2)), restartNode(server), sealed(5)],
		asFault(restart('the full node', fullNode)),
		...[sealed(2), snapped(12), sealed(10), asFault(unreadable(12)), restartNode(prover), sealed(5)],
		...callers.slice(1, 2).map((caller) => asFault(restart('lotus-miner', caller))),
		lasting('slow disk', 30, () => set(diskOf(world, 1), 'readMs', 300)),
	];
}
