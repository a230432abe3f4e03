/** One WinningPoSt request in the history, and what became of its block. */
import { z } from 'zod';
import type { TableKind } from '../../monitoring/observations/history/table.ts';

/**
 * In order of precedence. `unknown`: no chain node has checked it. `test`: its challenge belongs to no epoch, as in a
 * caller's warm-up. `lost` and `included` describe the miner's block of that epoch.
 */
const OUTCOMES = ['unknown', 'test', 'lost', 'included'] as const;

/**
 * Why a block was lost. `slow` and `error` are the mesh's fault. `caller`: the miner software asked late or gave up.
 * `after-answer`: it had its proof in time.
 */
export type Cause = 'slow' | 'error' | 'caller' | 'after-answer';

const TEXT_CHARS = 256;
/** The largest time that a `Date` can hold. */
const MAX_WALL_MS = 8.64e15;
const text = z.string().overwrite((value) => value.slice(0, TEXT_CHARS));
const count = z.int().min(0);

export const BlockRow = z.object({
	/** `f01000` */
	miner: z.string().regex(/^f0\d{1,15}$/),
	/** The challenge, with the top two bits of its last byte cleared. The requests for one block share it. */
	randomness: z.hex().length(64),
	/** When the request arrived, and the latest epoch that its node knew then. */
	wallMs: count.max(MAX_WALL_MS),
	seenEpoch: count.nullable(),
	/** `lotus`, `curio` or `control`, and the name of the member that took the request. */
	source: text,
	node: text,
	sector: count.nullable(),
	/** Until the vanilla proof arrived for its check. The rows that release 0.6 stored lack it. */
	fetchMs: count.nullish(),
	/** Until the vanilla proof was checked. Null if that never happened. */
	readMs: count.nullable(),
	/** From then until the proof was verified, including the wait for a prover. */
	proofMs: count.nullable(),
	totalMs: count,
	/** The member and the storage path that supplied the sector. Null if the caller did. */
	storage: text.nullable(),
	path: text.nullable(),
	prover: text.nullable(),
	/** Null if the caller got its proof. */
	error: z.object({ code: text, message: text }).nullable(),
	outcome: z.enum(OUTCOMES),
	/** The epoch of the block. Null until a chain node has found it, and for a test. */
	epoch: count.nullable(),
	/** From the answer to the block's timestamp. Negative if the answer came later. */
	marginMs: z.int().nullable(),
	/** The most likely `Cause` of a lost block. A later release may add others. */
	cause: text.nullable(),
	/** When a chain node found the outcome. */
	checkedWallMs: count.nullable(),
});
export type BlockRow = Readonly<z.infer<typeof BlockRow>>;

export const BLOCKS: TableKind<BlockRow> = {
	prefix: 'history/blocks/',
	schema: BlockRow,
	key: ({ miner, wallMs, randomness }) => `${miner}/${wallMs}/${randomness}`,
	merge: (known, other) => (OUTCOMES.indexOf(other.outcome) > OUTCOMES.indexOf(known.outcome) ? other : known),
};

/**
 * A caller may repeat a request, so this picks one row for each challenge. The outcome with the highest precedence
 * wins. Among equal outcomes, it is the first row that was answered, or else the first of all. A repeat that was asked
 * too late does not count as answered, because it would hide the failure before it.
 */
export function perChallenge(rows: readonly BlockRow[]): readonly BlockRow[] {
	const rank = ({ outcome, error, cause }: BlockRow): number =>
		2 * OUTCOMES.indexOf(outcome) + Number(error === null && cause !== 'caller');
	const best = new Map<string, BlockRow>();
	for (const row of rows) {
		const known = best.get(row.miner + row.randomness);
		if (known === undefined || rank(row) > rank(known)) best.set(row.miner + row.randomness, row);
	}
	return [...best.values()];
}
