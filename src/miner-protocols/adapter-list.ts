/**
 * The adapters of one node, through which miner software requests proofs. Each adapter adds itself here and reports its
 * problems, which become `adapter-disconnected` alarms. The other members see the list in this node's profile.
 */
import { minerAddress } from '../codec/chain/address.ts';
import type { ActorId } from '../domain/ids.ts';
import type { Facts } from '../domain/monitoring/alarms.ts';
import type { ProgramKind } from '../domain/program-kinds.ts';
import type { Clock } from '../ports/clock.ts';

/** Precision of the time of an adapter's last request. */
export const ADAPTER_REQUEST_MS = 60_000;

export interface Adapter {
	/** The miner software that it serves. */
	readonly caller: ProgramKind;
	/** The subject of its `adapter-disconnected` alarm. */
	readonly name: string;
	/** Null means any miner that the roster assigns to the node. Empty if the program is known not to use the adapter. */
	miners: ActorId[] | null;
	/** Whether it serves WindowPoSt, and whether it serves WinningPoSt. */
	readonly window: boolean;
	readonly winning: boolean;
	lastRequestWallMs: number | null;
	/** True while an adapter that calls the other system is not connected to it. */
	connecting?: boolean;
}

/** Raises the adapter's alarm, or clears it if there are no facts. */
type SetAlarm = (name: string, facts?: Facts<'adapter-disconnected'>) => void;

type Problem = Omit<Facts<'adapter-disconnected'>, 'component'>;

/** `choosesWorker`: the program chooses among its registered workers and its own prover, as lotus-miner does. */
type Programs = Readonly<Record<ProgramKind, { readonly name: string; readonly choosesWorker: boolean }>>;

export class AdapterList {
	readonly #clock: Clock;
	readonly #programs: Programs;
	readonly #setAlarm: SetAlarm;
	readonly #adapters = new Map<string, Adapter>();

	constructor(clock: Clock, setAlarm: SetAlarm, programs: Programs) {
		this.#programs = programs;
		this.#clock = clock;
		this.#setAlarm = setAlarm;
	}

	/** Returns the adapter of that name, which it adds if it is new. */
	add(caller: ProgramKind, name: string, kinds: readonly ('window' | 'winning')[]): Adapter {
		const offers = { window: kinds.includes('window'), winning: kinds.includes('winning') };
		return this.#adapters.getOrInsert(name, { caller, name, miners: null, ...offers, lastRequestWallMs: null });
	}

	/** The time is coarse, because each change sends the node's profile to every member. */
	requested(adapter: Adapter): void {
		const now = Math.round(this.#clock.wallMs());
		if (Math.abs(now - (adapter.lastRequestWallMs ?? Infinity)) >= ADAPTER_REQUEST_MS) adapter.lastRequestWallMs = now;
	}

	/** Raises the adapter's alarm for the problem, or clears it if there is none. */
	report({ caller, name, miners, window }: Adapter, problem?: Problem): void {
		const isUnused = miners?.length === 0;
		const miner = miners && !isUnused && { miner: miners.map((id) => minerAddress(id)).join() };
		// The alarm names the broken component. If the mesh has no prover, that is not the adapter. An adapter that serves
		// only WinningPoSt has separate components, because no deadline depends on it.
		const adapterComponent = window ? 'adapter' : 'winning-adapter';
		const proverComponent = window ? 'capacity' : 'block';
		const component = problem?.code === 'request-no-prover' ? proverComponent : adapterComponent;
		// Without the adapter, Curio and Damocles get no proof. lotus-miner may still use its own prover, so it gets only a
		// warning here. The miner's verdict judges whether that prover works.
		const severity = this.#programs[caller].choosesWorker || isUnused ? 'warning' : 'critical';
		const facts: Facts<'adapter-disconnected'> | undefined = problem && { ...problem, ...miner, component, severity };
		this.#setAlarm(name, isUnused ? undefined : facts);
		// This warning can last for hours. It has its own subject, so that the program's restart is a new incident, which
		// gets its grace period and can be muted.
		this.#setAlarm(`${name} (unused)`, isUnused ? facts : undefined);
	}

	programName({ caller }: Adapter): string {
		return this.#programs[caller].name;
	}

	list(): Adapter[] {
		return [...this.#adapters.values()].map((adapter) => ({ ...adapter }));
	}
}
