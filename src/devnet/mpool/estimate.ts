/**
 * Gas estimation. The message runs at the head's epoch, after the head's messages and the sender's pending ones. A
 * message that would fail is refused. Sources: Lotus `node/impl/full/gas.go`, `chain/stmgr/call.go`.
 */

import { min } from '../../domain/chain/fees.ts';
import type { Message } from '../../domain/chain/message.ts';
import { type AttoFil, attoFil } from '../../domain/ids.ts';
import { type Applied, resolve } from '../actor/apply.ts';
import type { StateTree } from '../actor/state.ts';
import { type Bid, BLOCK_GAS_LIMIT, highestFirst } from '../chain/base-fee.ts';
import { competingBids, type TipSetNode } from '../chain/tipset.ts';
import type { FullNode } from '../full-node.ts';
import { RpcError, rpcCode, wrapped } from '../rpc-error.ts';
import type { MessagePool } from './mpool.ts';

/** Lotus `MinGasPremium`, attoFIL per gas. */
const MIN_PREMIUM = 100_000n;
/** The premium estimate is the price at this depth of each block: 52.5% of the gas target, which is half a block. */
const ESTIMATE_DEPTH_GAS = (BLOCK_GAS_LIMIT / 2 / 40) * 21;
/** The epochs within which a message should land: the value of `GasEstimateMessageGas`, and Lotus `MaxGasHistory`. */
const INCLUSION_EPOCHS = { default: 10, max: 128 } as const;
/** Gas used is scaled up, since state may change until the message runs (Lotus `GasLimitOverestimation`). */
const OVERESTIMATION = 1.25;
/** Lotus `DefaultDefaultMaxFee`: 0.07 FIL. */
const DEFAULT_MAX_FEE = 7n * 10n ** 16n;
/** The fee cap allows for this many full tipsets in a row, each raising the base fee by an eighth. */
const QUEUED_TIPSETS = 20;

/**
 * Fills in the gas limit, fee cap and premium where they are zero. `at` selects only the prices: the message always
 * runs at the mpool's head. Throws `RpcError`.
 */
export async function estimateGas(
	node: FullNode,
	message: Message,
	maxFee: bigint,
	at: TipSetNode,
	pool: MessagePool = node.pool,
): Promise<Message> {
	const gasLimit = message.gasLimit > 0 ? message.gasLimit : await estimateLimit(node, message, pool);
	const gasPremium = message.gasPremium > 0n ? message.gasPremium : estimatePremium(at, INCLUSION_EPOCHS.default);
	const filled = { ...message, gasLimit, gasPremium };
	const gasFeeCap = message.gasFeeCap > 0n ? message.gasFeeCap : estimateFeeCap(at, filled, QUEUED_TIPSETS);
	return capped({ ...filled, gasFeeCap }, maxFee > 0n ? maxFee : DEFAULT_MAX_FEE);
}

/** The premium for landing within `epochs`, from twice as many tipsets before `at`. Lotus adds about 1% of noise. */
export function estimatePremium(at: TipSetNode, epochs: number): AttoFil {
	const tipSets = 2 * Math.min(Math.max(epochs, 1), INCLUSION_EPOCHS.max);
	const blocks: (readonly Bid[])[] = [];
	for (let node = at.parent; node !== undefined && blocks.length < tipSets; node = node.parent) {
		blocks.push([...node.executed.map(({ signed }) => signed.message), ...competingBids(node)]);
	}
	const premium = premiumAtDepth(blocks.flat(), ESTIMATE_DEPTH_GAS * blocks.length);
	if (premium >= MIN_PREMIUM) return attoFil(premium);
	// The minimum is higher for a message that should land soon.
	if (epochs <= 1) return attoFil(2n * MIN_PREMIUM);
	return attoFil(epochs === 2 ? (3n * MIN_PREMIUM) / 2n : MIN_PREMIUM);
}

/**
 * The mean premium of the message at this depth and the one before it. If there is less gas, Lotus takes the two
 * cheapest messages. A public network always has cheap ones, so that case gives zero here.
 */
function premiumAtDepth(bids: readonly Bid[], depth: number): bigint {
	let left = depth;
	let previous: bigint | undefined;
	for (const { gasPremium, gasLimit } of highestFirst(bids)) {
		left -= gasLimit;
		if (left < 0) return ((previous ?? gasPremium) + gasPremium) / 2n;
		previous = gasPremium;
	}
	return 0n;
}

/** Returns the base fee after `tipSets` full tipsets, plus the premium. Lotus rounds the growth to 256ths. */
export function estimateFeeCap(at: TipSetNode, message: Message, tipSets: number): AttoFil {
	const growth = BigInt(Math.floor(1.125 ** tipSets * 256));
	return attoFil((at.header.parentBaseFee * growth) / 256n + message.gasPremium);
}

/** Runs the message with its sender's next nonce, without changing the chain. */
export async function tryNext(node: FullNode, message: Message, at: TipSetNode, world: StateTree): Promise<Applied> {
	const account = resolve(world, message.from);
	if (account === undefined) {
		throw new RpcError(`CallWithGas failed: sender ${message.from} not found on chain: sender validation failed`);
	}
	return node.chain.try(at, world, { ...message, nonce: account.nonce });
}

async function estimateLimit(node: FullNode, message: Message, pool: MessagePool): Promise<number> {
	const at = node.mpoolHead;
	const world = await withPending(node, message, at, pool);
	let applied: Applied;
	try {
		applied = await tryNext(node, message, at, world);
	} catch (error) {
		throw wrapped('gas estimation failed', error);
	}
	if (applied.error !== undefined) throw new RpcError(applied.error, rpcCode.executionReverted, '0x');
	return Math.floor(applied.receipt.gasUsed * OVERESTIMATION);
}

/**
 * Returns the state after the tipset's messages and the sender's pending ones, up to the first nonce gap. A pending
 * message with the nonce of the estimated one is about to be replaced, so it and the later ones do not run.
 */
async function withPending(node: FullNode, message: Message, at: TipSetNode, pool: MessagePool): Promise<StateTree> {
	let world = at.executedWorld;
	const account = resolve(world, message.from);
	if (account === undefined) return world;
	let { nonce } = account;
	for (const { signed } of pool.pending(account.key)) {
		if (signed.message.nonce < nonce) continue;
		if (signed.message.nonce > nonce || nonce === message.nonce) break;
		world = (await node.chain.try(at, world, signed.message)).world;
		nonce++;
	}
	return world;
}

function capped(message: Message, maxFee: bigint): Message {
	const gasFeeCap = attoFil(min(message.gasFeeCap, maxFee / BigInt(message.gasLimit)));
	return { ...message, gasFeeCap, gasPremium: attoFil(min(message.gasPremium, gasFeeCap)) };
}
