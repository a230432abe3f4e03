/** Forwards decisions, alarms and other events to the log, the metrics and `/events` subscribers. Stores nothing. */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { Decision } from '../../../core/api.ts';
import type { RecoveryItem } from '../../../domain/chain/recovery.ts';
import type { NodeId, WorkId } from '../../../domain/ids.ts';
import { TEXTS } from '../../../domain/monitoring/alarm-texts.ts';
import type { Alarm } from '../../../domain/monitoring/alarms.ts';
import type { WorkItem } from '../../../domain/work.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { AlarmListener } from './alarms.ts';
import { decisionText } from './decision-text.ts';

/** One event of `/events`: a core decision or something that the node observed. */
export interface ControlEvent {
	readonly wallMs: number;
	readonly type: string;
	readonly facts: Readonly<Record<string, string | number | boolean | null>>;
}

export class EventHub implements AlarmListener {
	readonly #clock: Clock;
	readonly #log: Log;
	readonly #metrics: Metrics;
	readonly #itemOf: (work: WorkId) => WorkItem | RecoveryItem | undefined;
	readonly #nameOf: (id: NodeId) => string;
	readonly #listeners = new Set<(event: ControlEvent) => void>();

	constructor(
		clock: Clock,
		log: Log,
		metrics: Metrics,
		itemOf: (work: WorkId) => WorkItem | RecoveryItem | undefined,
		nameOf: (id: NodeId) => string = String,
	) {
		this.#nameOf = nameOf;
		this.#clock = clock;
		this.#log = log;
		this.#metrics = metrics;
		this.#itemOf = itemOf;
	}

	/** The listener runs inside the core's effects, where an error is fatal. Wrap it in `Tasks.guard`. */
	subscribe(listener: (event: ControlEvent) => void): () => void {
		this.#listeners.add(listener);
		return () => this.#listeners.delete(listener);
	}

	emit(type: string, facts: ControlEvent['facts']): void {
		if (this.#listeners.size === 0) return;
		const event: ControlEvent = { wallMs: this.#clock.wallMs(), type, facts };
		for (const listener of this.#listeners) listener(event);
	}

	decision(decision: Decision): void {
		const { name, reason, work, peer, facts } = decision;
		this.#metrics.count('poster_decisions_total', { decision: name });
		// A release has a `reason` among its facts, which would hide the more specific one.
		const cause = name === 'release' && { cause: reason };
		const all = { reason, work: work ?? null, peer: peer ?? null, ...facts, ...cause };
		const item = work && this.#itemOf(work);
		const text = decisionText(decision, item, peer && this.#nameOf(peer));
		if (isMilestone(name, reason)) this.#log.info({ decision: name, ...partitionOf(item), ...all }, text);
		else this.#log.debug({ decision: name, ...all }, text);
		this.emit(name, all);
	}

	alarm({ code, subject, facts }: Alarm): void {
		this.#metrics.count('poster_alarms_total', { code });
		this.#log.error({ alarm: code, subject, ...facts }, `alarm raised: ${TEXTS[code].title}`);
		this.emit('alarm', { code, subject, ...facts });
	}

	alarmCleared(code: Alarm['code'], subject: string): void {
		this.#log.info({ alarm: code, subject }, `alarm cleared: ${TEXTS[code].title}`);
		this.emit('alarm-cleared', { code, subject });
	}
}

function partitionOf(item: WorkItem | RecoveryItem | undefined): object {
	if (item === undefined) return {};
	const { kind, miner, deadline } = item;
	return { kind, miner: minerAddress(miner), deadline, ...('partition' in item && { partition: item.partition }) };
}

/** Whether a partition was started, taken over, proven, submitted or landed, or had skips. Excludes repeats after a restart. */
function isMilestone(name: Decision['name'], reason: string): boolean {
	if (name === 'result-stored') return reason !== 'recovered';
	if (name === 'push') return reason === 'signed';
	return name === 'prove' || name === 'takeover' || name === 'skip' || name === 'included' || name === 'done';
}
