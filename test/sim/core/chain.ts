/**
 * The simulated chain: tipsets, their state, null rounds and forks. Like the miner actor, it accepts proofs without
 * verifying them.
 */
import { minerAddress, secpAddress } from '../../../src/codec/chain/address.ts';
import { encodeManifest, manifestRoot } from '../../../src/codec/mesh/manifest.ts';
import { sha256Hex } from '../../../src/codec/mesh/work-id.ts';
import type { ChainView, ChallengeView, PoolMessage } from '../../../src/core/api.ts';
import { Bitfield, unionOf } from '../../../src/domain/bitfield.ts';
import { shapeOf } from '../../../src/domain/chain/gas.ts';
import {
	type ActorId,
	actorId,
	attoFil,
	deadlineIndex,
	epoch,
	type Hex32,
	hex32,
	partitionIndex,
	sectorNumber,
} from '../../../src/domain/ids.ts';
import type { Challenge } from '../../../src/domain/work.ts';
import { marketPremiumOf } from '../../../src/node/proving/chain/market.ts';
import { messageFee } from '../../../src/node/proving/chain/message-fee.ts';
import { AMPLE_BALANCE, RECOVERY_AHEAD } from './fee-plan.ts';
import { estimatePremium, gasUsed, LEAST_PREMIUM, listSectors, messagesIn, PREMIUM } from './gas.ts';
import {
	challengeEpoch,
	closeEpoch,
	LOOKBACK,
	openEpoch,
	type Plan,
	partitionOf,
	partitionsDue,
	WINDOW,
} from './plan.ts';
import { Pool, reservedBy } from './pool.ts';
import { max, type Price, pricesOf } from './prices.ts';
import { Block, type Receipt, type Tipset } from './tipset.ts';

const PROOF_TYPE = 10;
const PERIOD_DEADLINES = 48;
const FIRST_MINER = 1000;
export const EXIT_REFUSED = 16;
export const EXIT_OUT_OF_GAS = 7;
const BASE_FEE = 100n;
const MESSAGES_PER_TIPSET = 6;

export function cutoffOf({ close }: Slot): number {
	return close - 10;
}

/** One deadline of one miner, independent of its randomness. */
export interface Slot {
	readonly index: number;
	readonly miner: ActorId;
	readonly sender: string;
	readonly deadline: number;
	readonly periodStart: number;
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
	/** The sectors of each partition, with the faulty ones. */
	readonly partitions: readonly Bitfield[];
	/** Declared recoveries join before the challenge. */
	due: ChallengeView['due'];
	/** Absent without `--fees`. */
	shapes?: ChallengeView['shapes'];
	recovering: Bitfield;
}

/** A branch that loses at a given epoch. With `idle`, the winning branch includes no messages until then. */
interface Fork {
	tip: Tipset;
	readonly label: string;
	readonly until: number;
	readonly nodes: ReadonlySet<number>;
	readonly idle: boolean;
}

export interface SimMiner {
	readonly miner: ActorId;
	readonly sender: string;
}

export class SimChain {
	readonly miners: readonly SimMiner[];
	readonly slots: readonly Slot[];
	/** Sectors of each manifest by its root. */
	readonly manifests = new Map<Hex32, Bitfield>();
	/** The block producers' mpool. */
	readonly pool: Pool;
	/** By epoch. Empty without `--fees`. */
	readonly prices: readonly Price[];
	/** Each later sender, with its miner's first one. */
	readonly laterSenders = new Map<string, string>();
	/** Senders whose messages no block includes, as if they had no funds. */
	readonly broke = new Set<string>();
	/** Senders whose balance is zero. */
	readonly empty = new Set<string>();
	epoch = 0;
	tip: Tipset;
	/** The tip before the blocks with messages have arrived. Absent with one head per epoch. */
	partial: Tipset | undefined;
	baseFee: bigint;
	/** The lowest premium that blocks have room for. */
	premium = 0n;
	/** Maximum messages per tipset. */
	blockMessages: number;
	/** Messages that will run out of gas, and rounds without a block. */
	outOfGas = 0;
	nullRounds = 0;
	/** Sectors that were activated or updated in the last proving period. */
	newSectors = Bitfield.empty;
	readonly plan: Plan;
	readonly #bySender: ReadonlyMap<string, readonly Slot[]>;
	#fork: Fork | null = null;
	#forks = 0;
	readonly #challenges = new Map<string, Challenge>();
	readonly #shown = new WeakMap<Tipset, Map<string, readonly ChallengeView[]>>();

