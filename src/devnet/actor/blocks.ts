/**
 * Encodes a miner's state as IPLD blocks for `ChainReadObj`, in the layout of builtin-actors miner `state.rs`. A client
 * compares their links to see which parts of the state have changed. So only the state and its list of deadlines are
 * real blocks. The other links are hashes that change when their part does, and cannot be read.
 */
import { hash } from 'node:crypto';
import { encodeCbor } from '../../codec/cbor.ts';
import { cidOfCbor } from '../../codec/chain/cid.ts';
import { encodeBigInt } from '../../codec/chain/message.ts';
import { setBounded } from '../../domain/collections/bounded-map.ts';
import type { CidText } from '../../domain/ids.ts';
import { link, listCid } from '../chain/block.ts';
import type { Deadline, Miner, Partition } from './state.ts';

/** Clients read a block right after they learn its CID. */
const KEPT_BLOCKS = 4096;
const NOTHING = link(listCid([]));
const ZERO = encodeBigInt(0n);

export class StateBlocks {
	readonly #blocks = new Map<string, Uint8Array>();

	get(cid: string): Uint8Array | undefined {
		return this.#blocks.get(cid);
	}

	/** Returns the actor's `Head`. */
	put(miner: Miner): CidText {
		const blocks = blocksOf(miner);
		for (const { cid, bytes } of blocks) setBounded(this.#blocks, cid, bytes, KEPT_BLOCKS);
		return blocks[0].cid;
	}
}

const partitionDigest = memoized(({ sectors, faults, recoveries, terminated }: Partition) =>
	hash('sha256', [sectors, faults, recoveries, terminated].map(({ bounds }) => bounds.join()).join('/')),
);

const deadlineLink = memoized(({ partitions, posted, proofs, closed }: Deadline) =>
	link(
		listCid([
			[partitions, closed.partitions].map((list) => list.map(partitionDigest)),
			[...posted],
			proofs.length,
			closed.proofs.map((proof) => proof !== undefined),
		]),
	),
);

const blocksOf = memoized((miner: Miner) => {
	const deadlines = blockOf([miner.deadlines.map(deadlineLink)]);
	const { owner, worker, pendingWorker, control, proofType, periodStart, currentDeadline } = miner;
	const info = link(listCid([owner, worker, pendingWorker ?? null, control, proofType]));
	const funds = [ZERO, ZERO, null, encodeBigInt(miner.feeDebt), ZERO];
	const sectors = [NOTHING, NOTHING, NOTHING, NOTHING];
	const state = [info, ...funds, ...sectors, periodStart, currentDeadline, link(deadlines.cid), new Uint8Array(), true];
	return [blockOf(state), deadlines] as const;
});

function blockOf(value: unknown): { readonly cid: CidText; readonly bytes: Uint8Array } {
	const bytes = encodeCbor(value);
	return { cid: cidOfCbor(bytes), bytes };
}

/** The state is immutable, so a result holds for as long as its object exists. */
function memoized<K extends object, V>(compute: (key: K) => V): (key: K) => V {
	const results = new WeakMap<K, V>();
	return (key) => results.getOrInsertComputed(key, compute);
}
