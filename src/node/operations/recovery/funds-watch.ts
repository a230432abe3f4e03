/** Raises `fee-debt` for a miner that cannot recover sectors, and `low-balance` for a sender that will soon run out. */
import { minerAddress } from '../../../codec/address.ts';
import type { ChainView } from '../../../core/api.ts';
import type { TipSet } from '../../../domain/chain.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { type ActorId, attoFil } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Gas } from '../../../domain/message.ts';
import type { AlarmFacts, NodeAlarms } from '../../base/runtime/alarms.ts';
import { filText } from '../../proving/chain/sender-check.ts';
import type { RecoveryPorts } from './check-faults.ts';

/** `available` is the miner's available balance. Returns null unless it is negative. */
export function feeDebtFacts(miner: ActorId, available: bigint): AlarmFacts | null {
	if (available >= 0n) return null;
	const address = minerAddress(miner);
	const debtFil = filText(attoFil(-available));
	return {
		miner: address,
		debtFil,
		reason: `${address} has ${debtFil} FIL of fee debt, so the chain refuses its recoveries`,
		advice: `Send more than ${debtFil} FIL to ${address}, for example with \`lotus send\`. Fault fees add to the debt.`,
	};
}

export class FundsWatch {
	readonly #ports: RecoveryPorts;
	readonly #alarms: NodeAlarms;
	readonly #lastEstimate: (miner: ActorId) => Gas | undefined;
	#debts = new Map<string, AlarmFacts>();
	#low = new Map<string, AlarmFacts>();

	constructor(ports: RecoveryPorts, alarms: NodeAlarms, lastEstimate: (miner: ActorId) => Gas | undefined) {
		this.#ports = ports;
		this.#alarms = alarms;
		this.#lastEstimate = lastEstimate;
	}

	hasFeeDebt(miner: ActorId): boolean {
		return this.#debts.has(minerAddress(miner));
	}

	async update(miners: readonly ActorId[], head: TipSet): Promise<void> {
		const low = new Map<string, AlarmFacts>();
		for (const view of miners.flatMap((miner) => this.#ports.core.chainView(miner) ?? [])) {
			const facts = view.mode?.mode === 'shadow' ? null : this.#lowBalance(view);
			if (facts) low.set(minerAddress(view.miner), facts);
		}
		this.#low = low;
		this.#alarms.replace('low-balance', low);
		const debts = new Map<string, AlarmFacts>();
		for (const miner of miners) {
			const facts = await this.#feeDebt(miner, head);
			if (facts) debts.set(minerAddress(miner), facts);
		}
		this.#debts = debts;
		this.#alarms.replace('fee-debt', debts);
	}

	async #feeDebt(miner: ActorId, { key }: TipSet): Promise<AlarmFacts | null> {
		try {
			return feeDebtFacts(miner, await this.#ports.chain.availableBalance(miner, key));
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#ports.log.debug({ code: error.code, miner }, "failed to read a miner's available balance");
			return this.#debts.get(minerAddress(miner)) ?? null;
		}
	}

	/** A proving period is one day on public networks. */
	#lowBalance(view: ChainView): AlarmFacts | null {
		const sender = view.sender.address;
		const balance = view.sender.actor?.balance;
		const daily = this.#periodCost(view);
		const wanted = this.#low.has(minerAddress(view.miner)) ? limits.fundedPeriods : limits.lowBalancePeriods;
		if (balance === undefined || balance >= daily * BigInt(wanted)) return null;
		const daysLeft = Number((10n * balance) / daily) / 10;
		const [balanceFil, dailyFil] = [filText(balance), filText(attoFil(daily))];
		return {
			sender,
			balanceFil,
			dailyFil,
			daysLeft,
			reason: `${sender} has ${balanceFil} FIL, which pays for about ${daysLeft} days of proofs at the current base fee`,
			advice: `Fund the address. Its proofs cost about ${dailyFil} FIL a day.`,
		};
	}

	#periodCost({ miner, baseFee }: ChainView): bigint {
		const partitions = this.#ports.health.state(miner)?.deadlines.flatMap((deadline) => deadline.partitions) ?? [];
		const { limit, premium } = this.#lastEstimate(miner) ?? { limit: limits.postGas, premium: limits.postPremium };
		return BigInt(partitions.filter(({ live }) => live.size > 0).length * limit) * (baseFee + premium);
	}
}
