/**
 * Counts submissions, misses and disputes on the current chain, excluding reverted tipsets. Pruned tipsets count only
 * in the totals.
 */
import { exitCode } from './actor/abort.ts';
import type { MissedPartition } from './actor/cron.ts';
import type { ChainEvent, DisputeEvent, PostEvent, RecoveryEvent } from './actor/events.ts';
import { ancestry, type TipSetNode } from './chain/tipset.ts';

export interface PartitionStatistics {
	readonly miner: string;
	readonly periodStart: number;
	readonly deadline: number;
	readonly partition: number;
	/** SubmitWindowedPoSt messages included for this partition, with any exit code. */
	readonly messages: number;
	readonly accepted: number;
	readonly missed: boolean;
}

export interface Totals {
	readonly acceptedPartitions: number;
	readonly missedPartitions: number;
	/** Messages included for a partition after the first. Their gas was wasted. */
	readonly paidTwice: number;
	readonly recoveries: Readonly<Record<RecoveryEvent['outcome'], number>>;
	readonly disputes: Readonly<Record<DisputeEvent['outcome'], number>>;
}

export interface StatisticsReport extends Totals {
	/** Excludes pruned tipsets. */
	readonly partitions: readonly PartitionStatistics[];
}

const NOTHING: Totals = {
	acceptedPartitions: 0,
	missedPartitions: 0,
	paidTwice: 0,
	recoveries: { declared: 0, repeated: 0, failed: 0 },
	disputes: { lost: 0, survived: 0, refused: 0 },
};

export class Statistics {
	#pruned = NOTHING;

	addPruned(nodes: readonly TipSetNode[]): void {
		const events = nodes.flatMap((node) => node.events);
		if (events.length > 0) this.#pruned = addUp(this.#pruned, countPartitions(events), events);
	}

	report(head: TipSetNode): StatisticsReport {
		const events = [...ancestry(head)].reverse().flatMap((node) => node.events);
		const partitions = countPartitions(events);
		return { ...addUp(this.#pruned, partitions, events), partitions };
	}
}

type Counters = { -readonly [Key in keyof PartitionStatistics]: PartitionStatistics[Key] };

function countPartitions(events: readonly ChainEvent[]): readonly PartitionStatistics[] {
	const byPartition = new Map<string, Counters>();
	const countersOf = ({ miner, periodStart, deadline }: PostEvent | MissedPartition, partition: number): Counters => {
		const key = `${miner}/${periodStart}/${deadline}/${partition}`;
		const place = { miner: `f0${miner}`, periodStart, deadline, partition };
		return byPartition.getOrInsert(key, { ...place, messages: 0, accepted: 0, missed: false });
	};
	for (const event of events) {
		if (event.kind === 'missed') countersOf(event, event.partition).missed = true;
		if (event.kind !== 'post') continue;
		for (const partition of event.partitions) {
			const counters = countersOf(event, partition);
			counters.messages++;
			if (event.exitCode === exitCode.ok) counters.accepted++;
		}
	}
	return [...byPartition.values()];
}

function addUp(before: Totals, partitions: readonly PartitionStatistics[], events: readonly ChainEvent[]): Totals {
	const recoveries = { ...before.recoveries };
	for (const event of events) if (event.kind === 'recovery') recoveries[event.outcome]++;
	const disputes = { ...before.disputes };
	for (const event of events) if (event.kind === 'dispute') disputes[event.outcome]++;
	return {
		acceptedPartitions: before.acceptedPartitions + partitions.filter(({ accepted }) => accepted > 0).length,
		missedPartitions: before.missedPartitions + partitions.filter(({ missed }) => missed).length,
		paidTwice: partitions.reduce((all, { messages }) => all + Math.max(0, messages - 1), before.paidTwice),
		recoveries,
		disputes,
	};
}
