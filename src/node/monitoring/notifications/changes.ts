/** Compares the incidents with what one receiver was told, and lists what would bring it up to date. */
import { isDeepStrictEqual } from 'node:util';
import type { Severity } from '../../../domain/alarms.ts';
import { explain } from '../alarms/causes.ts';
import { canCauseLoss, endingOf, isAftermath, isFaulty, isLoss, minersOf, overlap } from '../alarms/faults.ts';
import { leadOf, mostUrgent, sectorsOf, severityOf } from '../alarms/group.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { restartMsOf, tolerableWaitMs } from '../alarms/urgency.ts';
import { type HarmAnnouncement, Harms, hasTurnedCritical, unrecoveredIn } from './harm.ts';
import { REMINDER_ID, reminderOf } from './loss-reminder.ts';
import type { Notification } from './notification.ts';
import { type ReceiptBody, wasSent } from './receipts.ts';

/** Harm that grows by a smaller factor grows slowly. */
const FAST_GROWTH = 2;

export interface Change {
	/** `note` only records the receipt. `silence` ends the alert in Alertmanager, and is a note for a webhook. */
	readonly kind: 'fire' | 'resolve' | 'silence' | 'note';
	readonly receipt: ReceiptBody;
	readonly consequences?: readonly Incident[];
	readonly cause?: Incident | undefined;
	readonly why?: Notification['why'];
	/** The change must have been needed for this long. */
	readonly delayMs: number;
	/** It also waits for a restart to end. */
	readonly isHeld?: boolean;
}

/** The incidents of one notification. The first one gives it its headline. */
type Listed = readonly [Incident, ...Incident[]];

interface News {
	readonly listed: Listed;
	readonly old?: ReceiptBody;
	readonly why?: Notification['why'];
	/** The notification of a cause that is now repaired has announced these losses. */
	readonly isLeftOver?: boolean;
}

/**
 * What has become of a notification that was sent.
 *
 * - `outdated`: it must be sent again.
 * - `leaderless`: a message is due, but its own incident is gone or silenced. The rest is sent under its own name.
 * - `dormant`: the operator has silenced it, or only a known loss is left. The receiver must stop repeating it.
 * - `open`: it still says all that matters.
 * - `ended`: a check has shown the repair.
 * - `unconfirmed`: its incident is gone, but no check has passed yet.
 */
type State = 'outdated' | 'leaderless' | 'dormant' | 'open' | 'ended' | 'unconfirmed';

function announcementOf({ incident, joined = [], harm, sentWallMs = 0 }: ReceiptBody): HarmAnnouncement {
	const { id, severity } = incident;
	return { id, joined, severity, harm, wallMs: sentWallMs, isOfLoss: endingOf(incident) === 'event' };
}

const needsRepair = (one: Incident): boolean => !isAftermath(one) && !one.isPaused;
/** True while a person can still save something. */
const isThreat = (one: Incident): boolean => one.severity === 'critical' && needsRepair(one);
const isLostPower = (one: Incident): boolean => isFaulty(one) && unrecoveredIn(one) > 0;
const isKnownLoss = (one: Incident): boolean => isLostPower(one) && one.severity === 'warning';
const isCritical = (incidents: readonly Incident[]): boolean => incidents.some((one) => one.severity === 'critical');
const ledBy = (lead: Incident, all: readonly Incident[]): Listed => [lead, ...all.filter((one) => one !== lead)];

export class Changes {
	readonly list: Change[] = [];
	/** What the receiver holds as firing and should keep. */
	readonly firing: Notification[] = [];
	readonly #mesh: MeshStatus;
	readonly #wallMs: number;
	readonly #minSeverity: Severity;
	readonly #harms: Harms;
	readonly #sent: ReadonlyMap<string, ReceiptBody>;
	readonly #resolved: readonly ReceiptBody[];
	readonly #news: News[] = [];
	#awaiting: ReadonlySet<string> | undefined;