	constructor(plan: Plan) {
		this.plan = plan;
		this.pool = new Pool(plan);
		this.prices = plan.fees === undefined ? [] : pricesOf(plan, plan.fees);
		this.baseFee = this.prices[0]?.baseFee ?? BASE_FEE;
		this.blockMessages = plan.tipsetMessages ?? MESSAGES_PER_TIPSET;
		this.miners = Array.from({ length: plan.miners }, (_, i) => ({
			miner: actorId(FIRST_MINER + i),
			sender: secpAddress(new Uint8Array(65).fill(7 + i)),
		}));
		this.slots = this.miners.flatMap(({ miner, sender }, m) =>
			Array.from({ length: plan.deadlines }, (_, d) => ({
				index: m * plan.deadlines + d,
				miner,
				sender,
				deadline: d,
				periodStart: openEpoch(plan, m, 0),
				challenge: challengeEpoch(plan, m, d),
				open: openEpoch(plan, m, d),
				close: closeEpoch(plan, m, d),
				partitions: Array.from({ length: partitionsDue(plan, m, d) }, (_, p) => partitionOf(plan, m, d, p)),
				due: [],
				recovering: Bitfield.empty,
			})),
		);
		this.#bySender = Map.groupBy(this.slots, ({ sender }) => sender);
		for (const slot of this.slots) this.#makeDue(slot, Bitfield.empty);
		this.tip = {
			height: 0,
			parent: null,
			baseFee: this.baseFee,
			premium: 0n,
			nonces: new Map(),
			posted: new Map(),
			receipts: new Map(),
			randomness: new Map(),
		};
	}

