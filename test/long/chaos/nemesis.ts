/**
 * Injects and heals faults drawn from a seed. Victims also depend on which nodes are busy, so runs are not fully
 * reproducible. One node of each role and all but two provers stay healthy, so every partition remains provable.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../sim/random.ts';
import { DEATHS, type Fault, type FaultKind, SILENCES } from './faults.ts';
import { INJECTORS } from './injectors.ts';
import type { Journal } from './journal.ts';
import type { ChaosMesh, NodeShape } from './mesh.ts';

export interface NemesisOptions {
	readonly kinds: readonly FaultKind[];
	/** Mean time between the beginnings of two faults. */
	readonly gapMs: number;
}

/** The context of an injector. */
export interface Injection {
	readonly mesh: ChaosMesh;
	readonly random: Random;
	/** Aborts when all faults must heal at once. */
	readonly quiet: AbortSignal;
	/** The node to hit; link faults draw their own. */
	readonly victim: string;
	/** Records the fault. The injector sets its end time. */
	readonly began: (victims: readonly string[], detail: string) => Fault;
	/** All faults so far. */
	readonly faults: readonly Fault[];
}

/** Maximum provers down at once. With three, the mesh assumes a network partition. */
const PROVERS_LOST = 2;
/** Probability that a kill or pause targets a node with leases. */
const BUSY_PERMILLE = 900;

export class Nemesis {
	readonly faults: Fault[] = [];
	readonly #mesh: ChaosMesh;
	readonly #journal: Journal;
	readonly #random: Random;
	readonly #options: NemesisOptions;
	readonly #quiet = new AbortController();
	readonly #running = new Set<Promise<void>>();
	/** Nodes that currently have a fault. */
	readonly #hit = new Set<string>();
	/** Kinds that hit the mesh as a whole, one at a time. */
	readonly #active = new Set<FaultKind>();

	constructor(mesh: ChaosMesh, journal: Journal, random: Random, options: NemesisOptions) {
		this.#mesh = mesh;
		this.#journal = journal;
		this.#random = random;
		this.#options = options;
	}

	/** Injects faults until `calm` is called. */
	async run(): Promise<void> {
		const { kinds, gapMs } = this.#options;
		while (!this.#quiet.signal.aborted && kinds.length > 0) {
			await pause(this.#random.between(gapMs / 2, (gapMs * 3) / 2), this.#quiet.signal);
			if (this.#quiet.signal.aborted) break;
			const kind = this.#random.pick(kinds);
			const task = this.#inject(kind);
			this.#running.add(task);
			void task.finally(() => this.#running.delete(task)).catch(() => undefined);
		}
	}

	/** Heals all faults and waits for recovery. Rejects if an injector failed. */
	async calm(): Promise<void> {
		this.#quiet.abort();
		await Promise.all(this.#running);
	}

	async #inject(kind: FaultKind): Promise<void> {
		const { wholeMesh, inject } = INJECTORS[kind];
		if (wholeMesh && this.#active.has(kind)) return;
		const victim = wholeMesh ? '' : this.#victim(kind);
		if (victim === undefined) return;
		this.#active.add(kind);
		if (!wholeMesh) this.#hit.add(victim);
		const began = (victims: readonly string[], detail: string): Fault => {
			const fault: Fault = { kind, victims, atMs: Date.now(), endMs: undefined, failure: undefined, detail };
			this.faults.push(fault);
			if (DEATHS.includes(kind)) for (const name of victims) this.#journal.died(name);
			return fault;
		};
		try {
			const { signal } = this.#quiet;
			await inject({ mesh: this.#mesh, random: this.#random, quiet: signal, victim, began, faults: this.faults });
		} finally {
			this.#active.delete(kind);
			this.#hit.delete(victim);
		}
	}

	/** Picks a node that the mesh can spare. */
	#victim(kind: FaultKind): string | undefined {
		const spare = this.#mesh.shape.filter(({ name }) => this.#isSpare(name)).map(({ name }) => name);
		if (spare.length === 0) return undefined;
		const busy = spare.filter((name) => this.#journal.held(name) > 0);
		const loss = DEATHS.includes(kind) || SILENCES.includes(kind);
		const prefersBusy = loss && this.#random.chance(BUSY_PERMILLE);
		if (!prefersBusy || busy.length === 0) return this.#random.pick(spare);
		// Take the busier of two draws. This causes many takeovers without always hitting the same partition.
		const [a, b] = [this.#random.pick(busy), this.#random.pick(busy)];
		return this.#journal.held(a) >= this.#journal.held(b) ? a : b;
	}

	#isSpare(name: string): boolean {
		if (this.#hit.has(name)) return false;
		const left = this.#mesh.shape.filter((node) => node.name !== name && !this.#hit.has(node.name));
		const roles: readonly NodeShape['roles'][number][] = ['chain', 'submitter', 'storage'];
		const provers = this.#mesh.shape.filter(({ slots }) => slots > 0).length;
		return (
			roles.every((role) => left.some((node) => node.roles.includes(role))) &&
			left.filter(({ slots }) => slots > 0).length >= provers - PROVERS_LOST
		);
	}
}

/** Sleeps, but returns early when the signal aborts. */
export async function pause(ms: number, quiet: AbortSignal): Promise<void> {
	try {
		await sleep(ms, undefined, { signal: quiet });
	} catch (error) {
		if (!quiet.aborted) throw error;
	}
}
