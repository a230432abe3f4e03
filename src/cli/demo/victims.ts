/**
 * Kills nodes during the demo. The default victim is the first prover to start a proof. Before that kill, a key selects
 * another kind. After it, each key kills one more node if the mesh has a redundant one.
 */

import type { ControlEvent } from '../../node/entry/reports.ts';
import type { Clock } from '../../ports/clock.ts';
import { duration } from '../../text/format.ts';
import type { Cluster } from './cluster.ts';
import type { ClusterNode } from './cluster-node.ts';
import type { ObservedClaim, Observer } from './observer.ts';
import { BOOTSTRAP, FULL_NODES } from './plan.ts';
import { KILL_TRIGGERS, VICTIM_KINDS, type VictimKind } from './victim-kinds.ts';

/** Downtime of a killed storage node, similar to a restart by a service manager. */
export const DEMO_RESTART_MS = 10_000;

export interface Kill {
	readonly name: string;
	readonly wallMs: number;
	/** The partitions that the victim had claimed. */
	readonly works: readonly Pick<ObservedClaim, 'work' | 'partition'>[];
}

/** A partition whose only prover was killed. */
export interface Abandoned {
	readonly work: string;
	readonly partition: number;
	readonly wallMs: number;
	/** The claim with which another node took over. */
	readonly claim: ObservedClaim | undefined;
}

export interface VictimsOptions {
	readonly first: VictimKind;
	readonly clock: Clock;
	readonly note: (text: string) => void;
	/** Cancels pending restarts. */
	readonly signal: AbortSignal;
}

export class Victims {
	readonly kills: Kill[] = [];
	readonly #cluster: Cluster;
	readonly #observer: Observer;
	readonly #options: VictimsOptions;
	#choice: VictimKind;
	/** True until the first kill. */
	#awaitsFirstKill = true;
	/** The kinds whose trigger event has already occurred. A key for one of them kills at once. */
	readonly #triggered = new Set<VictimKind>();
	/** Chain nodes whose full node is dead. */
	readonly #cutOff = new Set<string>();
	readonly #printedTakeovers = new Set<string>();
	/** Serializes kills, so that each one sees which nodes remain. */
	#killQueue: Promise<void> = Promise.resolve();
	#restarts: Promise<void> = Promise.resolve();
	#pending = 0;

	constructor(cluster: Cluster, observer: Observer, options: VictimsOptions) {
		this.#cluster = cluster;
		this.#observer = observer;
		this.#options = options;
		this.#choice = options.first;
	}