	constructor(mesh: MeshStatus, receipts: readonly ReceiptBody[], minSeverity: Severity, wallMs: number) {
		this.#mesh = mesh;
		this.#wallMs = wallMs;
		this.#minSeverity = minSeverity;
		this.#harms = new Harms(mesh.incidents);
		const sent = new Map(receipts.filter(wasSent).map((receipt) => [receipt.incident.id, receipt]));
		const reminder = sent.get(REMINDER_ID);
		sent.delete(REMINDER_ID);
		this.#sent = sent;
		this.#resolved = receipts.filter(({ status }) => status === 'resolved');
		const groups = this.#harms.assign([...sent.values()].map(announcementOf));
		for (const [id, group] of groups) if (!sent.has(id)) this.#begin(id, group);
		for (const [id, receipt] of sent) this.#follow(receipt, groups.get(id) ?? []);
		this.#remind(reminder, groups);
		// Releases before 0.8 also keep receipts of what they did not send.
		for (const receipt of receipts.filter((one) => one.status === 'firing' && !wasSent(one)))
			if (!this.#isListed(receipt)) this.#note({ ...receipt, status: 'resolved' }, mesh.delays.settleMs);
		// Losses that are found together share one notification.
		const keyOf = ({ listed: [lead], isLeftOver }: News): string =>
			isLeftOver ? 'left over' : isLoss(lead) || isFaulty(lead) ? lead.code + lead.severity : lead.id;
		for (const all of Map.groupBy(this.#news, keyOf).values()) {
			const [first, ...others] = all as [News, ...News[]];
			this.#fire({ ...first, listed: [...first.listed, ...others.flatMap(({ listed }) => listed)] });
		}
	}

	/** An ack stops repeats only. So a receiver that got a resolve learns of the return. */
	#begin(id: string, group: readonly Incident[]): void {
		const heard = group.filter(({ silenced }) => silenced?.kind !== 'mute');
		const lead = heard.find((one) => one.id === id) ?? heard[0];
		if (lead === undefined || !this.#isWanted(heard) || this.#isCollected(lead)) return;
		const isLeftOver = heard.every((one) => this.#isLeftOver(one));
		this.#news.push({ listed: ledBy(mostUrgent(lead, heard), heard), isLeftOver });
	}

	#isLeftOver(loss: Incident): boolean {
		const hasLeft = ({ joined = [], harm, sentWallMs = 0 }: ReceiptBody): boolean =>
			joined.includes(loss.id) &&
			loss.sinceWallMs <= sentWallMs &&
			this.#wallMs - sentWallMs < this.#mesh.delays.collectMs &&
			(!isFaulty(loss) || this.#harms.hasFaults(harm, loss));
		return isAftermath(loss) && this.#resolved.some(hasLeft);
	}

	/** A muted fault that stops 40 miners misses a deadline every minute. After the first, those misses are slow growth. */
	#isCollected(lead: Incident): boolean {
		const { collectMs, settleMs } = this.#mesh.delays;
		const isRecent = ({ incident: { code, causedBy }, sentWallMs = 0 }: ReceiptBody): boolean =>
			code === lead.code && causedBy === lead.causedBy && this.#wallMs - sentWallMs < collectMs - settleMs;
		return this.#causeOf(lead) !== undefined && this.#sent.values().some(isRecent);
	}

	/** A notification lasts while an incident with its code remains in it, such as the last member of a lost rack. */
	#follow(old: ReceiptBody, group: readonly Incident[]): void {
		const { id, code, severity } = old.incident;
		const heard = group.filter(({ silenced }) => !silenced);
		const lead = heard.find((one) => one.id === id) ?? heard.find((one) => one.code === code);
		if (old.quiet === undefined) {
			const incident = lead === undefined ? old.incident : { ...incidentOf(ledBy(lead, heard), old), severity };
			this.firing.push({ ...old, incident, consequences: heard.filter((one) => one !== lead) });
		}
		const why = this.#isWanted(heard) ? this.#whyAgain(old, heard, group) : undefined;
		switch (this.#stateOf(old, group, lead, why)) {
			case 'outdated':
				this.#news.push({ listed: ledBy(lead as Incident, heard), old, why });
				break;
			case 'leaderless':
				this.#note({ ...old, joined: [], harm: {} });
				break;
			case 'dormant':
				this.#silence(old, group);
				break;
			case 'open':
				this.#track(old, group);
				break;
			case 'ended':
				this.#resolve(old, group);
				break;
			case 'unconfirmed':
				break;
		}
	}

	#stateOf(old: ReceiptBody, group: readonly Incident[], lead: Incident | undefined, why: Notification['why']): State {
		if (why !== undefined && lead !== undefined) return 'outdated';
		const lasts =
			this.#isListed(old) || group.some(({ code }) => code === old.incident.code) || this.#hasCostPower(old, group);
		if (!lasts && (why ?? 'reminder') === 'reminder' && this.#mesh.hasEnded(old.incident)) return 'ended';
		if (why !== undefined) return 'leaderless';
		if (!lasts) return 'unconfirmed';
		const isSilenced = group.length > 0 && group.every(({ silenced }) => silenced);
		const isAccepted = old.incident.severity === 'critical' && group.some(isKnownLoss) && !isCritical(group);
		return isSilenced || isAccepted ? 'dormant' : 'open';
	}

	#whyAgain(old: ReceiptBody, heard: readonly Incident[], group: readonly Incident[]): Notification['why'] {
		const [told, { delays }] = [announcementOf(old), this.#mesh];
		const own = heard.find(({ id }) => id === told.id);
		const isBack = old.leftFaults && own !== undefined && own.sinceWallMs > told.wallMs;
		if (isBack || hasTurnedCritical(told, heard)) return 'changed';
		const growth = heard.some((one) => isUnnamed(one, old)) ? Infinity : this.#harms.growth(told, heard);
		const ageMs = this.#wallMs - told.wallMs;
		const isDue =
			ageMs >= Math.min(growth < FAST_GROWTH ? delays.collectMs : delays.restartMs, tolerableWaitMs(heard, delays));
		if (growth > 1 && (isDue || old.quiet || told.severity === 'warning')) return 'grown';
		const hasReturned = (own?.returns ?? 0) > (old.incident.returns ?? 0);
		if (heard.some(isThreat))
			return old.quiet || ageMs >= delays.repeatMs || (hasReturned && isDue) ? 'reminder' : undefined;
		// The daily reminder covers lost power, and with it a cause that threatens no more.
		return old.quiet && heard.some(needsRepair) && !group.some(isAftermath) ? 'reminder' : undefined;
	}

	/** One warning a day lists the lost power of all miners. */
	#remind(old: ReceiptBody | undefined, groups: ReadonlyMap<string, readonly Incident[]>): void {
		const { incidents, delays, hasEnded } = this.#mesh;
		const all = incidents.filter(isFaulty);
		const heard = all.filter((one) => isLostPower(one) && !one.silenced);
		const isDayOld = ({ sentWallMs = 0 }: ReceiptBody): boolean => this.#wallMs - sentWallMs >= delays.dayMs;
		const isDue = (one: ReceiptBody): boolean =>
			isDayOld(one) && heard.some((faults) => isKnownLoss(faults) && groups.get(one.incident.id)?.includes(faults));
		if (old !== undefined && old.quiet === undefined) this.firing.push(old);
		if (this.#minSeverity === 'warning' && (old === undefined || isDayOld(old)) && this.#sent.values().some(isDue)) {
			const receipt = { status: 'firing', incident: reminderOf(heard), harm: {}, sentWallMs: this.#wallMs } as const;
			this.list.push({ kind: 'fire', receipt, consequences: heard, delayMs: delays.settleMs });
		} else if (old !== undefined && all.length === 0) {
			if (hasEnded(old.incident)) this.#resolve(old, []);
		} else if (old !== undefined && old.quiet === undefined && all.every(({ silenced }) => silenced))
			this.#silence(old, all);
	}

	#fire({ listed: own, old, why, isLeftOver }: News): void {
		// The notification will cover its miners' faulty sectors, so it names those that are news. A miss names them all.
		const harm = this.#harms.of(own);
		const news = isLoss(own[0]) ? this.#mesh.incidents : this.#news.flatMap((one) => one.listed);
		const faults = news.filter((one) => isFaulty(one) && one.subject in harm && !isLeftOver);
		const listed: Listed = [...own, ...faults.filter((one) => !own.includes(one))];
		const [lead, ...consequences] = listed;
		const { delays } = this.#mesh;
		const sectors = sectorsOf(listed);
		const { grownTo, updates } = why === 'grown' ? { grownTo: sectors, updates: (old?.updates ?? 0) + 1 } : (old ?? {});
		const incident = incidentOf(listed, old);
		const isCalm = isLeftOver || (why === 'reminder' && !listed.some(isThreat));
		const receipt: ReceiptBody = {
			status: 'firing',
			incident: isCalm ? { ...incident, severity: 'warning' } : incident,
			joined: [...new Set([...listed.map(({ id }) => id), ...(old?.joined ?? [])])].filter(
				(id) => id !== (old?.incident ?? lead).id,
			),
			harm,
			sentWallMs: this.#wallMs,
			sectors,
			...(grownTo && { grownTo }),
			...(updates && { updates }),
		};
		const cause = this.#causeOf(lead);
		const isHeld = !isLoss(lead) && this.#mayWait(listed);
		// An open deadline leaves no time to wait for a cause.
		const delayMs = lead.component === 'deadline' ? delays.settleMs / 3 : delays.settleMs;
		if (isCalm && this.#minSeverity === 'critical') this.#note({ ...receipt, quiet: 'silenced' }, delayMs);
		else this.list.push({ kind: 'fire', receipt, consequences, cause, why, delayMs, isHeld });
	}

	#causeOf(loss: Incident): Incident | undefined {
		return isLoss(loss) ? this.#mesh.incidents.find((one) => one.id === loss.causedBy && canCauseLoss(one)) : undefined;
	}

