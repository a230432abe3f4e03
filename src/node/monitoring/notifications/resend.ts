/**
 * Decides whether a notification that the receiver already has must be sent again, and why.
 *
 * `changed` means that the fault has returned or turned critical, and `grown` that it affects more sectors or parts. A
 * `reminder` says that it is still open. The first reason that applies is returned.
 *
 * Invariant: growth may be delayed, so that a dying disk does not page for each sector, but it is never dropped. More
 * sectors at risk wait only while the operator would still have time to act (alarms/urgency.ts).
 *
 * Example: a page has counted 100 unreadable sectors, whose deadline is 16 hours away.
 *
 *     if 104 are unreadable    'grown', 30 minutes after the page
 *     if 200 are unreadable    'grown', 5 minutes after the page
 *     if nothing changes       'reminder', 4 hours after the page
 */
import type { Delays } from '../alarms/delays.ts';
import { isFaulty, outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { tolerableWaitMs } from '../alarms/urgency.ts';
import { hasUnannouncedLoss, type Unannounced } from './announced-losses.ts';
import { type Harms, hasTurnedCritical } from './harm.ts';
import { isThreat, needsRepair } from './incident-kinds.ts';
import type { Notification } from './notification.ts';
import { coverageOf, type ReceiptBody } from './receipts.ts';

/** Growth by at least this factor is sent `restartMs` after the last message. Slower growth waits for `collectMs`. */
const FAST_GROWTH = 2;
/** The partitions of a deadline land one by one, so a further loss waits until the last page is this old. */
const LOSS_GAP_EPOCHS = 3;

interface ResendContext {
	readonly delays: Delays;
	readonly wallMs: number;
	readonly harms: Harms;
	readonly unannounced: Unannounced;
}

/** Returns undefined if no message is due. `unsilenced` is the part of the notification's `group` that is not silenced. */
export function reasonToResend(
	old: ReceiptBody,
	unsilenced: readonly Incident[],
	group: readonly Incident[],
	{ delays, wallMs, harms, unannounced }: ResendContext,
): Notification['why'] {
	const { leftFaults: hadLeadEnded, quiet: wasSilenced } = old;
	const sent = coverageOf(old);
	const ageMs = wallMs - sent.wallMs;
	const lead = unsilenced.find(({ id }) => id === sent.id);

	const hasBegunAgain = hadLeadEnded && lead !== undefined && lead.sinceWallMs > sent.wallMs;
	if (hasBegunAgain || hasTurnedCritical(sent, unsilenced)) return 'changed';
	if (hasUnannouncedLoss(unsilenced, unannounced) && ageMs >= LOSS_GAP_EPOCHS * delays.epochMs) return 'grown';

	// `growth` is the factor by which the sectors at risk have grown. A second broken part counts as fast growth.
	const growth = unsilenced.some((one) => isAdditionalFault(one, old)) ? Infinity : harms.growth(sent, unsilenced);
	const gapMs = growth < FAST_GROWTH ? delays.collectMs : delays.restartMs;
	const hasGapPassed = ageMs >= Math.min(gapMs, tolerableWaitMs(unsilenced, delays));
	// The gap only spaces the updates of a page that is firing.
	const needsGap = !wasSilenced && sent.severity === 'critical';
	if (growth > 1 && (hasGapPassed || !needsGap)) return 'grown';

	if (unsilenced.some(isThreat)) {
		// The threat is not silenced now, so its ack or mute has ended.
		if (wasSilenced) return 'reminder';
		if (ageMs >= delays.repeatMs) return 'reminder';
		const hasFlappedAgain = (lead?.returns ?? 0) > (old.incident.returns ?? 0);
		return hasFlappedAgain && hasGapPassed ? 'reminder' : undefined;
	}
	// A warning is sent again when its ack or mute ends. If it has cost power, the daily reminder does that instead.
	return wasSilenced && unsilenced.some(needsRepair) && !group.some(outlastsCause) ? 'reminder' : undefined;
}

/**
 * True for a fault that has the code of a sent notification but is not named in it, such as a second disk. It needs a
 * repair of its own, so it is sent even if it adds no sectors.
 */
export function isAdditionalFault(
	{ id, code, subject, outage }: Incident,
	{ incident, joined = [] }: ReceiptBody,
): boolean {
	if (code !== incident.code) return false;
	// Faulty sectors are judged by their number (announced-losses.ts).
	if (isFaulty(incident)) return false;
	const isSame = outage === undefined ? subject === incident.subject : outage === incident.outage;
	return !isSame && !joined.includes(id);
}
