/**
 * Publishes how long each sender's balance lasts. Raises `low-balance` and `low-fee-limit`.
 *
 * A submitter calls `update` at each head. It estimates the gas of every proof in the coming proving period. Their sum
 * tells how long the balance lasts, and the most expensive one must fit the fee limit.
 *
 * A plain proof is one that neither skips nor recovers sectors. Any other costs more, and how much depends on the
 * partition's expiry days: the number of different days on which its sectors expire (domain/chain/gas.ts).
 */
import { z } from 'zod';
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ChainView } from '../../../core/api.ts';
import type { PartitionState, TipSet } from '../../../domain/chain/chain.ts';
import { type Expense, filText, findShortfall, max, STAYS_FAULTY } from '../../../domain/chain/fees.ts';
import { type PartitionShape, proofGas, storedRuns } from '../../../domain/chain/gas.ts';
import type { Gas } from '../../../domain/chain/message.ts';
import { expected } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { sendsNothing } from '../../../domain/modes/mode.ts';
import type { Facts } from '../../../domain/monitoring/alarms.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import type { NodeAlarms } from '../../base/runtime/alarms.ts';
import type { DeadlineSectors } from '../../monitoring/observations/sectors/api.ts';
import type { RecoveryPorts } from './check-faults.ts';
import { PartitionShapes } from './partition-shapes.ts';

/** The advice for a low balance funds this many proving periods. */
const TOP_UP_PERIODS = 30;
/** Lifetime of a submitter's published balance. It is published again after half of that, or when it changes. */
const FUNDS_EPOCHS = 120;

const Funds = z.object({
	sender: z.string(),
	balanceFil: z.string(),
	/** The cost of one proving period's proofs at the current base fee. */
	dailyFil: z.string(),
	/** Null if the miner has nothing to prove. */
	daysLeft: z.number().nullable(),
});
export type Funds = z.infer<typeof Funds>;

/** Each submitter's figures. The subject is the miner's address. */
export const FUNDS: ValueType<Funds> = { name: 'funds', schema: Funds, epochs: FUNDS_EPOCHS, renew: false };

/** `low-fee-limit` clears only when the limit has this much room. The base fee can move by an eighth in one epoch. */
const LOW_LIMIT_CLEARS_AT = 1.125;

/** The worst case, in which every sector expires on a day of its own. */
const WORST_EXPIRY_DAYS = Number.POSITIVE_INFINITY;

/** A partition's next proof, if its faulty sectors recover and its unreadable ones are skipped. */
interface NextProof extends Expense {
	readonly partition: PartitionState;
	readonly plainGas: number;
	/** The gas limit beyond `plainGas`, if the deadline's partitions share its unreadable sectors evenly. */
	readonly extraGas: number;
}

/** What a period's plain proofs cost, and what its skips and recoveries add once. */
interface PeriodCost {
	readonly daily: bigint;
	readonly once: bigint;
}

/** `unreadable` counts the deadline's unreadable sectors. They may all be in this partition. */
function nextProofOf(
	deadline: DeadlineSectors,
	partition: PartitionState,
	shape: PartitionShape,
	unreadable: number,
): NextProof {
	const { live, faulty } = partition;
	const gasWithSkips = (count: number): number =>
		proofGas(live, shape, { faults: Math.min(count, live.size - 1), recovered: faulty });
	const plainGas = proofGas(live, shape);
	const extraGas = gasWithSkips(Math.ceil(unreadable / deadline.partitions.length)) - plainGas;
	const proof = { partition, gas: gasWithSkips(unreadable), plainGas, extraGas, room: limits.feeRoom };
	const actions: string[] = [];
	if (unreadable > 0) actions.push('skips the unreadable sectors');
	if (faulty.size > 0) actions.push('recovers the faulty sectors');
	const what =
		actions.length === 0 ? 'a proof' : `the proof that ${actions.join(' and ')} of deadline ${deadline.index}`;
	const onlyRecovers = faulty.size > 0 && unreadable === 0;
	return { ...proof, what, ...(onlyRecovers && { otherwise: STAYS_FAULTY }) };
}

/** A proving period is one day on public networks. */
function fundsOf({ sender: { address, actor } }: ChainView, { daily, once }: PeriodCost): Funds | null {
	if (actor === undefined) return null;
	const daysLeft = daily === 0n ? null : Number((10n * max(0n, actor.balance - once)) / daily) / 10;
	return { sender: address, balanceFil: filText(actor.balance), dailyFil: filText(daily), daysLeft };
}

export class FundsWatch {
	readonly #ports: RecoveryPorts;
	readonly #alarms: NodeAlarms;
	readonly #values: Pick<SharedValues, 'publish'>;
	readonly #lastEstimate: (miner: ActorId) => Gas | undefined;
	readonly #shapes: PartitionShapes;
	/** The alarms of the last `update`, by miner address. */
	#lowBalances = new Map<string, Facts<'low-balance'>>();
	#lowLimits = new Map<string, Facts<'low-fee-limit'>>();
	readonly #published = new Map<ActorId, { readonly epoch: number; readonly balanceFil: string }>();

	constructor(
		ports: RecoveryPorts,
		{ alarms, values }: { readonly alarms: NodeAlarms; readonly values: Pick<SharedValues, 'publish'> },
		lastEstimate: (miner: ActorId) => Gas | undefined,
	) {
		this.#ports = ports;
		this.#alarms = alarms;
		this.#values = values;
		this.#lastEstimate = lastEstimate;
		this.#shapes = new PartitionShapes(ports.chain);
	}

