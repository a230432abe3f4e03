/** Publishes how long each sender's balance lasts. Raises `low-balance` and `low-fee-limit`. */

import { z } from 'zod';
import { minerAddress } from '../../../codec/address.ts';
import type { ChainView } from '../../../core/api.ts';
import type { Facts } from '../../../domain/alarms.ts';
import {
	type Expense,
	filText,
	findShortfall,
	STAYS_FAULTY,
	skippingProofGas,
	verifiedProofGas,
} from '../../../domain/fees.ts';
import { type ActorId, attoFil } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Gas } from '../../../domain/message.ts';
import { sendsNothing } from '../../../domain/mode.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import type { NodeAlarms } from '../../base/runtime/alarms.ts';
import type { DeadlineSectors } from '../../monitoring/observations/sectors/api.ts';
import type { RecoveryPorts } from './check-faults.ts';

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
export const FUNDS: ValueType<Funds> = { name: 'funds', schema: Funds, epochs: limits.fundsEpochs, renew: false };

const LOW_LIMIT_CLEARS_AT = 1.125;

/** The dearest message that the deadline needs next, if its faulty sectors recover and its `lost` ones are skipped. */
function expensesOf({ index, partitions }: DeadlineSectors, lost: number): readonly Expense[] {
	const room = limits.feeRoom;
	return partitions
		.filter(({ live }) => live.size > 0)
		.flatMap(({ all, live, faulty }) => {
			const skips = Math.min(lost, live.size - 1);
			const what = skips === 0 ? 'a proof' : `the proof that skips the unreadable sectors of deadline ${index}`;
			const plain = { what, gas: skippingProofGas(skips), room };
			const recovers = `the proof that recovers the faulty sectors of deadline ${index}`;
			const verified = { what: recovers, gas: verifiedProofGas(all.size), room, otherwise: STAYS_FAULTY };
			return faulty.size === 0 ? [plain] : [plain, verified];
		});
}

export class FundsWatch {
	readonly #ports: RecoveryPorts;
	readonly #alarms: NodeAlarms;
	readonly #values: Pick<SharedValues, 'publish'>;
	readonly #lastEstimate: (miner: ActorId) => Gas | undefined;
	#low = new Map<string, Facts<'low-balance'>>();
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
	}

	update(miners: readonly ActorId[]): void {
		const low = new Map<string, Facts<'low-balance'>>();
		const views = miners.flatMap((miner) => this.#ports.core.chainView(miner) ?? []);
		this.#lowLimits = new Map(views.flatMap((view) => this.#lowFeeLimit(view)));
		this.#alarms.replace('low-fee-limit', this.#lowLimits);
		for (const view of views) {
			const funds = this.#funds(view);
			if (funds === null) continue;
			this.#publish(view, funds);
			const facts = sendsNothing(view.mode?.mode) ? null : this.#lowBalance(minerAddress(view.miner), funds);
			if (facts) low.set(minerAddress(view.miner), facts);
		}
		this.#low = low;
		this.#alarms.replace('low-balance', low);
	}

	/** A proving period is one day on public networks. */
	#funds(view: ChainView): Funds | null {
		const { address: sender, actor } = view.sender;
		if (actor === undefined) return null;
		const daily = this.#periodCost(view);
		const daysLeft = daily === 0n ? null : Number((10n * actor.balance) / daily) / 10;
		return { sender, balanceFil: filText(actor.balance), dailyFil: filText(attoFil(daily)), daysLeft };
	}

	/** The base fee changes in every epoch, which alone is not worth a statement. */
	#publish({ miner, epoch }: ChainView, funds: Funds): void {
		const last = this.#published.get(miner);
		if (last?.balanceFil === funds.balanceFil && epoch - last.epoch < limits.fundsEpochs / 2) return;
		if (this.#ports.health.state(miner) === undefined) return;
		this.#published.set(miner, { epoch, balanceFil: funds.balanceFil });
		this.#values.publish(FUNDS, minerAddress(miner), funds);
	}

	#lowBalance(miner: string, { sender, balanceFil, dailyFil, daysLeft }: Funds): Facts<'low-balance'> | null {
		const wanted = this.#low.has(miner) ? limits.fundedPeriods : limits.lowBalancePeriods;
		if (daysLeft === null || daysLeft >= wanted) return null;
		const amount = Math.ceil(Number(dailyFil) * limits.topUpPeriods);
		return {
			miner,
			sender,
			balanceFil,
			dailyFil,
			daysLeft,
			reason: `${sender} has ${balanceFil} FIL, which pays for about ${daysLeft} days of proofs at the current base fee`,
			advice: `Fund it, for example with \`lotus send ${sender} ${amount}\`. Its proofs cost about ${dailyFil} FIL a day.`,
		};
	}

	/** Prices the dearest proof of the coming proving period. */
	#lowFeeLimit(view: ChainView): readonly [string, Facts<'low-fee-limit'>][] {
		const { address, maxFee } = view.sender;
		const miner = minerAddress(view.miner);
		const { health } = this.#ports;
		const summary = health.summaries().find((each) => each.minerId === view.miner);
		const [dearest] = (health.state(view.miner)?.deadlines ?? [])
			.flatMap((deadline) => expensesOf(deadline, summary?.deadlines[deadline.index]?.atRisk ?? 0))
			.sort((a, b) => b.gas - a.gas);
		if (dearest === undefined || maxFee === undefined || sendsNothing(view.mode?.mode)) return [];
		const facts = findShortfall(dearest, view, { address, maxFee });
		if (facts !== null) return [[miner, { miner, ...facts }]];
		// The alarm outlasts the base fee's ordinary swings.
		const raised = this.#lowLimits.get(miner);
		const gas = Math.ceil(dearest.gas * LOW_LIMIT_CLEARS_AT);
		return raised && findShortfall({ ...dearest, gas }, view, { address, maxFee }) ? [[miner, raised]] : [];
	}

	#periodCost({ miner, baseFee }: ChainView): bigint {
		const partitions = this.#ports.health.state(miner)?.deadlines.flatMap((deadline) => deadline.partitions) ?? [];
		const { limit, premium } = this.#lastEstimate(miner) ?? { limit: limits.postGas, premium: limits.postPremium };
		return BigInt(partitions.filter(({ live }) => live.size > 0).length * limit) * (baseFee + premium);
	}
}
