/**
 * Works out how long monitoring waits in each situation. The delays count epochs, so they are shorter on a fast
 * network.
 *
 * Invariant: an epoch counts as at least a second, because restarts and gossip do not get faster with the chain.
 *
 * Example: on mainnet, `settleMs` is 30 s, `downMs` 45 s and `restartMs` 5 minutes. With epochs of a second or less,
 * they are 3 s, 10 s and 10 s.
 */
import { PROVING_PERIOD_EPOCHS } from '../../../domain/chain/chain-timing.ts';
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
	/** A page that nobody has acknowledged is repeated after this time. */
	readonly repeatMs: number;
	/** Lost power is critical for at most this long, and gets one reminder in this time. */
	readonly dayMs: number;
	/** Incidents that begin this close may belong to one fault. */
	readonly togetherMs: number;
	/** An absent member counts as down after this time. */
	readonly downMs: number;
	/** The time that a member's restart may take: `member_down_ms` if that is set. */
	readonly memberRestartMs: number;
	/** A node needs this long after its start to run its quick checks. Until then, a missing alarm shows no repair. */
	readonly startMs: number;
}

export function delaysFor(chainEpochMs: number, memberDownMs: number | undefined): Delays {
	const epochMs = Math.max(chainEpochMs, limits.alertEpochMinMs);
	const restartMs = limits.restartEpochs * epochMs;
	const wantedMs = memberDownMs ?? limits.memberDownMs;
	// A fast network shortens this delay, unless the operator has asked for more than the default.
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
