/**
 * One partition's row in the history, and how two members' rows for it are merged. Each member sees only a part: the
 * prover knows the step times, and the submitter the fee.
 *
 * Invariant: a merge never moves a row to an earlier entry of `OUTCOMES`, and merging the same row again changes
 * nothing. So replication comes to an end.
 *
 * Example: one row says `proven` and has `stepMs`. Another for the same proof says `landed` and has `fee`. In either
 * order, they merge into a row that says `landed` and has both.
 */
import { z } from 'zod';
import { shownText } from '../../../base/messaging/bounds.ts';
import type { PastEvent } from './past-event.ts';

/**
 * In order of precedence. `proven`: a valid proof exists. `missed`: the deadline closed without a proof on chain.
 * `posted`: a proof is on chain, but not through a confirmed message of this mesh. `landed`: our message is confirmed.
 */
export const OUTCOMES = ['proven', 'missed', 'posted', 'landed'] as const;

const text = z.string().max(128);
const count = z.int().min(0);
/** The largest time that a `Date` can hold. */
const MAX_WALL_MS = 8.64e15;

export const HistoryRow = z.object({
	work: z.hex().length(64),
	/** As `ClaimRow.kind`. Dry runs have no row. */
	kind: text,
	/** `f01000` */
	miner: z.string().regex(/^f0\d{1,16}$/),
	deadline: count,
	partition: count,
	/** The epoch at which the deadline closes. */
	close: z.int(),
	/** When the partition was proven or missed. */
	wallMs: count.max(MAX_WALL_MS),
	outcome: z.enum(OUTCOMES),
	sectors: count,
	/** The skips of the mesh's proof, even if another one has landed. */
	skipped: count.nullable(),
	/** The skips of the proof that made the row `posted`. Absent if no chain node saw them. */
	postedSkips: count.exactOptional(),
	/** Set if a node saw that proof appear while the mesh had sent none. Only then has a `posted` row a margin. */
	isUnsent: z.boolean().exactOptional(),
	/** Set if an outage of the miner software has delayed the proof that made the row `posted`. */
	isAfterOutage: z.boolean().exactOptional(),
	/** Why it was missed, or why its proof on chain has skipped sectors. A chain node adds it soon after the loss. */
	cause: shownText.exactOptional(),
	/** Set if its proof on chain was invalid, and a dispute has made its sectors faulty. */
	isDisputed: z.boolean().exactOptional(),
	/** Member names. */
	prover: text.nullable(),
	signer: text.nullable(),
	proveMs: count.nullable(),
	/** The prover's times for `find`, `open`, `transfer`, `check`, `prove` and `verify`. */
	stepMs: z.record(text, count).nullable(),
	/** The message's CID. */
	message: text.nullable(),
	includedAt: count.nullable(),
	gasUsed: count.nullable(),
	/** In attoFIL. */
	fee: text.regex(/^\d+$/).nullable(),
	/** From the inclusion to the close. */
	marginEpochs: z.int().nullable(),
	marginMs: z.int().nullable(),
	/** How long before the miner software's proof landed ours was ready. Negative if ours was later. */
	leadMs: z.int().nullable(),
});
export type HistoryRow = Readonly<z.infer<typeof HistoryRow>>;

export interface HistoryFilter {
	readonly miner?: string | undefined;
	readonly sinceWallMs?: number | undefined;
	/** Returns only the newest rows. */
	readonly limit?: number | undefined;
}

export interface HistoryReport {
	/** The number of matching rows by outcome, regardless of the limit. */
	readonly totals: Readonly<Record<HistoryRow['outcome'], number>>;
	/** The sectors that the proofs on chain have skipped, regardless of the limit. Absent before release 0.16. */
	readonly skippedSectors?: number;
	/** The partitions among `posted` and `landed` whose proof has lost a dispute. Absent if there are none. */
	readonly disputed?: number;
	/** Oldest first. */
	readonly rows: readonly HistoryRow[];
	/** Oldest first. Only `GET /history` has them. */
	readonly events?: readonly PastEvent[];
}

