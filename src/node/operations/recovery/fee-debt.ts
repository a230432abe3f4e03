/** Raises `fee-debt` on a chain node. A miner with fee debt wins no blocks and cannot recover sectors. */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { TipSet } from '../../../domain/chain/chain.ts';
import { filText } from '../../../domain/chain/fees.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { type ActorId, attoFil } from '../../../domain/ids.ts';
import type { Facts } from '../../../domain/monitoring/alarms.ts';
import type { NodeAlarms } from '../../base/runtime/alarms.ts';
import type { RecoveryPorts } from './check-faults.ts';

/** `available` is the miner's available balance. Returns null unless it is negative. */
export function feeDebtFacts(miner: ActorId, available: bigint): Facts<'fee-debt'> | null {
	if (available >= 0n) return null;
	const address = minerAddress(miner);
	const debtFil = filText(attoFil(-available));
	return {
		miner: address,
		debtFil,
		// See `MinerEligibleToMine` in Lotus's chain/stmgr/actors.go.
		reason: `${address} has ${debtFil} FIL of fee debt. Any fee debt makes a miner ineligible for blocks, and the chain refuses its recoveries`,
		advice: `Send ${address} more than the debt. The chain collects it when the current deadline ends. Fault fees and daily fees add to the debt.`,
		step: 'send',
		target: address,
		amountFil: String(Math.floor(Number(debtFil)) + 1),
	};
}

export class FeeDebtWatch {
	readonly #ports: Pick<RecoveryPorts, 'chain' | 'log'>;
	readonly #alarms: NodeAlarms;
	#debts = new Map<string, Facts<'fee-debt'>>();

	constructor(ports: Pick<RecoveryPorts, 'chain' | 'log'>, alarms: NodeAlarms) {
		this.#ports = ports;
		this.#alarms = alarms;
	}

	has(miner: ActorId): boolean {
		return this.#debts.has(minerAddress(miner));
	}

	async update(miners: readonly ActorId[], head: TipSet): Promise<void> {
		const debts = new Map<string, Facts<'fee-debt'>>();
		for (const miner of miners) {
			const facts = await this.#read(miner, head);
			if (facts) debts.set(minerAddress(miner), facts);
		}
		this.#debts = debts;
		this.#alarms.replace('fee-debt', debts);
	}

	/** A failed read keeps the last finding. */
	async #read(miner: ActorId, { key }: TipSet): Promise<Facts<'fee-debt'> | null> {
		try {
			return feeDebtFacts(miner, await this.#ports.chain.availableBalance(miner, key));
		} catch (error) {
			if (!isPosterError(error)) throw error;
			this.#ports.log.debug({ code: error.code, miner }, "failed to read a miner's available balance");
			return this.#debts.get(minerAddress(miner)) ?? null;
		}
	}
}
