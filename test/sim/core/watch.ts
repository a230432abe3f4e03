/** The observers of a run: invariants, progress checks, metrics and the trace. */
import type { Envelope } from '../../../src/codec/mesh/envelope.ts';
import type { Effect, Event } from '../../../src/core/api.ts';
import type { WorkItem } from '../../../src/domain/work.ts';
import type { Write } from '../../../src/domain/write.ts';
import { Doubles } from './doubles.ts';
import { checkFees } from './fee-oracle.ts';
import { HeldProofs } from './held-proofs.ts';
import { Invariants } from './invariants.ts';
import { Metrics } from './metrics.ts';
import type { SimNode } from './node.ts';
import { NonceIntents } from './nonce-intents.ts';
import { Progress } from './progress.ts';
import type { World } from './world.ts';

export class Watch {
	readonly violations: string[] = [];
	readonly metrics: Metrics;
	readonly doubles: Doubles;
	readonly #invariants: Invariants;
	readonly #progress: Progress;
	readonly #held: HeldProofs;
	readonly #intents: NonceIntents;
	readonly #world: World;

	constructor(world: World) {
		this.#world = world;
		this.metrics = new Metrics(world);
		this.doubles = new Doubles(world);
		const violate = (rule: string): void => this.violate(rule);
		this.#invariants = new Invariants(world, violate);
		this.#progress = new Progress(world, violate);
		this.#held = new HeldProofs(world, violate);
		this.#intents = new NonceIntents(world, violate);
	}

	violate(rule: string): void {
		if (this.violations.includes(rule)) return;
		this.violations.push(rule);
		this.#world.trace.line(`VIOLATION ${rule}`);
	}

	before(node: SimNode, event: Event): void {
		this.#world.trace.event(node, event);
	}

	after(node: SimNode, effects: readonly Effect[]): void {
		this.#invariants.decided(node, effects);
		this.#held.decided(node, effects);
		if (this.#world.isHonest(node)) this.#intents.decided(node, effects);
		for (const rule of checkFees(node, effects)) this.violate(rule);
	}

	observe(node: SimNode, effect: Effect): void {
		this.#world.trace.effect(node, effect);
		if (!this.#world.isHonest(node)) return;
		this.#invariants.effect(node, effect);
		this.metrics.effect(effect);
		this.doubles.effect(effect);
	}

	published(node: SimNode, envelope: Envelope): void {
		this.#invariants.published(node, envelope);
		this.#held.published(envelope);
	}

	wrote(node: SimNode, batch: readonly Write[]): void {
		if (batch.length > 0 && this.#world.isHonest(node)) this.#invariants.wrote(node, batch);
	}

	lostDisk(node: SimNode): void {
		this.#invariants.lostDisk(node);
	}

	proofStarted(node: SimNode, work: WorkItem): void {
		this.metrics.proofStarted(node, work);
	}

	proofEnded(node: SimNode, work: WorkItem['id']): void {
		this.metrics.proofEnded(node, work);
	}

	proofMade(_node: SimNode, work: WorkItem): void {
		this.metrics.proofMade(work);
	}

	epoch(): void {
		this.#progress.epoch();
		this.#held.epoch();
	}

	/** Runs the final checks. */
	end(): void {
		this.#invariants.end();
		this.#progress.end();
		this.#world.lender?.end();
	}
}
