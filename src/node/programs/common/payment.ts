/**
 * The payment checks that all programs share: a proof needs enough balance, and a fee limit that covers its price.
 *
 * Invariant: a balance that cannot pay for one proof is critical, whatever the settings. One that is only below what
 * the program reserves is a warning while its settings are unknown.
 *
 * Example: a proof costs 0.003 FIL. A sender with 0.001 FIL gets a critical fault from `lowBalance`. A sender with 2
 * FIL fails only Lotus's default of reserving 5, so without its config `warnIfSettingsUnknown` makes that a warning.
 */
import { filText, findShortfall, marketPrice, max, min, type Prices } from '../../../domain/chain/fees.ts';
import { limits } from '../../../domain/limits.ts';
import { parseFil } from '../../../input/values.ts';
import type { Account, Payment, PaymentFault, Program } from './program.ts';
import { hasConfig, unreadText } from './setup.ts';

export const PROOF_GAS = BigInt(limits.postGas);
const ONE_PROOF = { what: 'one proof', gas: limits.postGas };

export function proofCost(prices: Prices): bigint {
	return PROOF_GAS * marketPrice(prices);
}

export function richest(accounts: readonly Account[]): Account | undefined {
	return accounts.toSorted((a, b) => Number(b.balance - a.balance))[0];
}

/** The richest address with a key. We assume this best case for a program whose senders are unknown. */
export function anyPayer({ owner, worker, controls }: Payment): Account {
	return richest([worker, ...controls, owner].filter(({ hasKey }) => hasKey)) ?? worker;
}

export function funding({ address }: Account, amount: bigint): Omit<PaymentFault, 'reason'> {
	const amountFil = filText(amount);
	return {
		sender: address,
		advice: `Fund ${address} with ${amountFil} FIL.`,
		step: 'send',
		target: address,
		amountFil,
	};
}

/** Null if the payer can afford one proof. Otherwise the advice is to send at least `funds`. */
export function lowBalance(name: string, { prices }: Payment, payer: Account, funds = 0n): PaymentFault | null {
	const shortfall = findShortfall(ONE_PROOF, prices, { address: payer.address, actor: payer });
	if (shortfall === null) return null;
	const reason = `${name} cannot pay from any address that it uses for proofs. ${shortfall.reason}`;
	return { code: shortfall.code, reason, ...funding(payer, max(funds, 2n * parseFil(shortfall.neededFil))) };
}

/**
 * Null if `maxFee` covers one proof. Otherwise a proof may already be stuck in the mpool, so the advice also replaces
 * the payer's first waiting message. That message has the account's current nonce.
 */
export function lowLimit(
	program: Program,
	{ prices, setup }: Payment,
	payer: Account,
	maxFee: bigint,
): PaymentFault | null {
	const { name, feeSetting } = program;
	const capped = findShortfall(ONE_PROOF, prices, { address: payer.address, maxFee });
	if (capped === null) return null;
	return {
		code: capped.code,
		sender: payer.address,
		reason: `${name} cannot land a proof${hasConfig(setup) ? '' : ' with its default limit. Its own limit is unknown'}. ${capped.reason}`,
		advice: `Raise ${feeSetting} to allow ${capped.neededFil} FIL, keep more than that on ${payer.address}, and restart ${name}. A proof that it has already sent keeps its low cap, so replace that too.`,
		step: 'replace',
		target: payer.key,
		nonce: payer.nonce,
		amountFil: filText(min(payer.balance, parseFil(capped.neededFil))),
	};
}

/** A fault that follows from the program's settings is only a warning while those are unknown. */
export function warnIfSettingsUnknown(
	{ name, settingsAdvice }: Program,
	{ setup }: Payment,
	fault: PaymentFault,
): PaymentFault {
	if (hasConfig(setup)) return fault;
	const fix = setup.configError
		? 'Repair that file.'
		: `${settingsAdvice} in its [[miner_software]] entry, and run \`poster-node reload\`.`;
	const reason = `The settings of ${name} are unknown.${unreadText(setup)} With its defaults, ${fault.reason} ${fix}`;
	return { ...fault, reason, severity: 'warning' };
}
