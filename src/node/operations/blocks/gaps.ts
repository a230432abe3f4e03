/**
 * Notices that a miner has stopped winning blocks, whoever proves them. A gap is the time from one of its blocks on
 * chain to the next, and the open gap is the one since its last block. `blocks-missing` is raised when the open gap is
 * too long for bad luck. A miner that expects 10 blocks a day gets the alarm after about 30 hours.
 *
 * Chain nodes extend the open gaps epoch by epoch, in a replicated table. An epoch that none of them watched does not
 * count.
 */
import { z } from 'zod';
import type { Facts } from '../../../domain/monitoring/alarms.ts';
import { u53 } from '../../base/messaging/bounds.ts';
import type { TableKind } from '../../monitoring/observations/history/table.ts';
import { BlockRow } from './row.ts';

/** Queries hold only integers, so fractions are in billionths. */
export const BILLION = 1e9;
/** We allow a healthy miner one orphan in 20 blocks. */
export const LANDING_SHARE = 0.95;
/** One false alarm a year among 40 miners. */
const EPOCHS_PER_FALSE_ALARM = 40 * 365 * 2880;
/** This outlasts a restart of the block producer, and the wait for the next reading of the miner's eligibility. */
const MIN_ALARM_EPOCHS = 60;

export const Gap = z.object({
	miner: BlockRow.shape.miner,
	/** The epoch of the block before it, or 0 for the miner's first gap. */
	after: u53,
	sinceWallMs: BlockRow.shape.wallMs,
	/** The last epoch that was counted, and its time. A block in that epoch has ended the gap. */
	epoch: u53,
	wallMs: BlockRow.shape.wallMs,
	hasBlock: z.boolean(),
	/** The blocks that the miner's power should have won during the gap, in billionths. */
	expected: u53,
	/**
	 * Progress towards the alarm, which is raised at `BILLION`. Each epoch adds a share that depends on the miner's
	 * chance then.
	 */
	overdue: u53,
	/** Set while the alarm lasts: the epoch of the first alarm among the miners that stopped together. */
	alarmEpoch: u53.nullable(),
});
export type Gap = Readonly<z.infer<typeof Gap>>;

export const GAPS: TableKind<Gap> = {
	prefix: 'history/block-gaps/',
	schema: Gap,
	key: ({ miner, after }) => `${miner}/${after}`,
	/**
	 * Two chain nodes can report the same gap differently. The version that ends with the earliest block wins. If that
	 * does not decide, the one wins that has counted more expected blocks, and then the one that reaches the later epoch.
	 */
	merge: (known, other) => {
		if (known.hasBlock !== other.hasBlock) return other.hasBlock ? other : known;
		if (known.hasBlock && known.epoch !== other.epoch) return other.epoch < known.epoch ? other : known;
		if (known.expected !== other.expected) return other.expected > known.expected ? other : known;
		return other.epoch > known.epoch ? other : known;
	},
};

export function openGap(miner: string, after: number, epoch: number, wallMs: number): Gap {
	return {
		miner,
		after,
		sinceWallMs: wallMs,
		epoch,
		wallMs,
		hasBlock: false,
		expected: 0,
		overdue: 0,
		alarmEpoch: null,
	};
}

/** The open gap of each of these miners that has been watched. */
export function openGaps(gaps: readonly Gap[], miners: readonly string[]): Gap[] {
	const latest = new Map<string, Gap>();
	for (const gap of gaps) if (gap.after >= (latest.get(gap.miner)?.after ?? 0)) latest.set(gap.miner, gap);
	return miners
		.flatMap((miner) => latest.get(miner) ?? [])
		.map((gap) => (gap.hasBlock ? openGap(gap.miner, gap.epoch, gap.epoch, gap.wallMs) : gap));
}

/**
 * A miner that lands a block with chance p per epoch has pT gaps in T epochs. Each reaches n epochs with chance (1 - p)^n.
 * So one false alarm in T epochs needs n = ln(pT) / -ln(1 - p). Adding 1 to pT keeps n positive.
 */
function epochsUntilAlarm(chance: number): number {
	const p = chance * LANDING_SHARE;
	return Math.max(MIN_ALARM_EPOCHS, Math.log1p(p * EPOCHS_PER_FALSE_ALARM) / -Math.log1p(-p));
}

export interface Round {
	readonly epoch: number;
	readonly wallMs: number;
	readonly winners: readonly string[];
	/** Each miner's chance of a block in one epoch. It is 0 for an ineligible miner. */
	readonly chances: ReadonlyMap<string, number>;
}

/** Adds an epoch to the open gaps, and returns those that have changed. */
export function extendGaps(open: readonly Gap[], { epoch, wallMs, winners, chances }: Round): Gap[] {
	const alarmed = open.filter(({ alarmEpoch }) => alarmEpoch !== null);
	return open.flatMap((gap) => {
		const chance = chances.get(gap.miner);
		if (chance === undefined || gap.epoch >= epoch) return [];
		const hasBlock = winners.includes(gap.miner);
		const next = { ...gap, epoch, wallMs, hasBlock, expected: gap.expected + Math.round(chance * BILLION) };
		if (hasBlock || chance === 0) return { ...next, overdue: 0, alarmEpoch: null };
		if (gap.alarmEpoch !== null) return next;
		// One block producer can mine for several miners. When it stops, the large miners get their alarms first. A miner
		// that has had no block since such an alarm counts as part of the same outage.
		const sameOutage = alarmed.filter(({ alarmEpoch }) => gap.after < (alarmEpoch ?? 0));
		// If one of those miners wins again, the producer is back. This miner's wait then starts over, or else it could get
		// an alarm after the repair.
		if (sameOutage.some(({ miner }) => winners.includes(miner))) return { ...next, overdue: 0 };
		const overdue = gap.overdue + Math.round(BILLION / epochsUntilAlarm(chance));
		if (overdue < BILLION) return { ...next, overdue, alarmEpoch: null };
		return { ...next, overdue, alarmEpoch: sameOutage[0]?.alarmEpoch ?? epoch };
	});
}

/** The `blocks-missing` alarms, by miner. */
export function missingBlocks(open: readonly Gap[]): ReadonlyMap<string, Facts<'blocks-missing'>> {
	const alarms = new Map<string, Facts<'blocks-missing'>>();
	for (const { miner, after, expected, alarmEpoch } of open) {
		if (alarmEpoch === null) continue;
		const since = after === 0 ? 'it began to watch' : `epoch ${after}`;
		const reason = `The mesh has seen no block of ${miner} on chain since ${since}. Its power should have won about ${Math.round(expected / BILLION)}.`;
		alarms.set(miner, { miner, reason, outage: alarmEpoch });
	}
	return alarms;
}
