/** The prices and the fee limit of each epoch. They follow from the plan, and no message of the mesh moves them. */
import type { FeePlan } from './fee-plan.ts';
import type { Plan } from './plan.ts';

export interface Price {
	readonly baseFee: bigint;
	/** What the messages that fill the blocks pay, or 0 if there is room. Only a higher premium gets in. */
	readonly premium: bigint;
	readonly maxFee: bigint;
}

/** Indexed by epoch. */
export function pricesOf({ faults, epochMs, endMs }: Plan, fees: FeePlan): readonly Price[] {
	const calm = { baseFee: BigInt(fees.baseFee), premium: 0n, maxFee: BigInt(fees.maxFee) };
	const prices = Array.from({ length: Math.ceil(endMs / epochMs) + 1 }, () => ({ ...calm }));
	const epochAt = (ms: number): number => Math.ceil(ms / epochMs);
	for (const fault of faults) {
		const from = epochAt(fault.at);
		if (fault.kind === 'limit') for (const price of prices.slice(from)) price.maxFee = BigInt(fault.maxFee);
		if (fault.kind !== 'spike' && fault.kind !== 'congestion') continue;
		for (const price of prices.slice(from, epochAt(fault.until))) {
			if (fault.kind === 'spike') price.baseFee = max(price.baseFee, BigInt(fault.baseFee));
			else price.premium = max(price.premium, BigInt(fault.premium));
		}
	}
	// The base fee moves by at most an eighth per epoch, so it climbs before a spike and sinks after it.
	prices.reduceRight((later, price) => (price.baseFee = max(price.baseFee, (later * 8n + 8n) / 9n)), 0n);
	prices.reduce((earlier, price) => (price.baseFee = max(price.baseFee, earlier - earlier / 8n)), 0n);
	return prices;
}

export function max(...values: readonly bigint[]): bigint {
	return values.reduce((a, b) => (a > b ? a : b), 0n);
}
