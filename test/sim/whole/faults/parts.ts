/** The miner software loses one of its parts, while the mesh keeps all of its own. */
import { workerLists } from '../config.ts';
import type { Layout } from '../layout.ts';
import { LotusWorker } from '../programs/lotus-worker.ts';
import type { Caller } from '../programs/program.ts';
import type { Repair } from './fault.ts';

const DOCTOR_MS = 10_000;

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

/** After the start of a PoSt worker, the operator runs `doctor` with the admin token, as the page says. */
export function killPart(caller: Caller, name: string): Repair {
	const { world } = caller;
	const part = caller.part(name);
	part.kill();
	const readWorkers = (): void => {
		const [node] = world.running;
		if (node === undefined) part.clock.after(DOCTOR_MS, readWorkers);
		else node.post('/software/workers', { lists: workerLists(world) }).catch(() => undefined);
	};
	return () => {
		part.start();
		if (part instanceof LotusWorker && part.kind !== 'sealing') part.clock.after(DOCTOR_MS, readWorkers);
	};
}
