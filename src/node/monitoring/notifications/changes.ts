/**
 * Decides which messages one receiver, such as a webhook, needs now. It compares the open incidents with the receipts,
 * which record what that receiver was told. It keeps no state: notifier.ts builds the list again at each tick, and
 * carries out a change once it has been listed long enough.
 *
 * A notification covers one group of incidents: a cause and its consequences. Its lead is the incident in the headline.
 * An incident is silenced while the operator's ack or mute applies to it. A threat can still cost power, while a loss
 * has already done so. `old` is always the receipt of a notification's last message. The constructor does all the work:
 *
 *     a group without a receipt     `#handleUnsent` drafts its first message
 *     a receipt                     `#handleSent` drafts an update, resolves it, or keeps it open
 *     old lost power                `#handleDailyReminder` sends one warning a day
 *     each draft                    `#fire` gives it a severity and a delay
 *
 * Invariant: every open incident belongs to one notification (assign.ts). A notification is sent again only if it gets
 * worse or a reminder is due (resend.ts), and is resolved only when a check has shown the repair. No ack or mute holds
 * back lost power for which the receiver has not been paged (announced-losses.ts).
 *
 * Example: a disk fails.
 *
 *     20 sectors are unreadable    fire      the receipt counts 20 sectors
 *     5 of them become faulty      note      the receipt now names them, and nothing is sent
 *     30 more are unreadable       fire      the notification has grown
 *     the disk is repaired         resolve   a warning follows for the 5 faulty sectors
 */
import { isDeepStrictEqual } from 'node:util';
import type { Severity } from '../../../domain/monitoring/alarms.ts';
import { isFaulty, isLossEvent, outlastsCause } from '../alarms/faults.ts';
import { groupOf } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { hasUnannouncedLoss, type Unannounced } from './announced-losses.ts';
import { assign } from './assign.ts';
import { type Draft, headingOf, ledBy, mergeDrafts, receiptOf, withNewLosses } from './draft.ts';
import { causeOfLoss, hasEndedInLoss } from './ended-in-loss.ts';
import { Harms } from './harm.ts';
import { hasCritical, isCatchingUp, isKnownLoss, isLostPower, isThreat } from './incident-kinds.ts';
import { REMINDER_ID, reminderOf } from './loss-reminder.ts';
import type { Notification } from './notification.ts';
import { coverageOf, type ReceiptBody, wasSent } from './receipts.ts';
import { isAdditionalFault, reasonToResend } from './resend.ts';
import { RestartHold } from './restart-hold.ts';

export interface Change {
	/**
	 * - `fire`: sends the notification, for the first time or again.
	 * - `resolve`: tells the receiver that the fault has ended.
	 * - `silence`: ends the alert in Alertmanager, which would otherwise repeat it. A webhook gets no message.
	 * - `note`: only updates the receipt.
	 */
	readonly kind: 'fire' | 'resolve' | 'silence' | 'note';
	/** The receipt to record once the change is carried out. */
	readonly receipt: ReceiptBody;
	/** This field and the next three are passed on to the `Notification`. */
	readonly consequences?: readonly Incident[];
	readonly leadId?: string;
	readonly cause?: Incident | undefined;
	readonly why?: Notification['why'];
	/** The change is carried out only after it has been listed for this long without a break. */
	readonly delayMs: number;
	/** True while it must also wait because the fault may be only a restart (restart-hold.ts). */
	readonly isHeld?: boolean;
}

/** An unresolved notification fires at the receiver until its repeats are stopped, which sets `quiet` in its receipt. */
function isStillFiring({ quiet }: ReceiptBody): boolean {
	return quiet === undefined;
}

export class Changes {
	/** The result. It is complete when the constructor returns. */
	readonly list: Change[] = [];
	/** The notifications that are firing at the receiver, with current texts. Alertmanager needs them repeated. */
	readonly firing: Notification[] = [];
	readonly #mesh: MeshStatus;
	readonly #wallMs: number;
	readonly #minSeverity: Severity;
	readonly #unannounced: Unannounced;
	/** Measures the open incidents, without the muted threats that the receiver was never told of. */
	readonly #harms: Harms;
	readonly #restartHold: RestartHold;
	/** The receipts of the unresolved notifications, by id. The daily reminder is not among them. */
	readonly #sent: ReadonlyMap<string, ReceiptBody>;
	/** The receipts of recent resolves. */
	readonly #resolved: readonly ReceiptBody[];
	/** The messages to fire. They are collected first, because several may be merged into one. */
	readonly #drafts: Draft[] = [];

