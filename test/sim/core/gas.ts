/**
 * What messages cost in gas, and what a full node estimates for them. The gas is that of the embedded chain.
 *
 * It shares no code with the node's model of gas. Unit tests compare each with the measurements.
 */
import { gasOf } from '../../../src/devnet/actor/gas.ts';
import { Bitfield, unionOf } from '../../../src/domain/bitfield.ts';
import type { Gas, MinerCall } from '../../../src/domain/chain/message.ts';
import { attoFil } from '../../../src/domain/ids.ts';
import type { SimChain } from './chain.ts';
import type { SimNode } from './node.ts';
import { indexOfSector, type Plan } from './plan.ts';
import { max } from './prices.ts';
import type { Tipset } from './tipset.ts';

const PROOF_MESSAGE = { params: new Uint8Array(250) };
const DECLARATION_MESSAGE = { params: new Uint8Array(20) };
/** Lotus's `MinGasPremium`. */
export const LEAST_PREMIUM = 100_000n;
/** Lotus's fee cap allows for 20 rises of the base fee. This is 1.125^20, in 256ths. */
const CAP_FACTOR = 2_699n;

/** Without `--fees`, every message gets this premium and gas limit. Its fee cap is twice the base fee, or this minimum. */
export const PREMIUM = 100n;
const GAS_LIMIT = 1_000;
const FEE_CAP_LEAST = 1_000n;

type Layout = Pick<Plan, 'sectors' | 'stride' | 'numbers' | 'expiry'>;

/** The day on which a sector expires. */
export function expiryDayOf(plan: Layout, sector: number): number {
	const { sectors, expiry } = plan;
	const { days = 1, isMixed = false } = expiry ?? {};
	const place = indexOfSector(plan, sector) % sectors;
	return isMixed ? place % days : Math.floor((place * days) / sectors);
}

/** The sectors as a full node lists them, as far as gas depends on it. */
export function listSectors(plan: Layout, sectors: Bitfield) {
	return [...sectors].map((number) => ({ number, expiration: 2_880 * expiryDayOf(plan, number) }));
}

/** What a proof of the partition uses if it skips these sectors while those are recovering. */
export function proofGas(plan: Layout, sectors: Bitfield, skipped: Bitfield, recovering = Bitfield.empty): number {
	const recovered = sectors.intersect(recovering).subtract(skipped);
	return gasOf(recovered.size > 0 ? 'post-verified' : 'post-recorded', PROOF_MESSAGE, {
		sectors,
		faults: sectors.intersect(skipped).subtract(recovering),
		marked: sectors.intersect(skipped).intersect(recovering),
		recovered,
		dayOf: (sector) => expiryDayOf(plan, sector),
	});
}

/** What a call of this sender's miner uses if it succeeds. */
export function gasUsed(chain: SimChain, sender: string, call: MinerCall): number {
	const slotOf = (deadline: number) =>
		chain.slots.find((other) => other.sender === chain.firstSender(sender) && other.deadline === deadline);
	if (call.kind === 'submit-post') {
		const { partitions, recovering } = slotOf(call.params.deadline);
		return proofGas(chain.plan, partitions[call.params.partition], call.params.skipped, recovering);
	}
	return gasOf('declare-recovered', DECLARATION_MESSAGE, {
		sectors: unionOf(call.declarations.map(({ deadline, partition }) => slotOf(deadline).partitions[partition])),
		marked: unionOf(call.declarations.map(({ sectors }) => sectors)),
		dayOf: () => 0,
	});
}

/** Lotus adds 25% to the gas that a message uses. */
export function gasLimitFor(used: number): number {
	return Math.floor(used * 1.25);
}

const BLOCK_GAS = 10e9;
const TIPSET_BLOCKS = 5;

/**
 * The other senders' messages in a tipset, highest premium first. The blocks of a sparse one are full, but all hold the
 * same messages, which fill 18% of the tipset (the example in FIP-0115). Block producers always add some free ones.
 */
export function messagesIn({ premium, isSparse, baseFee }: Tipset): readonly Gas[] {
	const bid = (tip: bigint, limit: number) => ({ premium: tip, limit, feeCap: 2n * baseFee + tip });
	const free = [bid(0n, BLOCK_GAS / 100), bid(0n, BLOCK_GAS / 100)];
	const paying = ((isSparse ? 0.18 : 1) * TIPSET_BLOCKS - 0.02) * BLOCK_GAS;
	return premium === 0n ? free : [...Array.from({ length: 10 }, () => bid(premium, paying / 10)), ...free];
}

/**
 * Lotus's `medianGasPremium`. It sorts the messages of the tipsets before the head by premium, and walks through 26.25%
 * of their block space. If they fill less, it ends at the cheapest.
 */
export function estimatePremium(head: Tipset, blocks: 1 | 10): bigint {
	const tipsets: Tipset[] = [];
	for (let tipset = head.parent; tipset !== null && tipsets.length < 2 * blocks; tipset = tipset.parent)
		tipsets.push(tipset);
	let left = 0.2625 * BLOCK_GAS * TIPSET_BLOCKS * tipsets.length;
	const paid = tipsets.flatMap(messagesIn).sort((a, b) => Number(b.premium - a.premium));
	for (const { limit, premium } of paid) {
		left -= limit;
		if (left < 0) return premium;
	}
	return paid.at(-1)?.premium ?? 0n;
}

/** Lotus's `GasEstimateMessageGas`, as the machine's full node answers it. */
export function estimateGas({ world, fullNode: { head }, maxFee }: SimNode, sender: string, call: MinerCall): Gas {
	if (world.plan.fees === undefined)
		return { limit: GAS_LIMIT, feeCap: attoFil(max(2n * head.baseFee, FEE_CAP_LEAST)), premium: attoFil(PREMIUM) };
	const limit = gasLimitFor(gasUsed(world.chain, sender, call));
	const premium = max(estimatePremium(head, 10), LEAST_PREMIUM);
	return capFee(
		{ limit, feeCap: attoFil((head.baseFee * CAP_FACTOR) / 256n + premium), premium: attoFil(premium) },
		maxFee,
	);
}

/** Lotus's `CapGasFee`. */
function capFee(gas: Gas, maxFee: bigint): Gas {
	const feeCap = attoFil(maxFee / BigInt(gas.limit));
	return gas.feeCap <= feeCap
		? gas
		: { limit: gas.limit, feeCap, premium: gas.premium < feeCap ? gas.premium : feeCap };
}
