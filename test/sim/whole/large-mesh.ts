/** A provider with many machines, each with one disk, and the steps of its tests. */
import assert from 'node:assert/strict';
import { tagProof } from '../../support/fakes/tag-verifier.ts';
import { commROf, WINNING_TYPE } from './fakes/disk.ts';
import { type Layout, type MachineLayout, range } from './layout.ts';
import type { Machine } from './machine.ts';
import { LATER } from './old-trouble.ts';
import { markFaulty } from './sectors.ts';
import type { World } from './world.ts';

const FIRST_MINER = 1000;
/** Every miner has one partition in this deadline. */
export const DUE = 5;
const MACHINES_PER_PROVER = 25;

/**
 * Two sites, each with a chain node, half of the provers and a copy of every sector. A storage node works for the miners
 * whose sectors it has. A relay is the bootstrap node.
 */
export function largeLayout(machineCount: number, minerCount: number, epochMs = 30_000): Layout {
	const siteOf = (index: number): string => ['east', 'west'][index % 2];
	const machine = (kind: string, index: number, rest): MachineLayout => ({
		name: `${kind}-${index + 1}`,
		site: siteOf(index),
		...rest,
	});
	const provers = Math.max(2, Math.round(machineCount / MACHINES_PER_PROVER));
	const stores = machineCount - provers - 3;
	const mirrors = Math.floor(stores / 2);
	const sectors = range(Math.max(mirrors, minerCount)).map((number) => ({
		number,
		miner: FIRST_MINER + (number % minerCount),
	}));
	const numbersOf = (some, id: number): number[] => some.flatMap(({ number, miner }) => (miner === id ? number : []));
	const storage = (index: number): MachineLayout => {
		const held = sectors.filter(({ number }) => number % mirrors === Math.floor(index / 2) % mirrors);
		const miners = [...new Set(held.map(({ miner }) => miner))].sort((a, b) => a - b);
		const disk = Object.fromEntries(miners.map((id) => [id, numbersOf(held, id)]));
		return machine('storage', index, { roles: ['storage'], miners, disks: { [`/mnt/${index + 1}`]: disk } });
	};
	return {
		machines: [
			machine('relay', 0, { roles: ['bootstrap'] }),
			...range(2).map((index) => machine('chain', index, { roles: ['chain', 'submitter'], receivers: ['ops'] })),
			...range(provers).map((index) => machine('prover', index, { roles: ['prover'], slots: 4 })),
			...range(stores).map(storage),
		],
		miners: range(minerCount, FIRST_MINER).map((id) => ({ id, deadlines: { [DUE]: numbersOf(sectors, id) } })),
		hasWinning: true,
		startEpoch: 2880,
		epochMs,
		proveMs: epochMs / 2,
	};
}

const OLD_SERVER = 'old-server';
const OLD_SECTORS = range(2, 3_000);

/** Adds a server with the only copy of some sectors of every miner. */
export function withOldServer({ machines, miners, ...rest }: Layout): Layout {
	const disks = { '/mnt/old': Object.fromEntries(miners.map(({ id }) => [id, OLD_SECTORS])) };
	return {
		...rest,
		machines: [...machines, { name: OLD_SERVER, site: 'east', roles: ['storage'], disks }],
		miners: miners.map((miner) => ({ ...miner, deadlines: { ...miner.deadlines, [LATER]: OLD_SECTORS } })),
	};
}

/** That server dies, and its sectors become faulty. The mesh has notified both when this returns. */
export async function loseServer(world: World): Promise<void> {
	world.machine(OLD_SERVER).kill();
	for (const { id } of world.layout.miners) markFaulty(world, id, OLD_SECTORS);
	await world.epochs(20);
}

export const named = ({ machines }: World, kind: string): Machine[] =>
	machines.filter(({ name }) => name.startsWith(kind));

export const connectionsOf = ({ network }: World, { id }: Machine): ReadonlySet<string> => network.get(id).peers;

/** Twelve storage nodes of one site. */
export const rackOf = (world: World): Machine[] =>
	named(world, 'storage')
		.filter(({ layout }) => layout.site === 'east')
		.slice(0, 12);

/** A storage node requests a WinningPoSt for a sector to whose holders it has no connection. Returns the time that it took. */
export async function proveBlock(world: World): Promise<number> {
	const asker = world.machine('storage-2');
	const connected = world.machines
		.filter(({ id }) => id === asker.id || connectionsOf(world, asker).has(id))
		.flatMap(({ disks }) => disks);
	const { miner, sector } = world.layout.miners
		.filter(({ id }) => asker.layout.miners.includes(id))
		.flatMap(({ id, deadlines }) => deadlines[DUE].map((number) => ({ miner: id, sector: number })))
		.find((one) => !connected.some((disk) => disk.sectors(one.miner).includes(one.sector)));
	const request = {
		miner,
		sector,
		proofType: WINNING_TYPE,
		randomness: '1b'.repeat(32),
		commR: commROf(miner, sector),
	};
	const startedMs = world.time.now;
	const { proof } = await asker.post('/winning-post', request);
	assert.deepEqual(
		Buffer.from(proof, 'base64'),
		tagProof({ ...request, sectors: [{ number: sector, commR: request.commR }] }),
	);
	return world.time.now - startedMs;
}

/** Skips to the deadline. Returns the miners whose proof did not land whole. */
export async function proveDeadline(world: World): Promise<number[]> {
	const { chain, layout } = world;
	await world.skipTo(chain.deadline(FIRST_MINER, DUE).open);
	const missing = () =>
		layout.miners.flatMap(({ id }) =>
			chain.hasLanded(id, DUE) && chain.faults(id).every((sector) => OLD_SECTORS.includes(sector)) ? [] : id,
		);
	await world.find(() => missing().length === 0, 30);
	return missing();
}
