/** The mesh lacks something, while the miner software has all its parts. A gap's place is its name, and a sector or an index. */
import type { Repair } from '../faults/fault.ts';
import type { PlannedFault } from '../plan.ts';
import { disksWith } from '../sectors.ts';
import type { World } from '../world.ts';

/** The number is a sector of the first miner. The miner software can read it despite `denied`. */
const damaged = (damage: 'denied' | 'arriving') => (world: World, sector: number) => {
	const [{ id }] = world.layout.miners;
	const [disk] = disksWith(world, id, sector);
	for (const caller of world.callers) caller.ownsFiles = true;
	disk.write(id, [sector], damage);
	return () => disk.write(id, [sector]);
};

export const GAPS: Readonly<Record<string, (world: World, number: number) => Repair>> = {
	'denied-sector': damaged('denied'),
	'arriving-sector': damaged('arriving'),
	'slow-prover'({ machines }, index) {
		const { hardware } = machines[index];
		const { proveMs } = hardware;
		hardware.proveMs *= 3;
		return () => Object.assign(hardware, { proveMs });
	},
	// Only the worker dies, because its machine also sends.
	'dead-prover'({ machines }, index) {
		machines[index].hardware.starved.add('prove');
		return () => machines[index].hardware.starved.delete('prove');
	},
	'stopped-full-node'({ chain }, index) {
		chain.fullNodes[index].kill();
		return () => chain.fullNodes[index].start();
	},
};

export const isGap = ({ place }: PlannedFault): boolean => place.split(' ')[0] in GAPS;