	constructor(
		mesh: MeshStatus,
		receipts: readonly ReceiptBody[],
		unannounced: Unannounced,
		minSeverity: Severity,
		wallMs: number,
	) {
		this.#mesh = mesh;
		this.#wallMs = wallMs;
		this.#minSeverity = minSeverity;
		this.#unannounced = unannounced;
		this.#harms = this.#harmsAfterSending([]);
		this.#restartHold = new RestartHold(mesh, wallMs);
		const sent = new Map(receipts.filter(wasSent).map((receipt) => [receipt.incident.id, receipt]));
		const reminder = sent.get(REMINDER_ID);
		sent.delete(REMINDER_ID);
		this.#sent = sent;
		this.#resolved = receipts.filter(({ status }) => status === 'resolved');

		const groups = assign(mesh.incidents, [...sent.values()].map(coverageOf), this.#harms, unannounced.faulty);
		for (const [id, group] of groups) if (!sent.has(id)) this.#handleUnsent(id, group);
		for (const [id, receipt] of sent) this.#handleSent(receipt, groups.get(id) ?? []);
		this.#handleDailyReminder(reminder, groups);
		for (const draft of mergeDrafts(this.#drafts)) this.#fire(draft);
	}

	/**
	 * Handles a group that has no open notification. A fault can come back while its ack still runs. The receiver was
	 * told that it had ended, so it is notified again: an ack suppresses only reminders.
	 */
	#handleUnsent(id: string, group: readonly Incident[]): void {
		const unmuted = group.filter((one) => one.silenced?.kind !== 'mute' || this.#isNewLoss(one));
		const lead = unmuted.find((one) => one.id === id) ?? unmuted[0];
		if (lead === undefined || !this.#meetsMinSeverity(unmuted)) return;
		// The operator has acknowledged these losses, and there is nothing to repair.
		if (unmuted.every((one) => outlastsCause(one) && this.#isSilenced(one))) return;
		const isAlreadyAnnounced = unmuted.every((one) => this.#isAnnouncedLoss(one));
		this.#drafts.push({ listed: ledBy(groupOf(lead, unmuted).cause, unmuted), isAlreadyAnnounced });
	}

	/**
	 * When a disk is repaired, its notification is resolved, but its faulty sectors and missed deadlines stay listed.
	 * They now need a notification of their own. Returns true for such a loss, which must not page a second time.
	 */
	#isAnnouncedLoss(loss: Incident): boolean {
		if (isFaulty(loss)) return !this.#isNewLoss(loss);
		const namedItRecently = ({ joined = [], sentWallMs = 0 }: ReceiptBody): boolean => {
			const isRecent = this.#wallMs - sentWallMs < this.#mesh.delays.collectMs;
			const hadBegun = loss.sinceWallMs <= sentWallMs;
			return isRecent && hadBegun && joined.includes(loss.id);
		};
		return outlastsCause(loss) && this.#resolved.some(namedItRecently);
	}

	/** Handles a notification that was sent. `group` holds the open incidents that belong to it now. */
	#handleSent(old: ReceiptBody, group: readonly Incident[]): void {
		const { id, code, severity } = old.incident;
		const unsilenced = group.filter((one) => !this.#isSilenced(one));
		// If a rack is down and the member in the headline returns, another member of the rack becomes the lead.
		const head = unsilenced.find((one) => one.id === id) ?? unsilenced.find((one) => one.code === code);
		const lead = head && groupOf(head, unsilenced).cause;
		if (isStillFiring(old)) {
			const incident = lead === undefined ? old.incident : { ...headingOf(ledBy(lead, unsilenced), old), severity };
			const consequences = unsilenced.filter((one) => one !== lead);
			this.firing.push({ ...old, incident, leadId: lead?.id, consequences });
		}
		const why = this.#reasonToResend(old, unsilenced, group);
		if (why !== undefined && lead !== undefined) {
			this.#drafts.push({ listed: ledBy(lead, unsilenced), old, why });
			return;
		}

		// After a long outage the miner software is back, but the danger lasts until its proof has landed.
		const mustStayOpen = this.#mustStayOpen(old, group) || group.some(isCatchingUp);
		const hasWorsened = why === 'changed' || why === 'grown';
		const isRepaired = !mustStayOpen && !hasWorsened && this.#mesh.hasEnded(old.incident);
		if (isRepaired) {
			this.#resolve(old, group);
		} else if (why !== undefined) {
			// A message is due, but its lead is gone or silenced. The receipt releases the other incidents, so that the next
			// tick can send them under their own headline.
			this.#recordOnly({ ...old, joined: [], harm: {} });
		} else if (mustStayOpen) {
			this.#keepOpen(old, group);
		}
		// Otherwise the incident is gone, but no check has shown its repair yet. The notification waits for that.
	}

	#reasonToResend(old: ReceiptBody, unsilenced: readonly Incident[], group: readonly Incident[]): Notification['why'] {
		if (!this.#meetsMinSeverity(unsilenced)) return undefined;
		const { delays } = this.#mesh;
		const context = { delays, wallMs: this.#wallMs, harms: this.#harms, unannounced: this.#unannounced };
		return reasonToResend(old, unsilenced, group, context);
	}

	/**
	 * Handles a notification that needs neither a message nor a resolve. Alertmanager must stop repeating it if the
	 * operator has silenced it, or if only old lost power is left (known-losses.ts).
	 */
	#keepOpen(old: ReceiptBody, group: readonly Incident[]): void {
		const isSilenced = group.length > 0 && group.every(({ silenced }) => silenced);
		const hasBecomeKnownLoss = old.incident.severity === 'critical' && group.some(isKnownLoss) && !hasCritical(group);
		if (isStillFiring(old) && (isSilenced || hasBecomeKnownLoss)) this.#silence(old, group);
		else this.#updateReceipt(old, group);
	}

	/** A resolve would be false while the lead lasts, or a fault like it, or the loss of which it has warned. */
	#mustStayOpen(old: ReceiptBody, group: readonly Incident[]): boolean {
		if (this.#isLeadOpen(old)) return true;
		if (group.some(({ code }) => code === old.incident.code)) return true;
		return hasEndedInLoss(old, group, this.#mesh.incidents);
	}

	/**
	 * One warning a day lists the lost power of all miners. It starts when the message about a known loss is a day old.
	 */
	#handleDailyReminder(old: ReceiptBody | undefined, groups: ReadonlyMap<string, readonly Incident[]>): void {
		const { incidents, delays, hasEnded } = this.#mesh;
		const faulty = incidents.filter(isFaulty);
		const unsilenced = faulty.filter((one) => isLostPower(one) && !one.silenced);
		const isDayOld = ({ sentWallMs = 0 }: ReceiptBody): boolean => this.#wallMs - sentWallMs >= delays.dayMs;
		const knownLosses = unsilenced.filter(isKnownLoss);
		const needsReminder = (receipt: ReceiptBody): boolean =>
			isDayOld(receipt) && knownLosses.some((loss) => groups.get(receipt.incident.id)?.includes(loss));
		if (old !== undefined && isStillFiring(old)) this.firing.push(old);

		const mayRemind = this.#minSeverity === 'warning' && (old === undefined || isDayOld(old));
		if (mayRemind && this.#sent.values().some(needsReminder)) {
			const incident = reminderOf(unsilenced);
			const receipt: ReceiptBody = { status: 'firing', incident, harm: {}, sentWallMs: this.#wallMs };
			this.list.push({ kind: 'fire', receipt, consequences: unsilenced, delayMs: delays.settleMs });
			return;
		}
		// No reminder is due. The last one ends when no sector is faulty, and stops firing when all are silenced.
		if (old === undefined) return;
		const areAllSilenced = faulty.length > 0 && faulty.every(({ silenced }) => silenced);
		if (faulty.length === 0 && hasEnded(old.incident)) this.#resolve(old, []);
		else if (areAllSilenced && isStillFiring(old)) this.#silence(old, faulty);
	}

	/** Finishes a draft (draft.ts), and decides its severity and how long it waits. */
	#fire(draft: Draft): void {
		const { old, why, isAlreadyAnnounced } = draft;
		const { incidents, delays, isSettling } = this.#mesh;
		const context = { incidents, drafts: this.#drafts, harms: this.#harms, unannounced: this.#unannounced };
		const listed = isAlreadyAnnounced ? draft.listed : withNewLosses(draft.listed, context);
		const [lead, ...consequences] = listed;

		// Newly lost power always pages. A message that only repeats what can no longer be saved never does.
		const hasNewLoss = hasUnannouncedLoss(listed, this.#unannounced);
		const isReminderWithoutThreat = why === 'reminder' && !listed.some(isThreat);
		const isDowngraded = !hasNewLoss && (isAlreadyAnnounced || isReminderWithoutThreat);
		const heading = headingOf(listed, old);
		if (hasNewLoss) heading.severity = 'critical';
		if (isDowngraded) heading.severity = 'warning';
		const harm = this.#harmsAfterSending(listed).of(listed);
		const receipt = receiptOf({ ...draft, listed }, heading, harm, this.#wallMs);
		const cause = causeOfLoss(lead, incidents);

		// The end of a restart cannot undo a loss. So a miss never waits, and faulty sectors wait only for a member that
		// has just started, whose findings may belong in the same page.
		const mayBeHeld = !isLossEvent(lead) && (!hasNewLoss || isSettling);
		const isHeld = mayBeHeld && this.#restartHold.appliesTo(listed);
		// The delay lets the alarm of a cause arrive and share the message. An open deadline leaves little time for that.
		const delayMs = lead.component === 'deadline' ? delays.settleMs / 3 : delays.settleMs;
		// If the receiver takes no warnings, only the receipt is written.
		if (isDowngraded && this.#minSeverity === 'critical') this.#recordOnly({ ...receipt, quiet: 'silenced' }, delayMs);
		else this.list.push({ kind: 'fire', receipt, consequences, leadId: lead.id, cause, why, delayMs, isHeld });
	}

	/**
	 * Measures what the receiver knows of once it has a message with these incidents. A muted threat counts only if the
	 * message names it, or a page about one disk would also count as announcing the sectors of a muted one.
	 */
	#harmsAfterSending(listed: readonly Incident[]): Harms {
		const { mutedThreats } = this.#unannounced;
		return new Harms(this.#mesh.incidents.filter((one) => listed.includes(one) || !mutedThreats.includes(one)));
	}

	/** Stops the repeats of a firing notification. It stays unresolved. */
	#silence(old: ReceiptBody, group: readonly Incident[]): void {
		const { silenced } = group[0] ?? {};
		const detail = `Not repaired, but no more power is at risk. ${old.incident.detail}`;
		const incident = { ...old.incident, ...(silenced ? { silenced } : { detail }) };
		// If the page was sent despite a silence, Alertmanager needs time to pass it on before the alert ends.
		const delayMs = old.incident.silenced ? this.#mesh.delays.restartMs : 0;
		this.list.push({ kind: 'silence', receipt: { ...old, incident, quiet: 'silenced' }, delayMs });
	}

	/**
	 * Keeps a receipt in step with its group, without a message. `joined` has the ids of the consequences that it covers,
	 * and `harm` their numbers of sectors. Of the three updates below, the first that applies is made.
	 */
	#updateReceipt(old: ReceiptBody, group: readonly Incident[]): void {
		const { delays, hasEnded } = this.#mesh;
		const { incident, joined = [] } = old;
		// An additional fault must get a message before the receipt may name it.
		const consequences = group.filter((one) => one.id !== incident.id && !isAdditionalFault(one, old));
		const openIds = consequences.map(({ id }) => id);
		const harm = this.#harms.remaining(old.harm, group);
		// A restarted node can report a past miss again, so the receipt of a miss forgets no id.
		const keptIds = isLossEvent(incident) ? [...new Set([...joined, ...openIds])] : openIds;

		// The lead has ended, and something else keeps the notification open. Record that, so that its return is sent.
		const isEndRecorded = old.leftFaults;
		if (!isEndRecorded && !this.#isLeadOpen(old) && hasEnded(incident)) {
			this.#recordOnly({ ...old, leftFaults: true }, delays.settleMs);
			return;
		}

		const hasNewConsequence = openIds.some((id) => !joined.includes(id));
		if (hasNewConsequence) {
			this.#recordOnly({ ...old, joined: keptIds });
			return;
		}

		// What is repaired leaves the receipt, so that a relapse is sent. One passed check may be luck, so that waits.
		const hasShrunk = keptIds.length < joined.length || !isDeepStrictEqual(harm, old.harm);
		if (hasShrunk) {
			const delayMs = this.#harms.isLoweredByRecovery(old.harm, harm) ? 0 : delays.togetherMs;
			this.#recordOnly({ ...old, harm, joined: keptIds }, delayMs);
		}
	}

	/**
	 * The checks may need a while to see that the consequences have ended too. The resolve waits, and names what is left.
	 */
	#resolve(old: ReceiptBody, consequences: readonly Incident[]): void {
		const { settleMs, togetherMs } = this.#mesh.delays;
		const { silenced: _silenced, ...incident } = old.incident;
		const delayMs = consequences.every(outlastsCause) ? settleMs : togetherMs;
		const receipt: ReceiptBody = {
			...old,
			joined: consequences.map(({ id }) => id),
			harm: this.#harms.of(consequences),
			sentWallMs: this.#wallMs,
			status: 'resolved',
			incident,
		};
		this.list.push({ kind: 'resolve', receipt, consequences, delayMs });
	}

	/** True for faulty sectors for which this receiver has not been paged. No ack or mute holds those back. */
	#isNewLoss(incident: Incident): boolean {
		return this.#unannounced.faulty.includes(incident);
	}

	#isSilenced(incident: Incident): boolean {
		return incident.silenced !== undefined && !this.#isNewLoss(incident);
	}

	/** Newly lost power counts as critical, even if an early ack has already made its incident a warning. */
	#meetsMinSeverity(incidents: readonly Incident[]): boolean {
		if (hasUnannouncedLoss(incidents, this.#unannounced)) return true;
		return this.#minSeverity === 'warning' ? incidents.length > 0 : hasCritical(incidents);
	}

	#isLeadOpen({ incident }: ReceiptBody): boolean {
		return this.#mesh.incidents.some(({ id }) => id === incident.id);
	}

	#recordOnly(receipt: ReceiptBody, delayMs = 0): void {
		this.list.push({ kind: 'note', receipt, delayMs });
	}
}