	/** A restart disturbs much, so everything waits for its end if time allows. A warning may still turn critical. */
	#mayWait(listed: Listed): boolean {
		const { incidents, isSettling, delays } = this.#mesh;
		const [lead] = listed;
		this.#awaiting ??= awaitingMembers(this.#mesh);
		if (listed.some(({ id }) => this.#awaiting?.has(id))) return true;
		const ageMs = this.#wallMs + delays.settleMs - lead.sinceWallMs;
		if (!isCritical(listed) && ageMs < restartMsOf(lead, delays) / 2) return true;
		// A consequence can show much later than its cause, and then only looks like the start of a restart.
		const isRestarting =
			isSettling || incidents.some((one) => one.isInGrace && (one.causedBy !== lead.id || one.code === lead.code));
		return isRestarting && tolerableWaitMs(listed, delays) > delays.settleMs;
	}

	#silence(old: ReceiptBody, group: readonly Incident[]): void {
		const { silenced } = group[0] ?? {};
		const detail = `Not repaired, but no more power is at risk. ${old.incident.detail}`;
		const incident = { ...old.incident, ...(silenced ? { silenced } : { detail }) };
		if (old.quiet) this.#track(old, group);
		else this.list.push({ kind: 'silence', receipt: { ...old, incident, quiet: 'silenced' }, delayMs: 0 });
	}

