/** The miner software loses one of its parts, while the mesh keeps all of its own. */
import type { Layout } from '../layout.ts';
import type { Caller } from '../programs/program.ts';
import { allOf, type FaultKind, type Repair } from './fault.ts';

interface Way {
	targets(layout: Layout): readonly string[];
	/** The paths whose sectors the program may then skip. */
	paths(layout: Layout, target: string): readonly string[];
	inject(caller: Caller, target: string): Repair;
	/** A probe from outside shows it, if it lasts. */
	readonly isShown?: boolean;
}

/** Longer than any part of a program needs to start. */
const BOOT_GAP_MS = 25_000;

const pathsOf = ({ machines }: Layout): string[] => machines.flatMap(({ disks = {} }) => Object.keys(disks));

/** Of several processes on one machine, the name stands for the first. */
export const partsOf = ({ softwareMachines = [] }: Layout): string[] => [
	...new Set(softwareMachines.map(({ name }) => name)),
];

/** Without its PoSt worker, lotus-miner proves only its own stores. */
export function pathsBehind({ caller, softwareMachines }: Layout, name: string): readonly string[] {
	const part = softwareMachines.find((one) => one.name === name);
	return (caller === 'lotus' && part.proves ? softwareMachines : [part]).flatMap(({ stores = [] }) => stores);
}

/** A dead lotus-worker whose sectors all have another copy looks like a retired one, so it is no fault. */
export function neededParts(layout: Layout): string[] {
	const { machines, softwareMachines = [] } = layout;
	const disks = machines.flatMap(({ disks = {} }) => Object.entries(disks));
	const sectorsOn = (isWanted: (path: string) => boolean): Set<string> =>
		new Set(
			disks
				.flatMap(([path, held]) => (isWanted(path) ? Object.entries(held) : []))
				.flatMap(([miner, sectors]) => sectors.map((sector) => `${miner}/${sector}`)),
		);
	const hasOnlyCopy = (stores: readonly string[]): boolean =>
		!sectorsOn((path) => stores.includes(path)).isSubsetOf(sectorsOn((path) => !stores.includes(path)));
	const needed = softwareMachines.filter(({ proves, stores = [] }) => proves !== undefined || hasOnlyCopy(stores));
	return partsOf({ ...layout, softwareMachines: needed });
}

export function killPart(caller: Caller, name: string): Repair {
	caller.part(name).kill();
	return () => caller.part(name).start();
}

const onStore = (list: 'unreadable' | 'unlisted'): Way => ({
	targets: pathsOf,
	paths: (_layout, path) => [path],
	inject(caller, path) {
		caller[list].add(path);
		return () => caller[list].delete(path);
	},
});

export const WAYS: Readonly<Record<string, Way>> = {
	killed: { targets: partsOf, paths: pathsBehind, inject: killPart, isShown: true },
	// Its parts do not all work again in the same moment.
	stopped: {
		targets: () => ['caller'],
		paths: pathsOf,
		inject(caller) {
			caller.kill();
			return () => caller.start();
		},
		isShown: true,
	},
	// The member that probes the program and sends loses power too. The target says which of the two is back first.
	'power-cut': {
		targets: () => ['program-first', 'node-first'],
		paths: pathsOf,
		inject(caller, order) {
			const { callers, machines, time } = caller.world;
			const node = caller === callers[0] ? machines[0] : undefined;
			const [first, second] = order === 'node-first' ? [node, caller] : [caller, node];
			caller.kill();
			node?.kill();
			return async () => {
				await first?.start();
				if (node) await time.run(BOOT_GAP_MS);
				await second?.start();
			};
		},
		isShown: true,
	},
	// The mesh still reaches the worker.
	'cut-off': {
		targets: (layout) => (layout.caller === 'lotus' ? partsOf(layout) : []),
		paths: pathsBehind,
		inject: (caller, name) => caller.world.web.block(caller.host, caller.part(name).host),
	},
	unreadable: onStore('unreadable'),
	detached: onStore('unlisted'),
};

/** Its place is a way and a target. It has its own kind of plan, over several deadlines: see ../standby. */
export const LOST_PART: FaultKind = {
	places: (layout) =>
		Object.entries(WAYS).flatMap(([way, { targets }]) => targets(layout).map((one) => `${way} ${one}`)),
	inject: ({ callers }, way, target) => allOf(callers.map((caller) => WAYS[way].inject(caller, target))),
};
