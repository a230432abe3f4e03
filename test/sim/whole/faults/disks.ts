/** Storage paths and sector files that fail. */
import type { Damage, Disk, Outage } from '../fakes/disk.ts';
import type { Layout } from '../layout.ts';
import type { World } from '../world.ts';
import { allOf, type FaultKind, type FaultKinds, flap, isActive, minerOf, set, sharing } from './fault.ts';

const disksOf = ({ machines }: Layout) => machines.flatMap(({ disks = {} }) => Object.entries(disks));
const paths = (layout: Layout): string[] => disksOf(layout).map(([path]) => path);

function diskAt(world: World, path: string): Disk {
	return world.machines.flatMap(({ disks }) => disks).find((disk) => disk.path === path);
}

const outage = (kind: Outage): FaultKind => ({
	places: paths,
	inject: (world, path) => set(diskAt(world, path), 'outage', kind),
});

/** It strikes the miner's first sector on the disk. */
const damage = (kind: Damage): FaultKind => ({
	places: (layout) =>
		disksOf(layout).flatMap(([path, sectors]) => Object.keys(sectors).map((miner) => `${path} f0${miner}`)),
	// The mesh reports a sector only when it has no usable copy.
	isSilentIfCovered: true,
	inject(world, path, address) {
		const disk = diskAt(world, path);
		const miner = minerOf(address);
		const sectors = disk.sectors(miner).slice(0, 1);
		disk.write(miner, sectors, kind);
		return () => disk.write(miner, sectors);
	},
});

const TRAITS: Partial<FaultKind> = { codes: ['sectors-at-risk', 'sectors-faulty'], strikesAtChallenge: true };

export const DISK_FAULTS: FaultKinds = sharing(TRAITS, {
	'disk-unmounted': outage('unmounted'),
	'disk-unreadable': outage('denied'),
	'mount-stale': { ...outage('stale'), passes: isActive },
	'mount-hangs': { ...outage('hung'), passes: isActive },
	'mount-flaps': {
		places: paths,
		flaps: true,
		isLatent: true,
		inject(world, path) {
			const turn = (to?: Outage) => () => set(diskAt(world, path), 'outage', to);
			return allOf([flap(world, 10, 6, turn('stale'), turn()), turn()]);
		},
	},
	// A sector still takes only seconds, which is no fault unless it costs a block or a deadline.
	'disk-slow': {
		places: paths,
		isSilentIfCovered: true,
		inject: (world, path) => set(diskAt(world, path), 'readMs', 500),
	},
	'disk-emptied': {
		places: paths,
		// If other disks have the sectors, this is how a move ends.
		isSilentIfCovered: true,
		inject(world, path) {
			const disk = diskAt(world, path);
			const held = disk.miners.map((miner) => [miner, disk.sectors(miner)] as const);
			for (const entry of held) disk.delete(...entry);
			return allOf(held.map((entry) => () => disk.write(...entry)));
		},
	},
	'sector-deleted': damage('no-replica'),
	'cache-deleted': damage('no-cache'),
	'sector-overwritten': damage('corrupt'),
	'sector-truncated': damage('truncated'),
	'sector-unreadable': damage('denied'),
});
