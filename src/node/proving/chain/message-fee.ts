import type { Message } from '../../../domain/chain/message.ts';
import { type AttoFil, attoFil } from '../../../domain/ids.ts';

/** What an included message cost: base fee, overestimation burn and tip (Lotus `ComputeGasOutputs`). */
export function messageFee({ gasLimit, gasFeeCap, gasPremium }: Message, gasUsed: number, baseFee: bigint): AttoFil {
	// A gas limit of up to 110% of the gas used is free. Above that, a growing share of the unused gas is burnt, and from
	// 210% all of it.
	const over = Math.min(gasUsed, Math.max(0, gasLimit - Math.floor((11 * gasUsed) / 10)));
	const burnt = gasUsed === 0 ? BigInt(gasLimit) : (BigInt(gasLimit - gasUsed) * BigInt(over)) / BigInt(gasUsed);
	const base = baseFee < gasFeeCap ? baseFee : gasFeeCap;
	const tip = gasPremium < gasFeeCap - base ? gasPremium : gasFeeCap - base;
	return attoFil(base * (BigInt(gasUsed) + burnt) + tip * BigInt(gasLimit));
}
