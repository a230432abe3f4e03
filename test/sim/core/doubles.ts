/**
 * Classifies messages that were paid for an already proven partition. docs/development/adr/0013 allows five causes:
 * - `split`: signed while both the mesh and the chain view were split
 * - `late`: signed within 3 epochs of the close
 * - `reverted`: a reorg undid a failure, and there was no time to wait for confirmation
 * - `gap`: signed again to fill a nonce gap
 * - `sender`: signed by a new sender when the wait for the old one's message was over, or too risky at the prices
 *
 * `at-once` (signed on both sides of a mesh split before either reached an mpool) and `other` are violations.
 */
import type { Effect } from '../../../src/core/api.ts';
import { limits } from '../../../src/domain/limits.ts';
import { EXIT_REFUSED, type Slot, skipsOf } from './chain.ts';
import { endOf, type FaultKind } from './faults.ts';
import { isBudgetTight } from './fee-oracle.ts';
import type { Receipt } from './tipset.ts';
import type { World } from './world.ts';

export const DOUBLES = ['gap', 'late', 'split', 'at-once', 'reverted', 'sender', 'other'] as const;
export type Double = (typeof DOUBLES)[number];
export const FORBIDDEN_DOUBLES: readonly Double[] = ['at-once', 'other'];

const MESH_CUTS: readonly FaultKind[] = ['split', 'flap', 'cut'];
const OUT_OF_GAS = 'exit-7';
const CHAIN_CUTS: readonly FaultKind[] = ['outage', 'stale', 'pool-loss', 'pool-wipe', 'reorg'];
/** Time to reconnect and catch up after a split. */
const HEAL_MS = 15_000;

export class Doubles {
	readonly #world: World;
	/** World time at which messages were signed, by CID. */
	readonly #signedAt = new Map<string, number>();
	/** Partitions that were signed again to fill a nonce gap. */
	readonly #fillers = new Set<string>();
	/** World time at which a partition's message first failed. */
	readonly #failedAt = new Map<string, number>();

	constructor(world: World) {
		this.#world = world;
	}

	effect(effect: Effect): void {
		if (effect.type !== 'decision') return;
		const { name, reason, work, facts } = effect.decision;
		if (name === 'push' && reason === 'signed') this.#signedAt.set(String(facts?.['cid']), this.#world.heap.now);
		const isFailure = name === 'submission-refused' && reason === OUT_OF_GAS && work !== undefined;
		if (isFailure && !this.#failedAt.has(work)) this.#failedAt.set(work, this.#world.heap.now);
		if (name === 'replace' && reason === 'fills-gap' && work !== undefined) this.#fillers.add(work);
	}

	/** Call at the end of the run. */
	count(): Partial<Record<Double, number>> {
		const { chain } = this.#world;
		const proven = new Map<string, Receipt>();
		const counts: Partial<Record<Double, number>> = {};
		for (const receipt of chain.landed) {
			const { message, exitCode } = receipt;
			const slot = chain.slotOf(message);
			if (message.call?.kind !== 'submit-post' || slot === undefined) continue;
			const { partition } = message.call.params;
			const key = `${slot.index}/${partition}`;
			const first = proven.get(key);
			if (exitCode === 0) proven.set(key, receipt);
			if (exitCode !== EXIT_REFUSED || first === undefined) continue;
			const why = this.#caseOf(slot, partition, first, receipt);
			counts[why] = (counts[why] ?? 0) + 1;
		}
		return counts;
	}

	#caseOf(slot: Slot, partition: number, first: Receipt, second: Receipt): Double {
		const { plan } = this.#world;
		const item = this.#world.itemsOf(slot).find((due) => due.partition === partition);
		if (item !== undefined && this.#fillers.has(item.id)) return 'gap';
		const signed = [first, second].map(({ message }) => this.#signedAt.get(message.cid) ?? 0);
		const at = Math.max(...signed);
		const apartMs = at - Math.min(...signed);
		if (at >= (slot.close - limits.lastEpochs) * plan.epochMs) return 'late';
		const isNewSender = first.message.signed.message.from !== second.message.signed.message.from;
		const epoch = Math.floor(at / plan.epochMs);
		const isTight = isBudgetTight(this.#world, slot.sender, skipsOf(first.message), epoch);
		if (isNewSender && (isTight || epoch >= slot.close - limits.oldSenderEpochs)) return 'sender';
		const cut = (kinds: readonly FaultKind[], ms: number): boolean =>
			plan.faults.some(
				(fault) => kinds.includes(fault.kind) && fault.at <= ms && ms <= endOf(fault, plan.epochMs) + HEAL_MS,
			);
		// Either message may have been invisible to the other side, because an mpool keeps only one per nonce.
		if (signed.some((ms) => cut(MESH_CUTS, ms) && cut(CHAIN_CUTS, ms))) return 'split';
		if (cut(MESH_CUTS, at) && apartMs < plan.epochMs) return 'at-once';
		// With more time, the retry would have waited for the failure to be confirmed.
		const waits = slot.close - limits.skipHoldEpochs - limits.confirmationEpochs;
		if (at < waits * plan.epochMs) return 'other';
		const failedAt = this.#failedAt.get(item?.id ?? '') ?? Number.POSITIVE_INFINITY;
		const isReverted = plan.faults.some((fault) => fault.kind === 'reorg' && endOf(fault, plan.epochMs) >= failedAt);
		return isReverted ? 'reverted' : 'other';
	}
}