	async update(miners: readonly ActorId[], head: TipSet): Promise<void> {
		const lowBalances = new Map<string, Facts<'low-balance'>>();
		const lowLimits = new Map<string, Facts<'low-fee-limit'>>();
		for (const view of miners.flatMap((miner) => this.#ports.core.chainView(miner) ?? [])) {
			const miner = minerAddress(view.miner);
			const sends = !sendsNothing(view.mode?.mode);
			if (sends) await this.#readShape(view, head);
			const proofs = this.#nextProofs(view.miner);
			const lowLimit = sends && this.#lowFeeLimit(view, proofs[0]);
			if (lowLimit) lowLimits.set(miner, lowLimit);
			const cost = this.#periodCost(view, proofs);
			const funds = fundsOf(view, cost);
			if (funds === null) continue;
			this.#publish(view, funds);
			const lowBalance = sends && this.#lowBalance(miner, funds, filText(cost.once));
			if (lowBalance) lowBalances.set(miner, lowBalance);
		}
		this.#lowBalances = lowBalances;
		this.#lowLimits = lowLimits;
		this.#alarms.replace('low-fee-limit', lowLimits);
		this.#alarms.replace('low-balance', lowBalances);
	}

	/** The miner's proofs in the coming proving period, costliest first. A partition that was not read gets `expiryDays`. */
	#nextProofs(miner: ActorId, expiryDays = 1): readonly NextProof[] {
		const { health } = this.#ports;
		const summary = health.summaries().find(({ minerId }) => minerId === miner);
		const proofs = (health.state(miner)?.deadlines ?? []).flatMap((deadline) =>
			deadline.partitions.flatMap((partition, index) => {
				if (partition.live.size === 0) return [];
				const shape = this.#shapes.known(miner, partition) ?? { size: partition.all.size, expiryDays };
				const runs = storedRuns(deadline.partitions, index);
				return nextProofOf(deadline, partition, { ...shape, runs }, summary?.deadlines[deadline.index]?.atRisk ?? 0);
			}),
		);
		return proofs.sort((a, b) => b.gas - a.gas);
	}

	/**
	 * Learning a partition's expiry days means listing all its sectors, which is costly. So this first assumes the worst
	 * case for the partitions that were not read. Only if the funds would then fall short does it read one: the most
	 * expensive that skips or recovers sectors.
	 */
	async #readShape(view: ChainView, head: TipSet): Promise<void> {
		const { miner, sender } = view;
		const proofs = this.#nextProofs(miner, WORST_EXPIRY_DAYS);
		const costliest = proofs.find(
			({ extraGas, partition }) => extraGas > 0 && !this.#shapes.isFresh(miner, partition, head),
		);
		const totalGas = proofs.reduce((sum, { gas }) => sum + gas, 0);
		if (costliest === undefined || findShortfall({ ...costliest, totalGas }, view, sender) === null) return;
		// A failed read is repeated at the next head.
		await this.#shapes.read(miner, costliest.partition, head).catch(expected);
	}

	/**
	 * Publishes when the balance has changed, or to renew the value. The other figures change with the base fee in every
	 * epoch, which is not worth a message to all members.
	 */
	#publish({ miner, epoch }: ChainView, funds: Funds): void {
		const last = this.#published.get(miner);
		if (last?.balanceFil === funds.balanceFil && epoch - last.epoch < FUNDS_EPOCHS / 2) return;
		if (this.#ports.health.state(miner) === undefined) return;
		this.#published.set(miner, { epoch, balanceFil: funds.balanceFil });
		this.#values.publish(FUNDS, minerAddress(miner), funds);
	}

	#lowBalance(
		miner: string,
		{ sender, balanceFil, dailyFil, daysLeft }: Funds,
		onceFil: string,
	): Facts<'low-balance'> | null {
		// A raised alarm clears at a higher balance than raised it, so that it does not flap.
		const minDays = this.#lowBalances.has(miner) ? limits.fundedPeriods : limits.lowBalancePeriods;
		if (daysLeft === null || daysLeft >= minDays) return null;
		const amount = Math.ceil(Number(dailyFil) * TOP_UP_PERIODS + Number(onceFil));
		const extra = onceFil === '0' ? '' : ` The coming skips and recoveries add up to ${onceFil} FIL.`;
		return {
			miner,
			sender,
			balanceFil,
			dailyFil,
			daysLeft,
			reason: `${sender} has ${balanceFil} FIL, which pays for about ${daysLeft} days of proofs at the current base fee`,
			advice: `Fund it with ${amount} FIL. Its proofs cost about ${dailyFil} FIL a day.${extra}`,
			step: 'send',
			target: sender,
			amountFil: String(amount),
		};
	}

	#lowFeeLimit(view: ChainView, costliest: Expense | undefined): Facts<'low-fee-limit'> | undefined {
		const { address, maxFee } = view.sender;
		const miner = minerAddress(view.miner);
		if (costliest === undefined) return undefined;
		const facts = findShortfall(costliest, view, { address, maxFee });
		if (facts !== null) return { miner, ...facts };
		// The alarm outlasts the base fee's ordinary swings.
		const gas = Math.ceil(costliest.gas * LOW_LIMIT_CLEARS_AT);
		return findShortfall({ ...costliest, gas }, view, { address, maxFee }) ? this.#lowLimits.get(miner) : undefined;
	}

	/** Prices a plain proof by the submitter's last gas estimate, if it has one. */
	#periodCost({ miner, baseFee }: ChainView, proofs: readonly NextProof[]): PeriodCost {
		const { limit, premium = limits.postPremium } = this.#lastEstimate(miner) ?? {};
		const cost = (gasOf: (proof: NextProof) => number): bigint =>
			BigInt(proofs.reduce((sum, proof) => sum + gasOf(proof), 0)) * (baseFee + premium);
		return { daily: cost(({ plainGas }) => limit ?? plainGas), once: cost(({ extraGas }) => extraGas) };
	}
}
