/** How long alerting waits. Short epochs shorten the delays, so that a fault is notified within 20 epochs. */
import { limits } from '../../../domain/limits.ts';

/** One more than the default round of the rehearsal. */
const LINK_EPOCHS = 7;

export interface Delays {
	/** Before a cause is notified. */
	readonly fireMs: number;
	/** Before a symptom is notified, whose cause may still show. */
	readonly causeMs: number;
	/** Before a warning is notified, which a consequence may still turn critical. */
	readonly warningMs: number;
	/** The same for a storage node that is down, whose sectors count as lost only after `limits.riskDelayEpochs`. */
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
		causeMs: epochs(limits.alertCauseEpochs, limits.alertCauseMs),
		warningMs: epochs(limits.alertCauseEpochs, limits.alertWarningMs),
		holderMs: epochs(limits.alertCauseEpochs),
		pathMs: epochs(2 * limits.alertCauseEpochs),
		linkMs: epochs(LINK_EPOCHS),
		resolveMs: epochs(limits.alertResolveEpochs, limits.alertResolveMs),
		togetherMs: epochs(limits.alertTogetherEpochs),
		recoveryMs: epochs(limits.alertRecoveryEpochs),
		// An operator who asks for more than the default wants it on any network.
		downMs: memberDownMs > limits.memberDownMs ? memberDownMs : epochs(limits.memberDownEpochs, memberDownMs),
		startMs: epochs(limits.memberDownEpochs, limits.alertStartMs),
		storeMs: epochs(limits.alertCauseEpochs, limits.storeAlarmMs),
	};
}
