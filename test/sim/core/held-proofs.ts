/** Checks the rules about proofs that skip unreadable sectors: S9, S10 and L6. */

import type { Envelope } from '../../../src/codec/mesh/envelope.ts';
import { decodeGiveUp } from '../../../src/codec/mesh/give-up.ts';
import type { Effect } from '../../../src/core/api.ts';
import { MISSING_EPOCHS, MISSING_LEAST_MS } from '../../../src/core/leases/gathering/missing-sectors.ts';
import { epochNow, inspect } from '../../../src/core/runtime/index.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { WorkId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { sendsNothing } from '../../../src/domain/modes/mode.ts';
import type { WorkItem } from '../../../src/domain/work.ts';
import { isBudgetTight } from './fee-oracle.ts';
import type { SimNode } from './node.ts';
import { CLASS_OF } from './oracle.ts';
import { HELD_EPOCHS } from './plan.ts';
import { SLOWEST_PERMILLE } from './prover.ts';
import type { World } from './world.ts';

/** S10: time to cancel a proof. */
const CANCEL_MS = 2_000;
/** L6: two gathers, and the wait for a peer's retry. */
const GATHERS_MS = 60_000;

export class HeldProofs {
	readonly #world: World;
	readonly #violate: (rule: string) => void;
	/** Sectors that some holder has ever refused, by partition. */
	readonly #refused = new Map<WorkId, Bitfield>();
	#givenUp = Bitfield.empty;
	/** Since when an idle prover has lacked the same sectors, by machine and partition. */
	readonly #idle = new Map<string, { readonly since: number; readonly lacking: Bitfield }>();

	constructor(world: World, violate: (rule: string) => void) {
		this.#world = world;
		this.#violate = violate;
	}

	published({ kind, body }: Envelope): void {
		if (kind === 'ref')
			this.#refused.set(body.work, body.sectors.union(this.#refused.get(body.work) ?? Bitfield.empty));
		if (kind === 'ext') this.#givenUp = this.#givenUp.union(decodeGiveUp(body)?.sectors ?? Bitfield.empty);
	}

	/** S9. A liar's refusals are not observed, so the rule covers the sectors of honest holders. */
	decided(node: SimNode, effects: readonly Effect[]): void {
		const { state } = node;
		const isNew = effects.some((effect) => effect.type === 'decision' && effect.decision.name === 'sign');
		for (const effect of isNew ? effects : []) {
			if (effect.type !== 'sign' || effect.call.kind !== 'submit-post' || !this.#world.isHonest(node)) continue;
			const { item } = state.partitions.get(effect.work);
			const { skipped } = effect.call.params;
			if (inspect(state, state.now, () => epochNow(state)) >= item.close - HELD_EPOCHS) continue;
			const { sender, epoch } = state.chain.views.get(item.miner);
			if (isBudgetTight(this.#world, sender.address, skipped, epoch)) continue;
			const unexplained = this.#world.holders
				.filter((holder) => !this.#world.isHonest(holder))
				.reduce((rest, { storage }) => rest.subtract(storage.held), skipped)
				.subtract(this.#refused.get(item.id) ?? Bitfield.empty)
				.subtract(this.#givenUp)
				.subtract(this.#world.chain.newSectors)
				.subtract(this.#world.plan.fees?.faulty ?? Bitfield.empty);
			if (unexplained.size > 0) this.#violate('S9 a proof is sent early without sectors that may return');
		}
	}

	/** Call once per epoch. */
	epoch(): void {
		const { chain, nodes, plan } = this.#world;
		const provers = nodes.filter(({ config }) => config.slots.length > 0);
		for (const node of provers) if (node.isAwake && this.#world.isHonest(node)) this.#checkSlots(node);
		// Other faults can delay any proof. L1 and L2 cover them.
		if (plan.faults.some(({ kind }) => CLASS_OF[kind] !== 'storage')) return;
		for (const slot of chain.slots) {
			if (chain.epoch <= slot.challenge || chain.epoch >= slot.close) continue;
			// Shadow proofs wait for requests, which R2 covers.
			if (sendsNothing(this.#world.modes.get(slot.miner)?.mode)) continue;
			for (const item of this.#world.itemsOf(slot)) for (const node of provers) this.#checkIdle(node, item);
		}
	}

	/** S10. An early proof that is close to its own latest start is no longer early. */
	#checkSlots({ state }: SimNode): void {
		if (state === null) return;
		const { chain, plan } = this.#world;
		const jobs = state.jobs.values().filter(({ work }) => state.partitions.get(work)?.item.kind !== 'dry');
		const allProofsMs = (state.partitions.size * plan.proveMs * SLOWEST_PERMILLE) / 1_000 + limits.gatherShareMs;
		const hasTime = (work: WorkId): boolean =>
			((state.partitions.get(work)?.item.close ?? 0) - HELD_EPOCHS - chain.epoch) * plan.epochMs > 2 * allProofsMs;
		const isWaiting = jobs.some(
			({ phase, early, gatheredAt }) => phase === 'ready' && !early && state.decidedAt > (gatheredAt ?? 0) + CANCEL_MS,
		);
		if (isWaiting && jobs.some(({ early, phase, work }) => early && phase === 'prove' && hasTime(work)))
			this.#violate('S10 an early proof keeps another partition from its slot');
	}

	/** L6 */
	#checkIdle(node: SimNode, item: WorkItem): void {
		const { heap, nodes, plan } = this.#world;
		const key = `${node.id}/${item.id}`;
		const manifest = node.state?.manifests.get(item.sectorRoot)?.sectors ?? Bitfield.empty;
		const lacking = this.#world.lacking(node, manifest);
		const isBusy = node.state?.jobs.keys().some((work) => work !== item.id) ?? true;
		const isServed = nodes.some(
			({ state }) => state?.results.get(item.id)?.best != null || state?.jobs.get(item.id)?.phase === 'prove',
		);
		if (!node.isAwake || isBusy || isServed || lacking.size === 0 || lacking.size === manifest.size) {
			this.#idle.delete(key);
			return;
		}
		const known = this.#idle.get(key);
		const since = known?.lacking.equals(lacking) ? known.since : heap.now;
		this.#idle.set(key, { since, lacking });
		const patienceMs = Math.max(MISSING_LEAST_MS, MISSING_EPOCHS * plan.epochMs);
		if (heap.now - since > patienceMs + GATHERS_MS + (plan.proveMs * SLOWEST_PERMILLE) / 1_000)
			this.#violate('L6 an idle prover does not prove the readable sectors');
	}
}
