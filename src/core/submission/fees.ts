/** Computes a message's gas limit, premium and fee cap. */

import { type AttoFil, attoFil } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Gas } from '../../domain/message.ts';
import type { Submission } from '../../domain/submission.ts';
import type { ChainView } from '../api.ts';
import { isInMpool, isLive, messagesFor, messagesFrom } from './messages.ts';
import type { Message, Target, Uses } from './state.ts';

/** The FVM's SysErrOutOfGas (FIP-0030). */
const OUT_OF_GAS = 'exit-7';

/** Adds 25% to the gas limit for each earlier message of the target that ran out of gas. */
export function applyGasReserve(state: Uses<'messages'>, target: Target, gas: Gas): Gas {
	const failures = messagesFor(state, target).filter(({ dead }) => dead === OUT_OF_GAS).length;
	return { ...gas, limit: Math.floor((gas.limit * (4 + failures)) / 4) };
}

/**
 * Near the close there is no time for replace-by-fee rounds, so start at the premium that they would have reached,
 * within `limits.hasteAttoFil`.
 */
export function applyUrgencyPremium({ limit, feeCap, premium }: Gas, epoch: number, close: number): Gas {
	const rises = BigInt(Math.max(0, epoch - (close - limits.hurryEpochs)));
	let raised = premium << rises;
	while (raised > premium && raised * BigInt(limit) > limits.hasteAttoFil) raised /= 2n;
	return { limit, feeCap: attoFil(feeCap + raised - premium), premium: attoFil(raised) };
}

/**
 * Raises the price enough to replace other messages at the nonce. The mpool requires 1.25 times their premium; one more
 * attoFIL covers rounding.
 */
export function priceAtNonce(
	state: Uses<'chain' | 'messages'>,
	address: string,
	nonce: number,
	wanted: Gas,
	minFeeCap: AttoFil,
): Gas {
	let premium = wanted.premium as bigint;
	// Ignore messages with a bad signature: they cannot be in the mpool.
	const signed = messagesFrom(state, address).filter((message) => message.nonce === nonce && message.signatureValid);
	// A dead message that is not in this mpool may be in none. Outbid it only after a cheaper message failed to land.
	const isRetry = signed.some(isLive);
	const views = [...state.chain.views.values().filter(({ sender }) => sender.address === address)];
	const known = signed.flatMap((message) =>
		isRetry || views.some((view) => isInMpool(view, message)) ? message.submission.signed : [],
	);
	const inMpool = views.flatMap(({ sender }) => sender.pool ?? []);
	for (const { message } of [...known, ...inMpool.map(({ signed }) => signed)]) {
		if (message.nonce !== nonce) continue;
		const least = (message.gasPremium * 5n + 3n) / 4n + 1n;
		if (least > premium) premium = least;
	}
	let feeCap = wanted.feeCap as bigint;
	if (minFeeCap > feeCap) feeCap = minFeeCap;
	if (premium > feeCap) feeCap = premium;
	return { limit: wanted.limit, feeCap: attoFil(feeCap), premium: attoFil(premium) };
}

/** Roughly the highest base fee two epochs from now. It rises by at most 12.5% per epoch. */
export function projectedBaseFee({ baseFee }: ChainView): bigint {
	return (baseFee * 5n) / 4n;
}

/**
 * True if the operator's fee limit made a replacement pointless. Either its effective premium is no higher, or it
 * lowers the fee cap so far that the base fee may overtake it.
 */
export function isUselessReplacement({ signed }: Submission, { nonce, submission }: Message, baseFee: bigint): boolean {
	const { gasFeeCap } = signed.message;
	if (gasFeeCap < submission.signed.message.gasFeeCap && gasFeeCap < 2n * baseFee) return true;
	const pays = ({ gasFeeCap, gasPremium }: typeof signed.message): bigint =>
		gasFeeCap - baseFee < gasPremium ? gasFeeCap - baseFee : gasPremium;
	return signed.message.nonce === nonce && pays(signed.message) <= pays(submission.signed.message);
}
