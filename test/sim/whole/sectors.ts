/** What happens to a provider's sectors, on the chain and on the disks. */
import { sealedCidOfCommR } from '../../../src/codec/chain/cid.ts';
import { faultSectors, terminateSectors } from '../../../src/devnet/actor/amend.ts';
import { declareRecovered } from '../../../src/devnet/actor/partition.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { SimChain } from './chain.ts';
import { commROf, type Disk } from './fakes/disk.ts';
import type { World } from './world.ts';

type Miner = ReturnType<SimChain['miner']>;

export const disksWith = ({ machines }: World, miner: number, sector: number): Disk[] =>
	machines.flatMap(({ disks }) => disks).filter((disk) => disk.sectors(miner).includes(sector));

function amendMiner({ chain }: World, id: number, change: (miner: Miner) => Partial<Miner>): void {
	chain.parts.node.chain.amend((state) => {
		const miner = state.miners.get(id);
		return { ...state, miners: new Map(state.miners).set(id, { ...miner, ...change(miner) }) };
	});
}

export function deleteFiles({ machines }: World, miner: number, sectors: readonly number[]): void {
	for (const disk of machines.flatMap(({ disks }) => disks)) disk.delete(miner, sectors);
}

export function markFaulty({ chain }: World, miner: number, sectors: readonly number[]): void {
	chain.parts.node.chain.amend(faultSectors(`f0${miner}`, Bitfield.of(sectors)));
}

/** The files go once the mesh has read the faults, so that it sees one event. This takes 10 epochs. */
export async function loseForGood(world: World, miner: number, sectors: readonly number[]): Promise<void> {
	markFaulty(world, miner, sectors);
	await world.epochs(10);
	deleteFiles(world, miner, sectors);
}

/** Declares the readable faulty sectors of a deadline with one partition, which the model callers do not do. */
export function declareReadable(world: World, miner: number, index: number): void {
	const deadline = world.chain.miner(miner).deadlines[index];
	const readable = [...deadline.partitions[0].faults].filter((sector) =>
		disksWith(world, miner, sector).some((disk) => !disk.failureOf(miner, sector)),
	);
	amendMiner(world, miner, ({ deadlines }) => ({
		deadlines: deadlines.with(index, declareRecovered(deadline, 0, Bitfield.of(readable))),
	}));
}

export function expire({ chain }: World, miner: number, sectors: readonly number[]): void {
	chain.parts.node.chain.amend(terminateSectors(`f0${miner}`, Bitfield.of(sectors)));
}

/** Adds a sector to a deadline with one partition. It is active at once, because the embedded chain has no unproven sectors. */
export function commit(world: World, miner: number, number: number, deadline: number): void {
	const commR = commROf(miner, number);
	const fresh = { number, commR, sealedCid: sealedCidOfCommR(commR), replicaEpoch: world.chain.height };
	amendMiner(world, miner, ({ sectors, deadlines }) => {
		const [partition] = deadlines[deadline].partitions;
		const partitions = [{ ...partition, sectors: partition.sectors.union(Bitfield.of([number])) }];
		return {
			sectors: [...sectors, { first: { ...sectors[0].first, ...fresh }, count: 1 }],
			deadlines: deadlines.with(deadline, { ...deadlines[deadline], partitions }),
		};
	});
}

/** Writes a sector's files. It also adds the sector to the layout, which is lotus-miner's index. */
export function store({ layout }: World, miner: number, number: number, disk: Disk): void {
	disk.write(miner, [number]);
	const listed = layout.machines.find(({ disks }) => disks?.[disk.path]).disks[disk.path];
	Object.assign(listed, { [miner]: [...listed[miner], number] });
}

/** A Snap update lands. The old files do not match until the returned function brings the new ones. */
export function snap(world: World, miner: number, number: number): () => void {
	const update = { updated: true, replicaEpoch: world.chain.height };
	amendMiner(world, miner, ({ sectors }) => ({
		sectors: sectors.map((one) => (one.first.number === number ? { ...one, first: { ...one.first, ...update } } : one)),
	}));
	const [disk] = disksWith(world, miner, number);
	const failureOf = disk.failureOf.bind(disk);
	const detail = `${disk.path}/cache/s-t0${miner}-${number}/p_aux belongs to another comm_r`;
	disk.failureOf = (id, sector) =>
		id === miner && sector === number ? { failure: 'mismatch', detail } : failureOf(id, sector);
	return () => {
		disk.failureOf = failureOf;
		disk.version++;
	};
}
