/**
 * Finds the alarms that are no longer current. The core keeps a partition's alarms until it drops the partition, which
 * is long after the operator can do anything about them.
 *
 * observe.ts leaves them out of each pass. It asks `isAlarmOver` about this node's alarms, and `isIncidentOver` about
 * those that other members report.
 *
 * Invariant: an event stays current for `limits.pastEventEpochs` after this node has learned of it, however late that
 * is. So a miss during an outage is still notified. Once it has ended, no restart brings it back (ended-events.ts).
 *
 * Example: a deadline closes at epoch 100. Its `many-skips` is over at 100. Its `deadline-missed` is over at 166 if
 * this node found it at 105, and at 961 if it found it at 900.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { CoreReader, PartitionView } from '../../../core/reader.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Alarm } from '../../../domain/monitoring/alarms.ts';
import type { MinerSummary } from '../observations/sectors/api.ts';
import type { EndedEvents } from './ended-events.ts';
import { endingOf } from './faults.ts';
import type { Incident } from './incident.ts';

type Core = Pick<CoreReader, 'epoch' | 'partition' | 'partitions' | 'outcomeOf'>;

export class PastAlarms {
	readonly #core: Core;
	readonly #summaries: () => readonly MinerSummary[];
	readonly #ended: EndedEvents;
	/** The epoch in which this node learned of each event. That can be long after the close. */
	readonly #learnedEpochs = new Map<string, number>();

	constructor(core: Core, summaries: () => readonly MinerSummary[], ended: EndedEvents) {
		this.#ended = ended;
		this.#summaries = summaries;
		this.#core = core;
	}

	isAlarmOver(alarm: Alarm): boolean {
		if (alarm.code === 'infeasible') return this.#countsLandedPartitions(alarm.facts.close);
		const partition = this.#core.partition(alarm.subject as WorkId);
		if (partition !== undefined) return this.#isOverFor(alarm, partition, true);
		// The alarm of a held proof is about a whole deadline.
		return alarm.code === 'proof-held' && this.#isDeadlineOver(alarm, [alarm.facts.miner], alarm.facts.deadline);
	}

	/**
	 * The same for another member's incident. The last report of a member that is down keeps sharing past events.
	 */
	isIncidentOver(incident: Incident): boolean {
		if (!['close', 'event'].includes(endingOf(incident))) return false;
		// The message may be a pending recovery, which has the same subject as the deadline's last proof.
		if (incident.component === 'message') return false;
		return this.#isDeadlineOver(incident, incident.miners ?? [], incident.deadline);
	}

	#isDeadlineOver(alarm: Pick<Incident, 'code'>, miners: readonly string[], deadline: number | undefined): boolean {
		const partitions = this.#core
			.partitions()
			.filter(({ item }) => item.deadline === deadline && miners.includes(minerAddress(item.miner)));
		return partitions.length > 0 && partitions.every((partition) => this.#isOverFor(alarm, partition));
	}

	/**
	 * A core without a full node never learns that the miner software has landed a partition. After a switch from watch
	 * mode, it counts such partitions as work to do, and may raise a false `infeasible`. Returns true if it counts more
	 * partitions than the chain still needs. Dropping its alarm is safe, because the chain nodes report a real overload.
	 */
	#countsLandedPartitions(lastClose: number): boolean {
		const now = this.#core.epoch();
		const unproven = this.#core
			.partitions()
			.filter(({ item, localView }) => item.kind === 'post' && localView === 'unknown')
			.filter(({ item }) => item.close > now && item.close <= lastClose)
			.filter((partition) => this.#core.outcomeOf(partition).result === null);
		return this.#summaries().some(({ minerId, deadlines, currentDeadline }) => {
			const open = deadlines[currentDeadline];
			if (open === undefined || open.provenPartitions === 0) return false;
			const counted = unproven.filter(({ item }) => item.miner === minerId && item.close === open.close);
			return counted.length > Math.max(0, open.duePartitions - open.provenPartitions);
		});
	}

	/** Without a full node, only the summary shows the proofs that the miner software has sent. */
	#hasLanded(partition: PartitionView): boolean {
		if (partition.posted || this.#core.outcomeOf(partition).message?.confirmed === true) return true;
		const { miner, close } = partition.item;
		const { deadlines = [] } = this.#summaries().find(({ minerId }) => minerId === miner) ?? {};
		return deadlines.some((one) => one.close === close && one.provenPartitions >= Math.max(1, one.duePartitions));
	}

	/**
	 * The catalogue of alarms says how each one ends. With `close`, it matters only until the partition is proven or its
	 * deadline closes. An `event`, such as a miss, stays for a while after the close. No other kind ends here.
	 */
	#isOverFor(alarm: Pick<Incident, 'code'>, partition: PartitionView, isOwn = false): boolean {
		const now = this.#core.epoch();
		const { miner, close } = partition.item;
		if (endingOf(alarm) === 'close') return now >= close || this.#hasLanded(partition);
		if (endingOf(alarm) !== 'event' || now < close) return false;
		const kind = `${alarm.code}/${miner}`;
		if (this.#ended.has(kind, close)) return true;
		const key = `${kind}/${close}`;
		if (!this.#learnedEpochs.has(key)) setBounded(this.#learnedEpochs, key, now, limits.works);
		const isOver = now - (this.#learnedEpochs.get(key) as number) > limits.pastEventEpochs;
		// Every member sees the same end. In a large mesh, it is enough that those who raise or announce it say so.
		if (isOver && (isOwn || this.#ended.notifies)) this.#ended.add(kind, close);
		return isOver;
	}
}
