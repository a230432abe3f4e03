/**
 * Tells a repair from a loss. An alarm that warns of a loss also ends when that loss happens, and a resolve would then
 * read as good news.
 *
 * Invariant: such a notification stays open while the loss that it warned of is listed. Sectors that were already
 * faulty before it do not keep it open.
 *
 * Example:
 *
 *     deadline 7 has no proof       `deadline-at-risk` pages
 *     it closes, 4 sectors fail     that alarm is gone, but its notification stays open
 *     the 4 sectors recover         the notification is resolved
 */
import { canCauseLoss, endingOf, isFaulty, isLossEvent, minersOf, overlap } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { unrecoveredIn } from './harm.ts';
import type { ReceiptBody } from './receipts.ts';

/** The open fault that has caused a missed deadline. Undefined for an incident of any other kind. */
export function causeOfLoss(loss: Incident, open: readonly Incident[]): Incident | undefined {
	return isLossEvent(loss) ? open.find((one) => one.id === loss.causedBy && canCauseLoss(one)) : undefined;
}

/**
 * changes.ts asks this before it resolves a notification whose incident is gone. `receipt` records what was sent, and
 * `group` is the part of the `open` incidents that belongs to that notification.
 */
export function hasEndedInLoss(receipt: ReceiptBody, group: readonly Incident[], open: readonly Incident[]): boolean {
	const { incident, harm } = receipt;
	const canEndWithoutRepair = incident.component === 'deadline' || ['loss', 'close'].includes(endingOf(incident));
	if (!canEndWithoutRepair) return false;
	// A miss leaves the list after a while. That is no repair while its cause is still open.
	if (causeOfLoss(incident, open) !== undefined) return true;

	// The loss shows first as a late or missed deadline. An incident that names no deadline matches any.
	const isSameDeadline = ({ component, deadline }: Incident): boolean =>
		component === 'deadline' && (incident.deadline === undefined || incident.deadline === deadline);
	// It then shows as faulty sectors. They are critical at first, and a warning after an ack or a day (known-losses.ts).
	const isResultingLoss = (faulty: Incident): boolean => {
		const isRecent = faulty.severity === 'critical' || Boolean(faulty.recovering);
		// The notification's own sectors keep it open even after they have become a warning.
		if (group.includes(faulty)) return isRecent || faulty.raisedSeverity === 'critical';
		// These sectors belong to another notification. Old ones must not keep every later notification open.
		if (!isRecent) return false;
		const faultyWhenSent = harm[faulty.subject]?.faulty ?? 0;
		return isLossEvent(incident) || unrecoveredIn(faulty) > faultyWhenSent;
	};
	const related = open.filter((one) => overlap(minersOf(incident), one.miners) || group.includes(one));
	return related.some((one) => (isFaulty(one) ? isResultingLoss(one) : isSameDeadline(one)));
}
