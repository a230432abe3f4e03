/** Draws the machines of a layout's miner software. */
import type { Random } from '../common/random.ts';
import type { Layout, SoftwareMachine } from './layout.ts';

/**
 * Each disk of the mesh is also in a machine of Curio, and all of those prove. lotus-miner may keep the first disk, and
 * has storage workers for the others, and then needs a worker for each kind of PoSt. Damocles has no such parts.
 */
export function withSoftwareMachines(random: Random, layout: Layout): Layout {
	const isOnMembers = random.chance(600);
	const holders = layout.machines
		.filter(({ disks }) => disks !== undefined)
		.map(({ name, disks }, index): SoftwareMachine => {
			const startMs = random.pick([1_000, 4_000, 20_000]);
			return { name: isOnMembers ? name : `server-${index + 1}`, stores: Object.keys(disks), startMs };
		});
	if (layout.caller === 'curio')
		return { ...layout, softwareMachines: holders.map((one) => ({ ...one, proves: 'window' })) };
	if (layout.caller !== 'lotus') return layout;
	const workers = holders.length > 1 && random.chance(700) ? holders.slice(1) : holders;
	const postWorkers = (['window', 'winning'] as const).map((proves) => ({ name: 'gpu-1', proves }));
	return { ...layout, softwareMachines: [...workers, ...postWorkers] };
}
