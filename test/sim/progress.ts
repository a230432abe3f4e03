/**
 * The progress rules: L1, L4, L5 and S8 while there is still work, L3 in the end. They are judged once the faults are
 * over and what they did has had its time to heal; S8 always.
 */

import { createHash } from 'node:crypto';
import type { Partition } from '../../src/core/deadlines/index.ts';
import { claimOf } from '../../src/core/leases/state.ts';
import { hasRole } from '../../src/core/membership/index.ts';
import type { State } from '../../src/core/poster.ts';
import { bestResult } from '../../src/core/proofs/index.ts';
import { createEpochClock } from '../../src/core/runtime/epoch-clock.ts';
import { eligibleSlots, isTooLate, pastNoReturn } from '../../src/core/slots/index.ts';
import { buildDigest } from '../../src/core/sync/digest.ts';
import type { WorkId } from '../../src/domain/ids.ts';
import { limits } from '../../src/domain/limits.ts';
import type { WorkItem } from '../../src/domain/work.ts';
import type { Slot } from './chain.ts';
import type { SimNode } from './node.ts';
import { SLOWEST_PERMILLE } from './prover.ts';
import type { World } from './world.ts';

/** After the last fault: connections, a first sync, rounds of digests with some that failed, leases that lapse. */
const HEAL_MS = 60_000;
/** L1: lease, probe, ten ranks, claims that collided, clocks that are a tenth slow. */
const UNCLAIMED_MS = Math.floor((limits.leaseMs + limits.probeMs + 12 * limits.rankStepMs) * 1.25);
/** Of the longest proof, after which its lease keeps nobody away. */
const SLOW_TIMES = 1.5;
/** Of the longest proof, after which a third copy runs beside those of two liars; and some more, since it is reckoned by p95. */
const THIRD_TIMES = 0.5;
/** L5: two delays and a tick, with a claim that was lost and repeated. */
const CONFLICT_MS = 5_000;
/** By the end machines that have heard no full node for a while reckon so many epochs apart. */
const DRIFT_EPOCHS = 4;
/** L4: epochs from when a submitter knows a result until it is on the chain, ranks and one lost message included. */
const SUBMIT_EPOCHS = 25;
/** The messages of a queue go one after another, each once another machine has heard of the last: delays from one to the next. */
const QUEUE_DELAYS = 3;
/** A message that runs out of gas: until it has landed, and until no reorg takes that back. */
const FAILED_EPOCHS = 2 + limits.confirmationEpochs;

export class Progress {
	readonly #world: World;
	readonly #violate: (rule: string) => void;
	readonly #submitEpochs: number;
	readonly #unclaimedMs: number;
	readonly #lateMs: number;
	/** Since when nobody works on an item that somebody could take. */
	readonly #unclaimed = new Map<WorkId, number>();
	/** Since when it is also past the point of no return of somebody who could. */
	readonly #late = new Map<WorkId, number>();
	/** Since when a result is known to a submitter. */
	readonly #known = new Map<WorkId, number>();

