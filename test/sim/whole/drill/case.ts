/** What a case of the drill consists of. */
import { FAULTS } from '../faults/index.ts';
import type { Layout } from '../layout.ts';
import type { World } from '../world.ts';
import type { Operator } from './operator.ts';

export type Name = string | RegExp;

/** What one notification must say. */
export interface Naming {
	/** The alarms that describe this cause. */
	readonly codes: readonly string[];
	/** What the notification must mention: the node, path or address at fault. */
	readonly names: readonly Name[] | ((world: World) => readonly Name[]);
}

export interface Fault extends Naming {
	/** Default: `LEAN`. */
	readonly layout?: Layout;
	/** The messages that it may send beyond the one that names it. Default: none. */
	readonly furtherMessages?: number;
	/** The miner whose power is at risk. Default: `MINER`. */
	readonly miner?: string;
	/** The mesh would still prove every deadline, so the verdict may stay safe. */
	readonly isHarmless?: boolean;
	/** The fault splits the mesh, so each side with the webhook may notify it. */
	readonly sides?: number;
	/** Another fault, which starts and is repaired while this one is open. */
	readonly meanwhile?: Fault;
	/** A loss that must be notified after the repair. The mesh does not get healthy again. */
	readonly loss?: Naming & { check(world: World): Promise<void> };
	/** What the fix must not say, because this setup lacks it or it would not help. */
	readonly foreign?: RegExp;
	/** Changes the healthy mesh in a way that a layout cannot describe. */
	prepare?(world: World): Promise<void>;
	/** Causes the fault and returns its repair. */
	inject(world: World): Promise<(operator: Operator) => Promise<void>>;
}

/** Ordinary operation, which must send nothing. */
export interface Routine {
	readonly layout?: Layout;
	perform(world: World): Promise<void>;
}

export type Case = Fault | Routine;

/** Injects a fault of the simulator. The operator repairs it only if the fix gives this advice. */
export function simulated(kind: string, place: string, advice: RegExp): Fault['inject'] {
	return async (world) => {
		const repair = await FAULTS[kind].inject(world, ...place.split(' '));
		return (operator) => operator.told(advice, repair);
	};
}

/** Injects a fault of the simulator. The operator repairs it with the printed command that starts with these words. */
export function fixedByCommand(kind: string, place: string, start: string): Fault['inject'] {
	return async (world) => {
		await FAULTS[kind].inject(world, ...place.split(' '));
		return (operator) => operator.runs(start, 'chain-1');
	};
}
