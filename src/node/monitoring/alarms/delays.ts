/** How long alerting waits. Short epochs shorten the delays, so that a fault is notified within 20 epochs. */
import { limits } from '../../../domain/limits.ts';

/** Store writes must fail for this long to raise `store-stalled`, or for `ALERT_CAUSE_EPOCHS` if that is less. */
export const STORE_ALARM_MS = 30_000;
/** A symptom waits this long for its cause to show, which covers a check of the API token. The shorter one applies. */
const ALERT_CAUSE_MS = 40_000;
const ALERT_CAUSE_EPOCHS = 4;
/** A warning waits this long for a critical consequence, or for `ALERT_CAUSE_EPOCHS` if that is less. */
const ALERT_WARNING_MS = 20_000;
/** The time that the rehearsal may need to find a fault or its repair. Incidents this close may belong together. */
const ALERT_TOGETHER_EPOCHS = 15;
/** Faulty sectors are notified if they outlast their cause by this much. A recovery takes up to one proving period. */
export const ALERT_RECOVERY_EPOCHS = 3_060;
/** An incident must be gone for this long before it is resolved, which damps flapping. The shorter one applies. */
const ALERT_RESOLVE_MS = 10_000;
const ALERT_RESOLVE_EPOCHS = 3;
/** The longest time for which a restarted node's incidents stay open while its checks run again. */
const ALERT_START_MS = 45_000;
/** One more than the default round of the rehearsal. */
const LINK_EPOCHS = 7;

export interface Delays {
	/** Before a cause is notified. */
	readonly fireMs: number;
	/** Before a symptom is notified, whose cause may still show. */
	readonly causeMs: number;
	/** Before a warning is notified, which a consequence may still turn critical. */
	readonly warningMs: number;
	/** The same for a storage node that is down, whose sectors count as lost only after `RISK_DELAY_EPOCHS`. */
	readonly holderMs: number;
	/** The same for a lost path, whose sectors a chain node must first count and then report. */
	readonly pathMs: number;
	/** The same for a bad link that one member has found in its round. The others find theirs up to a round later. */
	readonly linkMs: number;
	readonly resolveMs: number;
	/** Between the starts, or the ends, of incidents that belong to one fault. */
	readonly togetherMs: number;
	/** Before faulty sectors are notified that outlast their cause. */
	readonly recoveryMs: number;
	/** Before an absent member counts as down. */
	readonly downMs: number;
	/** Before a restarted node has found its alarms again. */
	readonly startMs: number;
	/** Before a failing store raises an alarm. */
	readonly storeMs: number;
}

export function delaysFor(epochMs: number, memberDownMs: number): Delays {
	const epochs = (count: number, maxMs = Infinity): number =>
		Math.min(count * Math.max(epochMs, limits.alertEpochMinMs), maxMs);
	return {
		fireMs: epochs(limits.alertFireEpochs, limits.alertFireMs),
		causeMs: epochs(ALERT_CAUSE_EPOCHS, ALERT_CAUSE_MS),
		warningMs: epochs(ALERT_CAUSE_EPOCHS, ALERT_WARNING_MS),
		holderMs: epochs(ALERT_CAUSE_EPOCHS),
		pathMs: epochs(2 * ALERT_CAUSE_EPOCHS),
		linkMs: epochs(LINK_EPOCHS),
		resolveMs: epochs(ALERT_RESOLVE_EPOCHS, ALERT_RESOLVE_MS),
		togetherMs: epochs(ALERT_TOGETHER_EPOCHS),
		recoveryMs: epochs(ALERT_RECOVERY_EPOCHS),
		// An operator who asks for more than the default wants it on any network.
		downMs: memberDownMs > limits.memberDownMs ? memberDownMs : epochs(limits.memberDownEpochs, memberDownMs),
		startMs: epochs(limits.memberDownEpochs, ALERT_START_MS),
		storeMs: epochs(ALERT_CAUSE_EPOCHS, STORE_ALARM_MS),
	};
}
