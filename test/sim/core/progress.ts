/**
 * Checks progress: L1, L4, L5 and S8 during the run, and L3 at the end. S8 always applies. The others apply once the
 * mesh has had time to recover from the last fault.
 */

import { createHash } from 'node:crypto';
import type { Partition } from '../../../src/core/deadlines/index.ts';
import { claimOf } from '../../../src/core/leases/state.ts';
import { hasRole } from '../../../src/core/membership/index.ts';
import type { State } from '../../../src/core/poster.ts';
import { bestResult } from '../../../src/core/proofs/index.ts';
import { createEpochClock } from '../../../src/core/runtime/epoch-clock.ts';
import { closesBeforeAnyProof, eligibleSlots, pastNoReturn } from '../../../src/core/slots/index.ts';
import { buildDigest } from '../../../src/core/sync/digest.ts';
import type { WorkId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { sendsNothing } from '../../../src/domain/modes/mode.ts';
import type { WorkItem } from '../../../src/domain/work.ts';
import type { Slot } from './chain.ts';
import type { SimNode } from './node.ts';
import { SLOWEST_PERMILLE } from './prover.ts';
import type { World } from './world.ts';

/** Recovery time after the last fault: reconnecting, syncing with retries, and lease expiry. */
const HEAL_MS = 60_000;
/** L1: allows for lease timeout, probe, ten ranks, colliding claims and 10% clock skew. */
const UNCLAIMED_MS = Math.floor((limits.leaseMs + limits.probeMs + 12 * limits.rankStepMs) * 1.25);
/** Multiples of the longest proof time after which a lease counts as slow. */
const SLOW_TIMES = 1.5;
/** Multiples of the longest proof time until a third copy joins two liars, with slack for the p95 estimate. */
const THIRD_TIMES = 0.5;
/** L5: two delays and a tick, with a claim that was lost and repeated. */
const CONFLICT_MS = 5_000;
/** Allowed epoch drift between machines that have had no recent head. */
const DRIFT_EPOCHS = 4;
/** L4: epochs from when a submitter knows a result until it is on the chain, ranks and one lost message included. */
const SUBMIT_EPOCHS = 25;
/** Network delays between successive messages, each of which waits for an acknowledgement. */
const QUEUE_DELAYS = 3;
/** Epochs for an out-of-gas message to land and be confirmed. */
const FAILED_EPOCHS = 2 + limits.confirmationEpochs;

export class Progress {
	readonly #world: World;
	readonly #violate: (rule: string) => void;
	readonly #submitEpochs: number;
	readonly #unclaimedMs: number;
	readonly #lateMs: number;
	/** Since when each claimable partition has been unclaimed. */
	readonly #unclaimed = new Map<WorkId, number>();
	/** Since when it has also been past an available prover's point of no return. */
	readonly #late = new Map<WorkId, number>();
	/** Since when a result is known to a submitter. */
	readonly #known = new Map<WorkId, number>();

	constructor(world: World, violate: (rule: string) => void) {
		this.#world = world;
		this.#violate = violate;
		const { plan, chain } = world;
		const longestMs = Math.ceil((plan.proveMs * SLOWEST_PERMILLE) / 1_000);
		const liars = plan.faults.filter(({ kind }) => kind === 'byzantine').length;
		// Each liar can delay a partition with a slow lease, and then with a result that it advertises but never serves.
		this.#unclaimedMs = UNCLAIMED_MS + liars * (longestMs * SLOW_TIMES + 2 * limits.syncMs);
		this.#lateMs = UNCLAIMED_MS + (liars > 0 ? longestMs * THIRD_TIMES : 0);
		// Allow for the queue if tipsets hold few messages.
		const items = chain.slots.reduce((sum, { due }) => sum + due.length, 0);
		const fullEpochs = plan.tipsetMessages === undefined ? 0 : Math.ceil(items / plan.tipsetMessages);
		const failing = plan.faults.reduce((sum, fault) => sum + (fault.kind === 'out-of-gas' ? fault.count : 0), 0);
		const queueEpochs = Math.ceil((items * QUEUE_DELAYS * plan.delayMs) / plan.epochMs);
		this.#submitEpochs = SUBMIT_EPOCHS + fullEpochs + queueEpochs + failing * FAILED_EPOCHS;
	}

	get #isCalm(): boolean {
		const { plan, heap } = this.#world;
		return plan.calmMs === 0 || heap.now >= plan.calmMs + HEAL_MS;
	}

	/** Call once per epoch. */
	epoch(): void {
		const { chain } = this.#world;
		for (const slot of chain.slots) {
			if (chain.epoch <= slot.challenge + 1 || chain.epoch >= slot.close) continue;
			// Shadow proofs wait for requests, and are never sent.
			if (sendsNothing(this.#world.modes.get(slot.miner)?.mode)) continue;
			for (const item of this.#world.itemsOf(slot)) {
				if (!chain.isPosted(slot, item.partition)) this.#look(slot, item);
			}
		}
	}

	#honest(): readonly SimNode[] {
		return this.#world.nodes.filter((node) => node.isAwake && this.#world.isHonest(node));
	}

	#look(slot: Slot, item: WorkItem): void {
		const { chain, plan } = this.#world;
		const honest = this.#honest();
		const holds = honest.filter(({ state }) => state?.results.get(item.id)?.best != null);
		if (holds.length > 0) {
			this.#unclaimed.delete(item.id);
			this.#late.delete(item.id);
			const signers = holds.filter(
				(node) => node.config.roles.includes('submitter') && node.fullNode?.down === 0 && !hasSkips(node, item),
			);
			const mode = this.#world.modes.get(slot.miner);
			const from =
				mode?.mode === 'standby' ? slot.close - mode.beforeCloseEpochs : slot.open + limits.submitDelayEpochs;
			// With fees, F1 decides which results can be paid for.
			const isPaid = plan.fees === undefined && !chain.empty.has(slot.sender);
			const isTime = signers.length > 0 && chain.epoch >= from && this.#isCalm && isPaid;
			const isLate = this.#during(this.#known, item.id, isTime) > this.#submitEpochs * plan.epochMs;
			if (isLate) this.#violate('L4 a known result is not submitted');
			return;
		}
		this.#lookForHolders(item, honest);
	}

	#lookForHolders(item: WorkItem, honest: readonly SimNode[]): void {
		const working = honest.filter(({ state }) => state?.jobs.has(item.id) === true);
		const able = working.length > 0 ? [] : honest.filter((node) => this.#couldStart(node, item));
		const isLate = able.some(({ state }) => {
			const work = state?.partitions.get(item.id);
			return state !== null && work !== undefined && this.#isPastNoReturn(state, work);
		});
		const waited = this.#during(this.#unclaimed, item.id, able.length > 0);
		if (this.#isCalm && waited > this.#unclaimedMs) this.#violate('L1 nobody claims an open partition');
		if (this.#during(this.#late, item.id, isLate) > this.#lateMs)
			this.#violate('S8 a partition is not started after its point of no return');
		if (!this.#isCalm || working.length < 2) return;
		const rivals = working.filter((node) => this.#isRival(node, item.id));
		if (rivals.length > 1) this.#violate('L5 two claims of one partition persist');
	}

	/** How long the condition has held. */
	#during(since: Map<WorkId, number>, id: WorkId, isSo: boolean): number {
		const { now } = this.#world.heap;
		if (!isSo) since.delete(id);
		else if (!since.has(id)) since.set(id, now);
		return now - (since.get(id) ?? now);
	}

	/** Checks both the machine's epoch and the true one, since a liar may have advanced the former. */
	#isPastNoReturn(state: State, work: Partition): boolean {
		const { chain, plan } = this.#world;
		const clock = createEpochClock(plan.epochMs, plan.epochMs);
		clock.own = { epoch: chain.epoch, at: state.now };
		return pastNoReturn(state, work, 0) && pastNoReturn({ ...state, clock }, work, 0);
	}

	/** True if the machine is synced and has a free slot, the manifest, enough time and access to every sector. */
	#couldStart(node: SimNode, item: WorkItem): boolean {
		const { state, config } = node;
		if (state === null || !config.roles.includes('prover')) return false;
		if (state.jobs.size >= state.slots.names.length || state.catchUp.completed === 0) return false;
		const manifest = state.manifests.get(item.sectorRoot)?.sectors;
		const work = state.partitions.get(item.id);
		if (manifest == null || work === undefined || claimOf(state, work).retryAt > state.now) return false;
		if (!hasRole(state, node.id, 'prover', item.miner) || closesBeforeAnyProof(state, work)) return false;
		if (eligibleSlots(state, work).every((name) => state.slots.busy.has(name))) return false;
		return this.#world.lacking(node, manifest).size === 0;
	}

	/** True for a primary lease that should have been resolved by now and is not past the point of no return. */
	#isRival({ state }: SimNode, id: WorkId): boolean {
		const job = state?.jobs.get(id);
		const work = state?.partitions.get(id);
		if (state == null || job === undefined || work === undefined || job.backup || job.phase === 'verify') return false;
		return state.now - job.startedAt > CONFLICT_MS && !pastNoReturn(state, work, 0);
	}

	/** L3: at the end, all nodes have the same announcements, messages, refusals and results. */
	end(): void {
		const { chain } = this.#world;
		const [first, ...rest] = this.#awakeBefore(Math.min(...chain.slots.map(({ close }) => close)));
		if (first?.state != null) {
			const known = knownTo(first.state, chain.epoch);
			for (const { id, state } of rest) {
				if (state === null || knownTo(state, chain.epoch) === known) continue;
				this.#violate(`L3 ${this.#world.nameOf(id)} has not converged with ${this.#world.nameOf(first.id)}`);
			}
		}
		for (const slot of chain.slots) {
			const awake = this.#awakeBefore(slot.close);
			for (const item of this.#world.itemsOf(slot)) {
				const kept = awake.flatMap(({ state }) => this.#keptOf(state, item));
				if (new Set(kept).size > 1) this.#violate(`L3 several results of ${item.id} are kept`);
			}
		}
	}

	/** A node that returns after the close fetches no manifests, so it cannot verify that deadline. */
	#awakeBefore(close: number): readonly SimNode[] {
		const over = close * this.#world.plan.epochMs;
		return this.#honest().filter(({ startedAt }) => startedAt + HEAL_MS < over);
	}

	/** Nodes may disagree about a liar's valid result, because some of them distrust its author. */
	#keptOf(state: State | null, item: WorkItem): readonly string[] {
		const work = state?.partitions.get(item.id);
		if (state === null || work === undefined || !isExchanged(state, item)) return [];
		const best = bestResult(state, work);
		if (best === null) return ['none'];
		const author = this.#world.nodes.find(({ id }) => id === best.statement.envelope.from);
		return author === undefined || this.#world.isHonest(author) ? [best.hash] : [];
	}
}

function isExchanged(state: State, item: WorkItem): boolean {
	return buildDigest(state).challenges.some(({ key }) => key === item.key);
}

const NOTHING = createHash('sha256').digest('hex');

/**
 * The part of the digest that must converge. It excludes results, challenges reverted by a reorg, and challenges that
 * expire at different times on different nodes.
 */
function knownTo(state: State, epoch: number): string {
	const isOver = ({ kind, close }: WorkItem): boolean =>
		kind !== 'post' || epoch > close + limits.announcementGraceEpochs - DRIFT_EPOCHS;
	const over = new Set(state.partitions.values().flatMap(({ item }) => (isOver(item) ? [item.key] : [])));
	const due = buildDigest(state).challenges.filter(({ key }) => !over.has(key));
	const told = due.map(({ key, announcements, submissions, refusals }) => [key, announcements, submissions, refusals]);
	return JSON.stringify(told.filter(([, ...hashes]) => hashes.some((hash) => hash !== NOTHING)));
}

/** Results with skips may have to wait for the end. */
function hasSkips({ state }: SimNode, item: WorkItem): boolean {
	return (state?.results.get(item.id)?.best?.result.skipped.size ?? 0) > 0;
}
