/** Miner penalties and fee debt. Source: builtin-actors `state.rs`. */

import { min } from '../../domain/chain/fees.ts';
import { ensure, exitCode } from './abort.ts';
import type { Miner } from './state.ts';

const CANNOT_REPAY = 'unlocked balance can not repay fee debt';

export interface Paid {
	readonly miner: Miner;
	readonly burnt: bigint;
}

/** Adds a fee and pays as much of the debt as the balance allows. */
export function applyPenalty(miner: Miner, fee: bigint): Paid {
	const debt = miner.feeDebt + fee;
	const burnt = min(debt, miner.balance);
	return { miner: { ...miner, balance: miner.balance - burnt, feeDebt: debt - burnt }, burnt };
}

export function repayDebtsOrAbort(miner: Miner): Paid {
	ensure(
		miner.balance >= miner.feeDebt,
		exitCode.actorInsufficientFunds,
		`${CANNOT_REPAY}: ${CANNOT_REPAY} (${fil(miner.balance)} < ${fil(miner.feeDebt)})`,
	);
	return applyPenalty(miner, 0n);
}

/** attoFIL as Rust prints a token amount: at least one digit after the point. */
export function fil(atto: bigint): string {
	const fraction = (atto % 10n ** 18n).toString().padStart(18, '0').replace(/0+$/, '');
	return `${atto / 10n ** 18n}.${fraction === '' ? '0' : fraction}`;
}
