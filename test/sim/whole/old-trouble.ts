/** Trouble that a provider lives with. It spares the next deadlines, so any loss there comes from a new fault. */
import { type Layout, type MachineLayout, range, sectorsOf, unusedNumber } from './layout.ts';
import { deleteFiles, loseForGood } from './sectors.ts';
import type { World } from './world.ts';

/** A deadline that is half a day away. */
export const LATER = 24;
const MINER = 1000;

export interface OldTrouble {
	/** Adds what it breaks. */
	extend?(layout: Layout): Layout;
	inject(world: World): unknown;
	/** A message about it names this member, or has one of these codes. */
	readonly member?: string;
	readonly codes?: readonly string[];
	/** When it costs the first miner power. */
	readonly costs?: 'already' | 'later';
}

function dead(name: string, partsOf: (layout: Layout) => Omit<MachineLayout, 'name'>): OldTrouble {
	return {
		member: name,
		extend: (layout) => ({
			...layout,
			machines: [...layout.machines, { name, site: 'main', receivers: [], ...partsOf(layout) }],
		}),
		inject(world) {
			world.machine(name).kill();
			// The caller loses its mounts too.
			for (const disk of world.machine(name).disks) disk.outage = 'stale';
		},
	};
}

const holder = (sectors: readonly number[]) =>
	({ roles: ['storage'], disks: { '/mnt/old': { [MINER]: sectors } } }) as const;
const SOLE_HOLDER = dead('old-server', ({ miners }) => holder(miners[0].deadlines[LATER + 1]));

const laterSector = ({ layout }: World): number[] => layout.miners[0].deadlines[LATER].slice(0, 1);

export const OLD_TROUBLES: Readonly<Record<string, OldTrouble>> = {
	'faulty-sector': {
		codes: ['sectors-faulty'],
		costs: 'already',
		inject: (world) => loseForGood(world, MINER, laterSector(world)),
	},
	'lost-sector': {
		codes: ['sectors-at-risk'],
		costs: 'later',
		inject: (world) => deleteFiles(world, MINER, laterSector(world)),
	},
	'dead-server': {
		...SOLE_HOLDER,
		costs: 'later',
		extend({ miners: [first, ...others], ...rest }) {
			const deadlines = { ...first.deadlines, [LATER + 1]: range(2, unusedNumber(first)) };
			return SOLE_HOLDER.extend({ ...rest, miners: [{ ...first, deadlines }, ...others] });
		},
	},
	'dead-mirror': dead('old-mirror', ({ miners }) => holder(sectorsOf(miners[0]))),
	'dead-spare': dead('old-prover', () => ({ roles: ['prover'] })),
};
