/**
 * Checks the safety invariants, which docs/development/testing.md lists.
 *
 * These also hold for a miner's mode:
 * - M1, M2. Nothing is signed or pushed in shadow mode, or before the standby epoch.
 * - M3. No shadow proof starts on a prover that knows of an open request.
 *
 * This file checks S1 to S5 and M1 to M3 on every change and at the end. S6 and S7 have their own tests. The others
 * are checked in progress.ts, held-proofs.ts, nonce-intents.ts and lender.ts.
 */

import type { Envelope } from '../../../src/codec/mesh/envelope.ts';
import type { Result } from '../../../src/codec/mesh/result.ts';
import { resultHash } from '../../../src/codec/mesh/work-id.ts';
import type { Effect } from '../../../src/core/api.ts';
import { isPresent } from '../../../src/core/membership/index.ts';
import { bestResult } from '../../../src/core/proofs/index.ts';
import { RESULT_REPLICAS } from '../../../src/core/proofs/replication.ts';
import { compareResults } from '../../../src/core/proofs/results.ts';
import { epochNow, readStatement } from '../../../src/core/runtime/index.ts';
import type { Hex32, WorkId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { sendsNothing } from '../../../src/domain/modes/mode.ts';
import type { Write } from '../../../src/domain/write.ts';
import type { SimNode } from './node.ts';
import { isGoodProof } from './proofs.ts';
import { receiptKey } from './tipset.ts';
import type { World } from './world.ts';

type Violate = (rule: string) => void;

const KEPT_MOST = 32;

interface Kept {
	readonly result: Result;
	readonly hash: Hex32;
}

export class Invariants {
	readonly #world: World;
	readonly #violate: Violate;
	/** Last (incarnation, sequence) of each machine. */
	readonly #said = new Map<SimNode, readonly [number, number]>();
	/** Cache of recently decoded results. */
	readonly #kept: { readonly value: Uint8Array; readonly envelope: Envelope }[] = [];
	/** Best result on each disk. */
	readonly #results = new Map<SimNode, Map<WorkId, Kept>>();
	/** How many machines a prover could see when it considered its result replicated. */
	readonly #seen = new Map<SimNode, Map<WorkId, number>>();
	/** When a replica's disk was lost. Peers may count that replica until they notice. */
	readonly #lost = new Map<WorkId, number>();

	constructor(world: World, violate: Violate) {
		this.#world = world;
		this.#violate = violate;
	}

	/** S1, S5: checks an honest machine's statements. */
	published(node: SimNode, envelope: Envelope): void {
		const { incarnation, sequence } = envelope;
		const [lastIncarnation, lastSequence] = this.#said.get(node) ?? [0, -1];
		if (incarnation < lastIncarnation || (incarnation === lastIncarnation && sequence <= lastSequence)) {
			this.#violate(`S5 ${this.#name(node)} went back to ${incarnation}/${sequence}`);
		}
		this.#said.set(node, [incarnation, sequence]);
		if (envelope.kind === 'res') this.#judge(node, envelope.body, 'tells');
	}

	/** Resets the expectations for a machine that lost its disk. */
	lostDisk(node: SimNode): void {
		const { now } = this.#world.heap;
		for (const work of this.#results.get(node)?.keys() ?? []) this.#lost.set(work, now);
		this.#results.delete(node);
	}

	/** S1, S5: checks what a machine signs and serves, and that it reports no false clone. */
	effect(node: SimNode, effect: Effect): void {
		if (effect.type === 'sign' && effect.call.kind === 'submit-post') {
			const { proof, skipped } = effect.call.params;
			if (!isGoodProof(effect.work, skipped, proof)) this.#violate(`S1 ${this.#name(node)} signs for a bad proof`);
		} else if (effect.type === 'answer-pull') {
			for (const { statement } of effect.statements) {
				if (statement.envelope.kind === 'res') this.#judge(node, statement.envelope.body, 'serves');
			}
		} else if (effect.type === 'decision' && effect.decision.name === 'result-acknowledged') {
			this.#acknowledged(node, effect.decision.work as WorkId);
		} else if (effect.type === 'alarm' && effect.alarm.code === 'key-cloned') {
			this.#violate(`S5 ${this.#name(node)} mistakes its previous run for a clone`);
		}
	}

	#judge(node: SimNode, { work, skipped, proof }: Result, does: string): void {
		if (!isGoodProof(work, skipped, proof)) this.#violate(`S1 ${this.#name(node)} ${does} a bad proof`);
	}

	/**
	 * S1, S2, S3: checks store writes. Results and messages are never deleted before the first retention ends. The
	 * exception is a machine whose only chain node reports far-future epochs; it fetches them again later.
	 */
	wrote(node: SimNode, batch: readonly Write[]): void {
		const { chain } = this.#world;
		const isMisled = node.state !== null && epochNow(node.state) > chain.epoch + limits.retentionEpochs;
		const mayDelete = isMisled || chain.epoch > limits.retentionEpochs + chain.slots[0].close;
		for (const write of batch) {
			if (write.key.startsWith('r/')) {
				if (write.type === 'put') this.#keeps(node, write.value);
				else if (!mayDelete && this.#isDue(write.key.slice(2) as WorkId))
					this.#violate(`S3 ${this.#name(node)} deletes a result`);
				else if (!isMisled) this.#results.get(node)?.delete(write.key.slice(2) as WorkId);
			} else if (write.type === 'del' && write.key.startsWith('s/') && !mayDelete) {
				this.#violate(`S3 ${this.#name(node)} deletes a submission`);
			}
		}
	}

	#keeps(node: SimNode, value: Uint8Array): void {
		const envelope = this.#read(value);
		if (envelope.kind !== 'res') {
			this.#violate(`S1 ${this.#name(node)} keeps something else as a result`);
			return;
		}
		this.#judge(node, envelope.body, 'keeps');
		const kept = { result: envelope.body, hash: resultHash(envelope.body.proof, envelope.body.skipped) };
		const mine = this.#results.get(node) ?? new Map<WorkId, Kept>();
		this.#results.set(node, mine);
		const before = mine.get(envelope.body.work);
		if (before !== undefined && compareResults(kept, before) > 0) {
			this.#violate(`S3 ${this.#name(node)} keeps a worse result than before`);
		}
		mine.set(envelope.body.work, kept);
	}

	/** Decodes with a cache, since most disks hold the same bytes. */
	#read(value: Uint8Array): Envelope {
		const known = this.#kept.find((other) => Buffer.compare(other.value, value) === 0);
		if (known !== undefined) return known.envelope;
		const { envelope } = readStatement(value);
		this.#kept.unshift({ value, envelope });
		this.#kept.length = Math.min(this.#kept.length, KEPT_MOST);
		return envelope;
	}

	#isDue(work: WorkId): boolean {
		return this.#world.chain.slots.some((slot) => this.#world.itemsOf(slot).some(({ id }) => id === work));
	}

	/** M1, M2: a mode holds back messages. M3: no shadow proof starts while a prover knows of an open request. */
	#checkMode(node: SimNode, effect: Effect): void {
		const { modes, chain } = this.#world;
		const { state } = node;
		if (effect.type === 'prove' && effect.work.kind === 'post' && modes.get(effect.work.miner)?.mode === 'shadow') {
			if (state?.partitions.values().some(({ item, announcers }) => item.kind === 'request' && announcers.size > 0))
				this.#violate('M3 a shadow proof goes before a request');
		}
		const work = effect.type === 'push' ? state?.messages.get(effect.cid)?.submission.work : undefined;
		const item = state?.partitions.get(effect.type === 'sign' ? effect.work : (work as WorkId))?.item;
		const mode = item && modes.get(item.miner);
		if (sendsNothing(mode?.mode)) this.#violate('M1 a message is sent in shadow mode');
		if (item !== undefined && mode?.mode === 'standby' && chain.epoch < item.close - mode.beforeCloseEpochs)
			this.#violate('M2 a message is sent too early in standby mode');
	}

	/** Records the visible peers at decision time. More may be visible by the time the effect runs. */
	decided(node: SimNode, effects: readonly Effect[]): void {
		const { state } = node;
		for (const effect of effects) {
			if (this.#world.modes.size > 0 && this.#world.isHonest(node)) this.#checkMode(node, effect);
			if (state === null || effect.type !== 'decision' || effect.decision.name !== 'result-acknowledged') continue;
			const seen = this.#world.nodes.filter(({ id }) => isPresent(state, id)).length;
			const mine = this.#seen.get(node) ?? new Map<WorkId, number>();
			this.#seen.set(node, mine.set(effect.decision.work as WorkId, seen));
		}
	}

	/** S2: a result counts as replicated only on three disks, or on all visible ones. Liars may claim a replica. */
	#acknowledged(node: SimNode, work: WorkId): void {
		const { nodes, liars } = this.#world;
		const copies = nodes.filter((other) => this.#results.get(other)?.has(work)).length;
		const lostAt = this.#lost.get(work);
		const isUnheard = lostAt !== undefined && this.#world.heap.now < Math.max(lostAt, node.resumedAt) + limits.leaseMs;
		const seen = this.#seen.get(node)?.get(work) ?? 0;
		if (copies + Number(isUnheard) + liars.size < Math.min(RESULT_REPLICAS, seen)) {
			this.#violate(`S2 ${this.#name(node)} counts ${copies} copies as enough`);
		}
	}

	end(): void {
		for (const [node, results] of this.#results) {
			if (!node.isAwake || node.state === null || !this.#world.isHonest(node)) continue;
			for (const work of results.keys()) {
				const known = node.state.partitions.get(work);
				if (known !== undefined && bestResult(node.state, known) === null) {
					this.#violate(`S2 ${this.#name(node)} lost a result that its disk holds`);
				}
			}
		}
		this.#checkChain();
	}

	/** S4: one message for each nonce, none left out, and no partition counted twice. */
	#checkChain(): void {
		const { tip, slots } = this.#world.chain;
		for (const [sender, next] of tip.nonces) {
			for (let nonce = 0; nonce < next; nonce++) {
				if (!tip.receipts.has(receiptKey(sender, nonce))) this.#violate(`S4 no message at nonce ${nonce}`);
			}
		}
		const accepted = this.#world.chain.landed.filter(({ exitCode }) => exitCode === 0);
		const bySlot = Map.groupBy(accepted, ({ message }) => this.#world.chain.slotOf(message));
		for (const slot of slots) {
			const proven = bySlot.get(slot) ?? [];
			if (proven.length !== (tip.posted.get(slot.index)?.size ?? 0)) this.#violate('S4 a partition was proven twice');
			for (const { message } of proven) {
				if (message.call?.kind !== 'submit-post') continue;
				const { partition, proof, skipped } = message.call.params;
				const item = this.#world.itemsOf(slot).find((due) => due.partition === partition);
				if (item === undefined || !isGoodProof(item.id, skipped, proof)) this.#violate('S1 a bad proof on the chain');
			}
		}
	}

	#name(node: SimNode): string {
		return this.#world.nameOf(node.id);
	}
}