	/** The receipt takes in new consequences at once. It forgets what is repaired, so that a relapse is news. */
	#track(old: ReceiptBody, group: readonly Incident[]): void {
		const { incident, joined = [] } = old;
		const ids = group.filter((one) => one.id !== incident.id && !isUnnamed(one, old)).map(({ id }) => id);
		const harm = this.#harms.leftOf(old.harm, group);
		const kept = isLoss(incident) ? [...new Set([...joined, ...ids])] : ids;
		const delayMs = this.#harms.isRecovery(old.harm, harm) ? 0 : this.#mesh.delays.togetherMs;
		if (!old.leftFaults && !this.#isListed(old) && this.#mesh.hasEnded(incident))
			this.#note({ ...old, leftFaults: true }, this.#mesh.delays.settleMs);
		else if (old.harm === undefined || ids.some((id) => !joined.includes(id)))
			this.#note({ ...old, harm: old.harm ?? harm, joined: kept });
		else if (kept.length < joined.length || !isDeepStrictEqual(harm, old.harm))
			this.#note({ ...old, harm, joined: kept }, delayMs);
	}

	/** Consequences get the time to end with their cause. The receipt names those that are left. */
	#resolve(old: ReceiptBody, consequences: readonly Incident[]): void {
		const { settleMs, togetherMs } = this.#mesh.delays;
		const { silenced: _silenced, ...incident } = old.incident;
		const delayMs = consequences.every(isAftermath) ? settleMs : togetherMs;
		const left = {
			joined: consequences.map(({ id }) => id),
			harm: this.#harms.of(consequences),
			sentWallMs: this.#wallMs,
		};
		this.list.push({
			kind: 'resolve',
			receipt: { ...old, ...left, status: 'resolved', incident },
			consequences,
			delayMs,
		});
	}

	/** True if the incident has ended in a loss, which is no repair. */
	#hasCostPower({ incident, harm }: ReceiptBody, group: readonly Incident[]): boolean {
		if (incident.component !== 'deadline' && !['loss', 'close'].includes(endingOf(incident))) return false;
		if (this.#causeOf(incident) !== undefined) return true;
		const isSameDeadline = ({ component, deadline }: Incident): boolean =>
			component === 'deadline' && (incident.deadline ?? deadline) === deadline;
		// Old faulty sectors must not keep every later notification open.
		const isItsLoss = (faults: Incident): boolean => {
			const isRecent = faults.severity === 'critical' || Boolean(faults.recovering);
			if (group.includes(faults)) return isRecent || faults.raisedSeverity === 'critical';
			return isRecent && (isLoss(incident) || unrecoveredIn(faults) > (harm?.[faults.subject]?.faulty ?? 0));
		};
		return this.#mesh.incidents
			.filter((one) => overlap(minersOf(incident), one.miners) || group.includes(one))
			.some((one) => (isFaulty(one) ? isItsLoss(one) : isSameDeadline(one)));
	}

	#isWanted(incidents: readonly Incident[]): boolean {
		return this.#minSeverity === 'warning' ? incidents.length > 0 : isCritical(incidents);
	}

	#isListed({ incident }: ReceiptBody): boolean {
		return this.#mesh.incidents.some(({ id }) => id === incident.id);
	}

	#note(receipt: ReceiptBody, delayMs = 0): void {
		this.list.push({ kind: 'note', receipt, delayMs });
	}
}

