/** What the kinds of faults have in common. */
import type { Role } from '../../../../src/domain/roster.ts';
import type { Layout } from '../layout.ts';
import type { World } from '../world.ts';

export type Repair = () => unknown;

export interface FaultKind {
	/** Where it can strike. A place lists what it breaks, with spaces in between: machines, paths, miners or hosts. */
	places(layout: Layout): readonly string[];
	inject(world: World, ...place: string[]): Repair | Promise<Repair>;
	/** It does its harm only after the next deadline, for example at a restart. A miner may rightly be at risk. */
	readonly isLatent?: boolean;
	/** It is ordinary operation, which must notify nobody. */
	readonly isRoutine?: boolean;
	/** Only a whole proof shows it. By default a slot rehearses one a day, so the plan sets a shorter interval. */
	readonly needsProof?: boolean;
	/** Nothing shows it before the deadline opens. Until then a member may say "safe", and name what it cannot check. */
	showsInDeadline?(layout: Layout): boolean;
	/** It leaves a record, which a warning may show for long after the repair. */
	readonly lingers?: boolean;
}

export type FaultKinds = Readonly<Record<string, FaultKind>>;

/** The machines with one of these roles. */
export const withRole =
	(...roles: readonly Role[]) =>
	({ machines }: Layout): string[] =>
		machines.filter((machine) => roles.some((role) => machine.roles.includes(role))).map(({ name }) => name);

export const anyMachine = ({ machines }: Layout): string[] => machines.map(({ name }) => name);

export const minerOf = (address: string): number => Number(address.slice(2));

export const allOf =
	(repairs: readonly Repair[]): Repair =>
	async () => {
		for (const repair of repairs) await repair();
	};

/** Sets a field until the repair. */
export function set<T extends object, K extends keyof T>(target: T, key: K, value: T[K]): Repair {
	const before = target[key];
	target[key] = value;
	return () => {
		target[key] = before;
	};
}
