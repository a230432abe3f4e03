/** What the kinds of faults have in common. */
import type { Role } from '../../../../src/domain/roster.ts';
import { ProcessClock } from '../fakes/time.ts';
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
	/** It strikes one of the layout's `softwareMachines`, which the plan then draws. */
	readonly needsParts?: boolean;
	/** Nothing shows it before the deadline opens. Until then a member may say "safe", and name what it cannot check. */
	showsInDeadline?(layout: Layout): boolean;
	/** Nothing shows it before the power is lost. */
	readonly showsAsLoss?: boolean;
	/** It costs sectors as soon as they are read, so its notification must precede the challenge. */
	readonly strikesAtChallenge?: boolean;
	/** A proof does not end, so an idle spare shows it only at the time limit of its rehearsed proof. */
	readonly stallsProofs?: boolean;
	/** It comes and goes, so it takes longer to recognize and to resolve. */
	readonly flaps?: boolean;
	/** The alarms that describe it. A message with another code must name the place. */
	readonly codes?: readonly string[];
	/** It needs no warning while it does no harm. */
	readonly isSilentIfCovered?: boolean;
	/** It keeps the mesh from knowing the outcome, as docs/readiness.md describes. */
	blinds?(layout: Layout): boolean;
	/** It can pass by itself inside a window, and must then cost nothing if enough time remains. */
	passes?(layout: Layout, ...place: string[]): boolean;
	/** Its delays do not follow the epoch, so they need mainnet's epochs. */
	needsRealEpochs?(...place: string[]): boolean;
	/** It leaves a record, which a warning may show for long after the repair. */
	readonly lingers?: boolean;
}

export type FaultKinds = Readonly<Record<string, FaultKind>>;

/** Gives each kind the traits that it does not set itself. */
export const sharing = (traits: Partial<FaultKind>, kinds: FaultKinds): FaultKinds =>
	Object.fromEntries(Object.entries(kinds).map(([name, kind]) => [name, { ...traits, ...kind }]));

export const isAttached = ({ caller }: Layout): boolean => caller !== undefined;

export const always = (): boolean => true;

/** Another system skips at once a sector that it cannot read, and may give up on an adapter that does not answer. */
export const isActive = ({ miners }: Layout): boolean => miners.every(({ mode = 'active' }) => mode === 'active');

export const sparesAdapter = (layout: Layout, ...place: string[]): boolean =>
	isActive(layout) || !layout.machines.some(({ name, hasAdapter }) => hasAdapter && place.includes(name));

/** Calls `fail` once in each period, and `recover` after `downEpochs`. The returned function stops both. */
export function flap(world: World, epochs: number, downEpochs: number, fail: Repair, recover: Repair): () => void {
	const clock = new ProcessClock(world.time);
	const { epochMs } = world.layout;
	const round = (): void => {
		fail();
		clock.after(downEpochs * epochMs, recover);
		clock.after(epochs * epochMs, round);
	};
	// The operator asks at whole and half epochs, and a crash must not cut off the answer.
	clock.after(epochMs / 10, round);
	return () => clock.kill();
}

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