/** True for a further fault of the notification's kind, which needs a repair of its own. */
function isUnnamed({ id, code, subject, outage }: Incident, { incident, joined = [], harm }: ReceiptBody): boolean {
	const isSame = outage === undefined ? subject === incident.subject : outage === incident.outage;
	return harm !== undefined && code === incident.code && !isSame && !joined.includes(id);
}

/** A repeat keeps what identifies the notification at its receiver, and stays critical. */
function incidentOf([cause, ...consequences]: Listed, old: ReceiptBody | undefined): Incident {
	const { stops: _stops, ...lead } = leadOf({ cause, consequences });
	const severity = old?.incident.severity === 'critical' ? 'critical' : severityOf({ cause, consequences });
	if (old === undefined || old.incident.id === lead.id) return { ...lead, severity };
	const { id, subject, nodes } = old.incident;
	return { ...lead, severity, title: headline(lead), id, subject, nodes };
}

/** The incidents that would share a notification with a member that is absent, but not down yet. */
function awaitingMembers({ incidents, impending, delays }: MeshStatus): ReadonlySet<string> {
	if (impending.length === 0) return new Set();
	const feared = explain([...impending.map((one) => ({ ...one, stops: one.miners })), ...incidents], delays);
	const roots = new Set(feared.slice(0, impending.length).map(({ id, causedBy = id }) => causedBy));
	return new Set(feared.flatMap(({ id, causedBy = id }) => (roots.has(causedBy) ? id : [])));
}
