/** How long alerting waits. The delays count epochs, so they are shorter on a fast network. */
import { PROVING_PERIOD_EPOCHS } from '../../../domain/limits/units.ts';
import { limits } from '../../../domain/limits.ts';

/** Store writes must fail for this long to raise `store-stalled`. */
export const STORE_ALARM_MS: number = limits.alertSettleMs;
/** The time that the rehearsal may need to find a fault or its repair. */
const TOGETHER_EPOCHS = 15;

export interface Delays {
	readonly epochMs: number;
	/** An incident must last this long to be sent, and be gone this long to be resolved. */
	readonly settleMs: number;
	/** A restart may take this long, and a warning waits half as long. */
	readonly restartMs: number;
	/** Slow growth is collected for this long. An incident that returns within this time is the same one. */
	readonly collectMs: number;
	/** Between two notifications of a critical incident that nobody has acknowledged. */
	readonly repeatMs: number;
	/** Lost power is critical for at most this long, and gets one reminder in this time. */
	readonly dayMs: number;
	/** Incidents that begin this close may belong to one fault. */
	readonly togetherMs: number;
	/** Before an absent member counts as down. */
	readonly downMs: number;
	/** The time that a member's restart may take: `member_down_ms` if that is set. */
	readonly memberRestartMs: number;
	/** Before a restarted node has run its quick checks. */
	readonly startMs: number;
}

export function delaysFor(chainEpochMs: number, memberDownMs: number | undefined): Delays {
	const epochMs = Math.max(chainEpochMs, limits.alertEpochMinMs);
	const restartMs = limits.restartEpochs * epochMs;
	const wantedMs = memberDownMs ?? limits.memberDownMs;
	// An operator who asks for more than the default wants it on any network.
	const downMs = wantedMs > limits.memberDownMs ? wantedMs : Math.min(restartMs, wantedMs);
	return {
		epochMs,
		settleMs: Math.min(limits.alertSettleEpochs * epochMs, limits.alertSettleMs),
		restartMs,
		collectMs: limits.alertCollectEpochs * epochMs,
		repeatMs: limits.alertRepeatEpochs * epochMs,
		dayMs: PROVING_PERIOD_EPOCHS * epochMs,
		togetherMs: TOGETHER_EPOCHS * epochMs,
		downMs,
		memberRestartMs: memberDownMs === undefined ? restartMs : downMs,
		startMs: Math.min(restartMs, limits.memberDownMs),
	};
}