	constructor(world: World, violate: (rule: string) => void) {
		this.#world = world;
		this.#violate = violate;
		const { plan, chain } = world;
		const longestMs = Math.ceil((plan.proveMs * SLOWEST_PERMILLE) / 1_000);
		const liars = plan.faults.filter(({ kind }) => kind === 'byzantine').length;
		// Each liar may have its turn with an item: a proof until it counts as slow, then a result that it tells of and never shows.
		this.#unclaimedMs = UNCLAIMED_MS + liars * (longestMs * SLOW_TIMES + limits.toldMs);
		this.#lateMs = UNCLAIMED_MS + (liars > 0 ? longestMs * THIRD_TIMES : 0);
		// A chain that is set to take few messages at a time has to take all of them first.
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

	/** Once in an epoch. */
	epoch(): void {
		const { chain } = this.#world;
		for (const slot of chain.slots) {
			if (chain.epoch <= slot.challenge + 1 || chain.epoch >= slot.close) continue;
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
			const isTime = signers.length > 0 && chain.epoch >= slot.open + limits.submitDelayEpochs && this.#isCalm;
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
		if (this.#isCalm && waited > this.#unclaimedMs) this.#violate('L1 nobody claims an open item');
		if (this.#during(this.#late, item.id, isLate) > this.#lateMs)
			this.#violate('S8 an item is not begun after its point of no return');
		if (!this.#isCalm || working.length < 2) return;
		const rivals = working.filter((node) => this.#isRival(node, item.id));
		if (rivals.length > 1) this.#violate('L5 two claims of one item go on');
	}

	/** For how long it has been so. */
	#during(since: Map<WorkId, number>, id: WorkId, isSo: boolean): number {
		const { now } = this.#world.heap;
		if (!isSo) since.delete(id);
		else if (!since.has(id)) since.set(id, now);
		return now - (since.get(id) ?? now);
	}

	/** As the machine believes, and in truth: a liar may have told it a later epoch. */
	#isPastNoReturn(state: State, work: Partition): boolean {
		const { chain, plan } = this.#world;
		const clock = createEpochClock(plan.epochMs, plan.epochMs);
		clock.own = { epoch: chain.epoch, at: state.now };
		return pastNoReturn(state, work, 0) && pastNoReturn({ ...state, clock }, work, 0);
	}

	/** A free slot, in sync, the manifest held, time for the fastest proof so far, and every sector to be had. */
	#couldStart(node: SimNode, item: WorkItem): boolean {
		const { state, config } = node;
		if (state === null || !config.roles.includes('prover')) return false;
		if (state.jobs.size >= state.slots.names.length || state.catchUp.completed === 0) return false;
		const manifest = state.manifests.get(item.sectorRoot)?.sectors;
		const work = state.partitions.get(item.id);
		if (manifest == null || work === undefined || claimOf(state, work).retryAt > state.now) return false;
		if (!hasRole(state, node.id, 'prover', item.miner) || isTooLate(state, work)) return false;
		if (eligibleSlots(state, work).every((name) => state.slots.busy.has(name))) return false;
		return this.#world.lacking(node, manifest).size === 0;
	}

	/** Its claim is no backup, old enough to be known, and would be given up before the point of no return. */
	#isRival({ state }: SimNode, id: WorkId): boolean {
		const job = state?.jobs.get(id);
		const work = state?.partitions.get(id);
		if (state == null || job === undefined || work === undefined || job.backup || job.phase === 'verify') return false;
		return state.now - job.startedAt > CONFLICT_MS && !pastNoReturn(state, work, 0);
	}

	/** L3: after the calm tail all have the same announcements, messages and refusals, and the same results of what is due. */
	end(): void {
		const { chain } = this.#world;
		const [first, ...rest] = this.#awakeBefore(Math.min(...chain.slots.map(({ close }) => close)));
		if (first?.state != null) {
			const known = knownTo(first.state, chain.epoch);
			for (const { id, state } of rest) {
				if (state === null || knownTo(state, chain.epoch) === known) continue;
				this.#violate(`L3 ${this.#world.nameOf(id)} knows other things than ${this.#world.nameOf(first.id)}`);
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

	/** Who came back when a deadline was over fetches no manifests of it any more, and can judge nothing. */
	#awakeBefore(close: number): readonly SimNode[] {
		const over = close * this.#world.plan.epochMs;
		return this.#honest().filter(({ startedAt }) => startedAt + HEAL_MS < over);
	}

	/** Nobody need agree on the result of a liar, good as it is: whoever caught the liar hears it no more. */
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
 * The digest of it, but for the results, and for what may be over for one and not yet for another: dry runs, and deadlines
 * that a liar's epoch keeps open. Of what a reorg took back some know that it was, and nothing else.
 */
function knownTo(state: State, epoch: number): string {
	const isOver = ({ kind, close }: WorkItem): boolean =>
		kind === 'dry' || epoch > close + limits.announcementGraceEpochs - DRIFT_EPOCHS;
	const over = new Set(state.partitions.values().flatMap(({ item }) => (isOver(item) ? [item.key] : [])));
	const due = buildDigest(state).challenges.filter(({ key }) => !over.has(key));
	const told = due.map(({ key, announcements, submissions, refusals }) => [key, announcements, submissions, refusals]);
	return JSON.stringify(told.filter(([, ...hashes]) => hashes.some((hash) => hash !== NOTHING)));
}

/** Results with skips may have to wait for the end. */
function hasSkips({ state }: SimNode, item: WorkItem): boolean {
	return (state?.results.get(item.id)?.best?.result.skipped.size ?? 0) > 0;
}