/**
 * A reorg can change a partition's challenge, and with it the work id. The partition should still have one row, so the
 * key of a WindowPoSt from the chain does not use that id.
 */
export function rowKey(row: Pick<HistoryRow, 'work' | 'kind' | 'miner' | 'close' | 'partition'>): string {
	return row.kind === 'post' ? `${row.miner}/${row.close}/${row.partition}` : row.work;
}

/**
 * The row with the later outcome wins, or with equal outcomes the one that skips fewer sectors. The other row fills
 * its empty fields if both describe the same proof. Returns `known` itself if `other` adds nothing.
 */
export function mergeRows(known: HistoryRow, other: HistoryRow): HistoryRow {
	const outcomeGain = OUTCOMES.indexOf(other.outcome) - OUTCOMES.indexOf(known.outcome);
	const skipsFewer = (other.skipped ?? other.sectors) < (known.skipped ?? known.sectors);
	const isOtherBetter = outcomeGain > 0 || (outcomeGain === 0 && skipsFewer);
	const winner = isOtherBetter ? other : known;
	const loser = isOtherBetter ? known : other;
	const isSameProof = winner.work === loser.work && (winner.prover ?? loser.prover) === loser.prover;
	const fillsGap = ([field, value]: [string, unknown]): boolean =>
		value !== null && winner[field as keyof HistoryRow] === null;
	const added = isSameProof ? Object.entries(loser).filter(fillsGap) : [];
	// These describe the proof on chain, so they hold whichever proof the mesh has made.
	for (const field of ['postedSkips', 'isUnsent', 'isAfterOutage', 'isDisputed'] as const)
		if (winner[field] === undefined && loser[field] !== undefined) added.push([field, loser[field]]);
	// The cause of a miss does not explain the skips of a proof that turns out to have landed.
	if (outcomeGain === 0 && winner.cause === undefined && loser.cause !== undefined) added.push(['cause', loser.cause]);
	const wallMs = Math.min(known.wallMs, other.wallMs);
	if (added.length === 0 && wallMs === winner.wallMs) return winner;
	return { ...winner, ...Object.fromEntries(added), wallMs };
}

type Margin = Pick<HistoryRow, 'includedAt' | 'marginEpochs' | 'marginMs'>;

export function marginOf(close: number, includedAt: number | null, epochMs: number): Margin {
	if (includedAt === null) return { includedAt, marginEpochs: null, marginMs: null };
	return { includedAt, marginEpochs: close - includedAt, marginMs: (close - includedAt) * epochMs };
}

/** The time to fetch and check the partition's vanilla proofs. */
export function gatherMs({ stepMs }: HistoryRow): number | null {
	const { find = 0, open = 0, transfer = 0, check = 0 } = stepMs ?? {};
	return stepMs && find + open + transfer + check;
}

/** The skips of the proof that landed, or else of the mesh's proof. */
export function shownSkips({ kind, outcome, skipped, postedSkips }: HistoryRow): number | null | undefined {
	if (outcome === 'posted') return postedSkips;
	// The miner software leaves the sectors that it skips out of its request. So 0 would mislead, and is shown as
	// unknown.
	return kind === 'request' ? skipped || null : skipped;
}

/** Why the partition has lost power. Undefined if it has lost none. */
export function lossText(row: HistoryRow): string | undefined {
	if (row.isDisputed) {
		const sender = row.outcome === 'landed' ? "The mesh's proof" : 'The proof, which came from outside the mesh,';
		return `${sender} was invalid. Somebody disputed it, so the sectors became faulty and the miner was fined.`;
	}
	if (row.kind !== 'post' || (row.outcome !== 'missed' && skipsOnChain(row) === 0)) return undefined;
	return row.cause ?? 'No chain node has recorded the cause yet.';
}

/** The sectors that the partition's proof on chain has skipped. A proof that has not landed costs none. */
export function skipsOnChain(row: HistoryRow): number {
	return row.outcome === 'landed' || row.outcome === 'posted' ? (shownSkips(row) ?? 0) : 0;
}