	#makeDue(slot: Slot, recovering: Bitfield): void {
		const faulty = (this.plan.fees?.faulty ?? Bitfield.empty).subtract(recovering);
		slot.recovering = recovering;
		if (this.plan.fees !== undefined)
			slot.shapes = slot.partitions.map((all) =>
				shapeOf(all.size, listSectors(this.plan, all.subtract(faulty)), recovering),
			);
		slot.due = slot.partitions.map((sectors, p) => ({
			partition: partitionIndex(p),
			...this.addManifest(sectors.subtract(faulty)),
		}));
	}

	addManifest(sectors: Bitfield): { readonly sectorCount: number; readonly sectorRoot: Hex32 } {
		// A day of full partitions would take half a minute to hash.
		const listed = this.plan.isLean
			? sectors.runs.flatMap(({ start, end }) => [...new Set([start, end - 1])])
			: [...sectors];
		const manifest = listed.map((number) => ({
			number: sectorNumber(number),
			commR: sha256Hex(new TextEncoder().encode(`comm_r/${number}`)),
			updated: false,
		}));
		const sectorRoot = manifestRoot(encodeManifest(manifest));
		this.manifests.set(sectorRoot, sectors);
		return { sectorCount: sectors.size, sectorRoot };
	}

	/** The head that a full node of this machine follows. */
	tipFor(node: number): Tipset {
		return this.#fork?.nodes.has(node) === true ? this.#fork.tip : this.tip;
	}

	/** From now on these full nodes follow a branch that loses `depth` epochs later. */
	fork(depth: number, nodes: readonly number[], idle: boolean): void {
		if (this.#fork !== null) return;
		const label = `fork${this.#forks++}`;
		this.#fork = { tip: this.tip, label, until: this.epoch + depth, nodes: new Set(nodes), idle };
	}

	/** The next epoch begins, in most cases with a tipset. */
	advance(): void {
		this.epoch++;
		this.partial = undefined;
		const price = this.prices[this.epoch];
		if (price !== undefined) [this.baseFee, this.premium] = [price.baseFee, price.premium && price.premium + 1n];
		// The fault cutoff is too long before the challenge for a fork to change the declarations.
		for (const slot of this.plan.fees?.faulty.size ? this.slots : []) {
			if (slot.challenge === this.epoch && slot.deadline === RECOVERY_AHEAD)
				this.#makeDue(slot, unionOf(this.declared(this.tip, slot.miner, slot.deadline)));
		}
		if (this.#fork !== null && this.epoch > this.#fork.until) this.#fork = null;
		if (this.nullRounds > 0) {
			this.nullRounds--;
			return;
		}
		if (this.plan.nullRounds?.includes(this.epoch)) return;
		const fork = this.#fork;
		if (this.plan.hasManyHeads && fork === null) this.partial = this.#extend(this.tip, '', false);
		if (fork !== null) fork.tip = this.#extend(fork.tip, fork.label, true);
		this.tip = this.#extend(this.tip, '', fork?.idle !== true);
		this.pool.prune(this.tip.nonces);
	}

	#extend(parent: Tipset, branch: string, full: boolean): Tipset {
		const height = this.epoch;
		let { randomness } = parent;
		for (const { index, challenge } of this.slots) {
			if (challenge > height || randomness.has(index)) continue;
			// The randomness depends on the tipset at the challenge, so it differs between branches.
			const hash = sha256Hex(new TextEncoder().encode(`randomness/${this.plan.seed}/${index}${branch}`));
			randomness = new Map(randomness).set(index, hex32(`${hash.slice(0, 62)}00`));
		}
		const premium = this.prices[height]?.premium ?? this.premium;
		const isSparse = this.plan.fees?.isSparse === true;
		const block = new Block({ ...parent, height, parent, baseFee: this.baseFee, premium, isSparse, randomness });
		const senders = [...this.miners.map(({ sender }) => sender), ...this.laterSenders.keys()];
		for (const sender of full ? senders : []) {
			let funds = this.balanceOf(sender, parent);
			while (!this.broke.has(sender)) {
				const message = this.pool.next(sender, block.nonce(sender));
				if (block.included >= this.blockMessages || message === undefined) break;
				const { gasFeeCap, gasPremium } = message.signed.message;
				if (gasFeeCap < this.baseFee + this.premium || gasPremium < this.premium) break;
				// A block reserves the whole fee cap of each message.
				funds -= reservedBy(message);
				if (funds < 0n) break;
				this.#include(block, message);
			}
		}
		return block.tipset();
	}

	/** Includes a message at the next nonce, displacing any pending one. */
	land(message: PoolMessage): void {
		const block = new Block(this.tip);
		this.#include(block, message);
		this.tip = block.tipset();
		this.pool.prune(this.tip.nonces);
	}

	#include(block: Block, message: PoolMessage): void {
		const { call, signed } = message;
		const { from, gasLimit } = signed.message;
		const needed = this.plan.fees === undefined || call === null ? 0 : gasUsed(this, from, call);
		const exitCode = needed > gasLimit ? EXIT_OUT_OF_GAS : this.#execute(block, message);
		block.include(
			message,
			exitCode,
			needed === 0 ? 0n : messageFee(signed.message, Math.min(needed, gasLimit), block.baseFee),
		);
	}

	/** Returns the exit code. */
	#execute(block: Block, message: PoolMessage): number {
		const { call } = message;
		if (call?.kind === 'declare-recovered') {
			const deadline = call.declarations[0].deadline - RECOVERY_AHEAD;
			const sender = this.firstSender(message.signed.message.from);
			const during = this.slots.find((other) => other.sender === sender && other.deadline === deadline);
			return block.height < cutoffOf(during) ? 0 : EXIT_REFUSED;
		}
		const slot = this.slotOf(message);
		const params = call?.kind === 'submit-post' ? call.params : null;
		const isOpen = slot !== undefined && block.height >= slot.open && block.height < slot.close;
		if (!isOpen || params === null || block.isPosted(slot.index, params.partition)) return EXIT_REFUSED;
		if (this.outOfGas > 0) {
			this.outOfGas--;
			return EXIT_OUT_OF_GAS;
		}
		block.post(slot.index, params);
		return 0;
	}

	/** Adds the message to an mpool that follows `head`. Returns an error code, or null if the mpool has it. */
	offer(pool: Pool, message: PoolMessage, head: Tipset): string | null {
		const { from } = message.signed.message;
		return pool.add(message, head.nonces.get(from) ?? 0, this.balanceOf(from, head));
	}

	/** The balance after the tipset's messages. */
	balanceOf(sender: string, { receipts }: Tipset): bigint {
		const { fees } = this.plan;
		if (this.empty.has(sender)) return 0n;
		if (fees === undefined) return BigInt(AMPLE_BALANCE);
		const paid = receipts.values().filter(({ message }) => message.signed.message.from === sender);
		return paid.reduce(
			(left, { fee }) => left - fee,
			BigInt(this.laterSenders.has(sender) ? AMPLE_BALANCE : fees.balance),
		);
	}

	/** The sectors of each successful declaration for the deadline, up to the tipset. */
	declared({ receipts }: Tipset, miner: ActorId, deadline: number): readonly Bitfield[] {
		return [...receipts.values()]
			.filter(({ exitCode, message }) => exitCode === 0 && message.signed.message.to === minerAddress(miner))
			.flatMap(({ message: { call } }) => (call?.kind === 'declare-recovered' ? call.declarations : []))
			.flatMap((declaration) => (declaration.deadline === deadline ? [declaration.sectors] : []));
	}

	firstSender(sender: string): string {
		return this.laterSenders.get(sender) ?? sender;
	}

	slotOf({ signed, call }: PoolMessage): Slot | undefined {
		if (call?.kind !== 'submit-post') return undefined;
		return this.#bySender.get(this.firstSender(signed.message.from))?.[call.params.deadline];
	}

	/** The challenge as a branch has it; null before its epoch. */
	challengeOf(slot: Slot, tip: Tipset): Challenge | null {
		const randomness = tip.randomness.get(slot.index);
		return randomness === undefined ? null : this.challengeWith(slot, randomness);
	}

	challengeWith(slot: Slot, randomness: Hex32): Challenge {
		const key = `${slot.index}/${randomness}`;
		const known = this.#challenges.get(key);
		if (known !== undefined) return known;
		const challenge: Challenge = Object.freeze({
			kind: 'post',
			nonce: 0,
			miner: slot.miner,
			periodStart: epoch(slot.periodStart),
			deadline: deadlineIndex(slot.deadline),
			challenge: epoch(slot.challenge),
			open: epoch(slot.open),
			close: epoch(slot.close),
			randomness,
			proofType: PROOF_TYPE,
		});
		this.#challenges.set(key, challenge);
		return challenge;
	}

	/** A full node's view of the miner. Defaults to the first miner and the current epoch. */
	view(
		{ miner, sender }: SimMiner = this.miners[0] as SimMiner,
		head: Tipset = { ...this.tip, height: this.epoch, baseFee: this.baseFee },
		pool: readonly PoolMessage[] = this.pool.of(sender),
	): ChainView {
		// A head's state does not include its own messages.
		const before = head.parent ?? head;
		const actor = (this.plan.fees || this.empty.has(sender)) && {
			nonce: before.nonces.get(sender) ?? 0,
			balance: attoFil(this.balanceOf(sender, before)),
		};
		const paid = estimatePremium(head, 1);
		return {
			miner,
			epoch: epoch(head.height),
			challenges: this.#challengesAt(head, this.firstSender(sender)),
			sender: { address: sender, nonce: head.nonces.get(sender) ?? 0, pool, ...(actor && { actor }) },
			baseFee: attoFil(head.baseFee),
			marketPremium: actor
				? marketPremiumOf(
						paid < LEAST_PREMIUM ? 2n * LEAST_PREMIUM : paid,
						this.plan.fees?.isHeadHidden ? undefined : messagesIn(head),
						head.baseFee,
					)
				: attoFil(max(paid, PREMIUM)),
		};
	}

	/** Shared by all full nodes that follow the tipset. */
	#challengesAt(tip: Tipset, sender: string): readonly ChallengeView[] {
		const bySender = this.#shown.get(tip) ?? new Map<string, readonly ChallengeView[]>();
		this.#shown.set(tip, bySender);
		const known = bySender.get(sender);
		if (known !== undefined) return known;
		const slots = this.#bySender.get(sender) ?? [];
		const planned = slots.flatMap((slot): readonly ChallengeView[] => {
			const due = slot.challenge < tip.height && tip.height < slot.close;
			const challenge = due ? this.challengeOf(slot, tip) : null;
			if (challenge === null) return [];
			// A head's state does not include its own messages.
			const before = (tip.parent ?? tip).posted.get(slot.index) ?? Bitfield.empty;
			const posted = slot.open <= tip.height ? before : null;
			const { shapes } = slot;
			return [
				{
					challenge,
					due: slot.due,
					...(shapes && { shapes }),
					posted,
					recovering: slot.recovering,
					newSectors: this.newSectors,
				},
			];
		});
		const views = [...emptyDeadlines(slots, tip.height), ...planned].sort(
			(a, b) => a.challenge.open - b.challenge.open,
		);
		bySender.set(sender, views);
		return views;
	}

	/** Replaces the latest tipsets with an empty one. */
	rewind(epochs: number): void {
		let base = this.tip;
		while (base.parent !== null && base.height > this.epoch - epochs) base = base.parent;
		this.tip = { ...base, height: this.epoch, parent: base };
	}

	/** Every message on the chain as it is now, ascending by height. */
	get landed(): readonly Receipt[] {
		return [...this.tip.receipts.values()].sort((a, b) => a.height - b.height);
	}

	isPosted({ index }: Slot, partition: number): boolean {
		return this.tip.posted.get(index)?.has(partition) === true;
	}

	/** Sectors that accepted messages declared faulty. */
	get skippedSectors(): number {
		return this.landed.reduce((sum, { message, exitCode }) => sum + (exitCode === 0 ? skipsOf(message).size : 0), 0);
	}
}

