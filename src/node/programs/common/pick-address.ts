/**
 * Predicts the address from which a proof is sent. It follows `PickAddress` in Lotus's storage/ctladdr/addresses.go,
 * to which the line numbers refer. Curio calls the same function with other amounts.
 *
 * Invariant: Lotus tries the control addresses in the random order of a Go map. We assume the worst order, poorest
 * first, so that a fault which strikes only sometimes is found.
 *
 * Example: two control addresses have 2 and 50 FIL. With `goodFunds` of 1 FIL, this picks the first. With 5 FIL, it
 * picks the second.
 */
import { marketPrice, type Prices } from '../../../domain/chain/fees.ts';
import { parseFil } from '../../../input/values.ts';
import { PROOF_GAS, richest } from './payment.ts';
import type { Account, Payment } from './program.ts';

/** A limit of 0 means that of the full node (chain/messagepool/messagepool.go:228). This is its default. */
export const FULL_NODE_MAX_FEE = parseFil('0.07');

/** The fee that covers a wait of `epochs`, if the base fee rises by an eighth in each (gasutils.go:314). */
export function estimatedFee(prices: Prices, epochs: bigint): bigint {
	return PROOF_GAS * marketPrice({ ...prices, baseFee: (prices.baseFee * 9n ** epochs) / 8n ** epochs });
}

/** In the order of lines 48-83, which Curio repeats in lib/multictladdr/multiaddresses.go:50-85. */
function candidates({ owner, worker, controls, setup }: Payment): readonly Account[] {
	const free = controls.filter(({ address }) => !setup.reserved.includes(address));
	return [
		...free.sort((a, b) => Number(a.balance - b.balance)),
		...(setup.usesWorker || free.length === 0 ? [worker] : []),
		...(setup.usesOwner === false ? [] : [owner]),
	];
}

/**
 * Like Lotus, picks the first address that has a key and at least `goodFunds` (lines 129-149). If there is none, it
 * picks the richest one between `minFunds` and `goodFunds`, without checking for its key (line 152). The last resort is
 * the worker (line 89).
 */
export function pickAddress(payment: Payment, goodFunds: bigint, minFunds: bigint): Account {
	const all = candidates(payment);
	return (
		all.find(({ balance, hasKey }) => hasKey && balance >= goodFunds) ??
		richest(all.filter(({ balance }) => balance > minFunds && balance < goodFunds)) ??
		payment.worker
	);
}

/** The address that the operator should fund: the richest that the program may use and has the key for. */
export function addressToFund(payment: Payment): Account {
	return richest(candidates(payment).filter(({ hasKey }) => hasKey)) ?? payment.worker;
}
