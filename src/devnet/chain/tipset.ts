/** Tipsets of the embedded chain. Each has one block and links to its parent. */
import type { TipSetKey } from '../../domain/chain/chain.ts';
import type { SignedMessage } from '../../domain/chain/message.ts';
import type { CidText, Epoch } from '../../domain/ids.ts';
import type { Receipt } from '../actor/apply.ts';
import type { ChainEvent } from '../actor/events.ts';
import type { StateTree } from '../actor/state.ts';
import { type Bid, BLOCK_GAS_LIMIT } from './base-fee.ts';
import type { BlockHeader } from './block.ts';

export interface Executed {
	readonly signed: SignedMessage;
	readonly cid: CidText;
	readonly receipt: Receipt;
}

export interface TipSetNode {
	readonly cid: CidText;
	readonly key: TipSetKey;
	readonly height: Epoch;
	readonly header: BlockHeader;
	readonly executed: readonly Executed[];
	/** The premium of the synthetic messages that fill the rest of the block. Undefined if the rest is empty. */
	readonly competingPremium: bigint | undefined;
	/** The parent state, which the API reports for this tipset. */
	readonly before: StateTree;
	/** The state after the messages and before cron. Gas estimation uses it. */
	readonly executedWorld: StateTree;
	readonly after: StateTree;
	readonly events: readonly ChainEvent[];
	/** Undefined at genesis and after the parent is pruned. */
	parent: TipSetNode | undefined;
}

/** The competing gas is split, because the premium estimate averages two neighbouring messages. */
const COMPETING_MESSAGES = 10;

/** The synthetic messages that fill the rest of the block. Their fee cap is unlimited. */
export function competingBids({ executed, competingPremium }: TipSetNode): readonly Bid[] {
	if (competingPremium === undefined) return [];
	const room = executed.reduce((left, { signed }) => left - signed.message.gasLimit, BLOCK_GAS_LIMIT);
	const bid = { gasPremium: competingPremium, gasLimit: Math.ceil(room / COMPETING_MESSAGES) };
	return Array.from({ length: COMPETING_MESSAGES }, () => bid);
}

/** Finds the ancestor of `from` at a height. For a null round, `nullRound` selects the next or the previous tipset. */
export function tipSetAt(from: TipSetNode, height: number, nullRound: 'after' | 'before'): TipSetNode {
	let node = from;
	while (node.parent !== undefined && node.height > height) {
		const isNullRound = node.parent.height < height;
		if (isNullRound && nullRound === 'after') break;
		node = node.parent;
	}
	return node;
}

/** Yields `node` and its ancestors, back to genesis or the pruning point. */
export function* ancestry(node: TipSetNode): Generator<TipSetNode> {
	for (let at: TipSetNode | undefined = node; at !== undefined; at = at.parent) yield at;
}