/** A real view lists each deadline from its challenge to its close. These are the ones before and after a miner's slots. */
function emptyDeadlines(slots: readonly Slot[], height: number): readonly ChallengeView[] {
	const [first] = slots;
	if (first === undefined) return [];
	const current = Math.floor((height - first.open) / WINDOW);
	return [current, current + 1].flatMap((position): readonly ChallengeView[] => {
		const open = first.open + position * WINDOW;
		if (slots[position] !== undefined || open - LOOKBACK >= height) return [];
		const periods = Math.floor(position / PERIOD_DEADLINES);
		const challenge: Challenge = {
			kind: 'post',
			nonce: 0,
			miner: first.miner,
			periodStart: epoch(first.periodStart + periods * PERIOD_DEADLINES * WINDOW),
			deadline: deadlineIndex(position - periods * PERIOD_DEADLINES),
			challenge: epoch(open - LOOKBACK),
			open: epoch(open),
			close: epoch(open + WINDOW),
			randomness: hex32('00'.repeat(32)),
			proofType: PROOF_TYPE,
		};
		return [{ challenge, due: [], posted: open <= height ? Bitfield.empty : null }];
	});
}

export function nameOf({ miner, deadline }: Slot, partition: number): string {
	return `miner ${miner} deadline ${deadline} partition ${partition}`;
}

export function skipsOf({ call }: PoolMessage): Bitfield {
	return call?.kind === 'submit-post' ? call.params.skipped : Bitfield.empty;
}