	/** Kills the selected victim when its trigger event arrives. */
	onEvent(event: ControlEvent, node: ClusterNode): void {
		for (const kind of VICTIM_KINDS) {
			if (!KILL_TRIGGERS[kind].moment(event)) continue;
			this.#triggered.add(kind);
			if (this.#awaitsFirstKill && kind === this.#choice) this.#enqueueKill(kind, node);
		}
	}

	press(kind: VictimKind): void {
		if (!this.#awaitsFirstKill || this.#triggered.has(kind)) {
			this.#enqueueKill(kind, undefined);
		} else if (kind !== this.#choice) {
			this.#choice = kind;
			this.#options.note(`The victim will be a ${KILL_TRIGGERS[kind].label}, ${KILL_TRIGGERS[kind].when}.`);
		}
	}

	/** Describes the current key bindings. */
	hint(): string {
		const keys = VICTIM_KINDS.map((kind) => `${KILL_TRIGGERS[kind].key} ${KILL_TRIGGERS[kind].label}`).join(', ');
		const { label, when } = KILL_TRIGGERS[this.#choice];
		return this.#awaitsFirstKill
			? `To be killed: a ${label}, ${when}.\nChoose another: ${keys}. Ctrl-C quits.`
			: `Kill one more: ${keys}. Ctrl-C quits.`;
	}

	/** Lists the victims' partitions, except those that had a second prover or that the victim had already proven. */
	abandoned(): readonly Abandoned[] {
		const observer = this.#observer;
		return this.kills.flatMap(({ name, wallMs, works }) =>
			works
				.filter(({ work }) => observer.prover(work) !== this.#cluster.node(name).home.identity.id)
				.filter(({ work }) => !observer.wasShared(work, wallMs, name))
				.map((held) => ({ ...held, wallMs, claim: observer.claimAfter(held.work, wallMs, name) })),
		);
	}

	/** Prints each takeover once. */
	printTakeovers(): void {
		for (const { work, partition, wallMs, claim } of this.abandoned()) {
			if (claim === undefined || this.#printedTakeovers.has(work)) continue;
			this.#printedTakeovers.add(work);
			this.#options.note(
				`${claim.node} took partition ${partition} over ${duration(claim.wallMs - wallMs)} after the kill.`,
			);
		}
	}

	/** True if no kill or restart is in progress. */
	get idle(): boolean {
		return this.#pending === 0;
	}

	/** Waits for all kills and restarts. Rejects if one failed. */
	async settled(): Promise<void> {
		await this.#killQueue;
		await this.#restarts;
	}

	/** Returns a live chain node, whose view includes claims and messages. */
	witness(): ClusterNode | undefined {
		return this.#candidates('submitter').at(-1);
	}

	#enqueueKill(kind: VictimKind, node: ClusterNode | undefined): void {
		this.#awaitsFirstKill = false;
		this.#killQueue = this.#track(this.#killQueue.then(() => this.#kill(kind, node)));
	}

	#track(task: Promise<void>): Promise<void> {
		this.#pending++;
		// `settled` reports a failure.
		void task.catch(() => undefined).then(() => this.#pending--);
		return task;
	}

	/** Running nodes of this kind, excluding those whose full node was killed. */
	#candidates(kind: VictimKind): readonly ClusterNode[] {
		const prefix = kind === 'submitter' || kind === 'full-node' ? 'chain-' : kind;
		return [...this.#cluster.nodes.values()].filter(
			({ name, running }) => running && name.startsWith(prefix) && !this.#cutOff.has(name),
		);
	}

	async #kill(kind: VictimKind, chosen: ClusterNode | undefined): Promise<void> {
		const candidates = this.#candidates(kind);
		const victim = candidates.find((node) => node === chosen) ?? candidates[0];
		if (victim === undefined || candidates.length < 2) {
			this.#options.note(`Not killing the last ${KILL_TRIGGERS[kind].label}: the mesh needs it.`);
		} else if (kind === 'full-node') {
			await this.#killFullNode(victim);
		} else {
			await this.#killNode(victim);
			if (kind === 'storage') this.#restart(victim);
		}
	}

	async #killNode(victim: ClusterNode): Promise<void> {
		const wallMs = this.#options.clock.wallMs();
		await victim.kill();
		const works = this.#observer.died(victim.name, wallMs).map(({ work, partition }) => ({ work, partition }));
		this.kills.push({ name: victim.name, wallMs, works });
		const list = works.map(({ partition }) => partition).join(', ');
		const held = works.length === 0 ? '' : ` while it worked on partition${works.length > 1 ? 's' : ''} ${list}`;
		this.#options.note(`Killed ${victim.name} with SIGKILL${held}.`);
	}

	/** Restarts a storage node as a service manager would, because some sectors have no other copy. */
	#restart(victim: ClusterNode): void {
		const { clock, note, signal } = this.#options;
		note(`Restarting ${victim.name} in ${duration(DEMO_RESTART_MS)}: some sectors have no other copy.`);
		const startAgain = async (): Promise<void> => {
			await clock.sleep(DEMO_RESTART_MS, signal);
			await this.#cluster.startNodes([victim.name], this.#cluster.node(BOOTSTRAP).addresses);
			note(`${victim.name} is back.`);
		};
		this.#restarts = this.#track(Promise.all([this.#restarts, startAgain()]).then(() => undefined));
	}

	async #killFullNode(victim: ClusterNode): Promise<void> {
		const { name } = victim;
		this.#cutOff.add(name);
		this.kills.push({ name: `full node of ${name}`, wallMs: this.#options.clock.wallMs(), works: [] });
		await this.#cluster.chain.call('Devnet.KillFullNode', [FULL_NODES[name]]);
		this.#options.note(`Killed the full node of ${name}: its connections are cut.`);
	}
}
