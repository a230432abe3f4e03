/** Compares the incidents with what one receiver was told, and lists what would bring it up to date. */
import { isDeepStrictEqual } from 'node:util';
import type { Severity } from '../../../domain/alarms.ts';
import { explain } from '../alarms/causes.ts';
import { brokenBy, endingOf, isAftermath, isFaulty, isLoss, minersOf, overlap } from '../alarms/faults.ts';
import { leadOf, sectorsOf, severityOf } from '../alarms/group.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { restartMsOf, spareMs } from '../alarms/urgency.ts';
import { type Announcement, Harms, hasTurnedCritical, unrecoveredIn } from './harm.ts';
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
}

function announcementOf({ incident: { id, severity }, joined = [], harm, sentWallMs = 0 }: ReceiptBody): Announcement {
	return { id, joined, severity, harm, wallMs: sentWallMs };
}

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
	readonly #news: News[] = [];
	#awaiting: ReadonlySet<string> | undefined;

	constructor(mesh: MeshStatus, receipts: readonly ReceiptBody[], minSeverity: Severity, wallMs: number) {
		this.#mesh = mesh;
		this.#wallMs = wallMs;
		this.#minSeverity = minSeverity;
		this.#harms = new Harms(mesh.incidents);
		const sent = new Map(receipts.filter(wasSent).map((receipt) => [receipt.incident.id, receipt]));
		this.#sent = sent;
		const groups = this.#harms.assign([...sent.values()].map(announcementOf));
		for (const [id, group] of groups) if (!sent.has(id)) this.#begin(id, group);
		for (const [id, receipt] of sent) this.#follow(receipt, groups.get(id) ?? []);
		// Releases before 0.8 also keep receipts of what they did not send.
		for (const receipt of receipts.filter(({ status, incident }) => status === 'firing' && !sent.has(incident.id)))
			if (!this.#isListed(receipt)) this.#note({ ...receipt, status: 'resolved' }, mesh.delays.settleMs);
		// Losses that are found together share one notification.
		const keyOf = ({ listed: [lead] }: News): string =>
			isLoss(lead) || isFaulty(lead) ? lead.code + lead.severity : lead.id;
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
		this.#news.push({ listed: ledBy(lead, heard) });
	}

	/** A fault that stops 40 miners misses a deadline every minute. After the first, those misses are slow growth. */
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
		const why = this.#isWanted(heard) ? this.#whyAgain(old, heard) : undefined;
		const lasts = this.#isListed(old) || group.some((one) => one.code === code) || this.#hasCostPower(old, group);
		if (why !== undefined && lead !== undefined) this.#news.push({ listed: ledBy(lead, heard), old, why });
		else if (why !== undefined && (lasts || why !== 'reminder')) this.#release(old);
		else if (lasts) this.#keep(old, group);
		else if (this.#mesh.hasEnded(old.incident)) this.#resolve(old, group);
		else if (why !== undefined) this.#release(old);
	}

	#whyAgain(old: ReceiptBody, heard: readonly Incident[]): Notification['why'] {
		const [told, { delays }] = [announcementOf(old), this.#mesh];
		const own = heard.find(({ id }) => id === told.id);
		const isBack = old.leftFaults && own !== undefined && own.sinceWallMs > told.wallMs;
		if (isBack || hasTurnedCritical(told, heard)) return 'changed';
		const growth = heard.some((one) => isUnnamed(one, old)) ? Infinity : this.#harms.growth(told, heard);
		const ageMs = this.#wallMs - told.wallMs;
		const isDue = ageMs >= Math.min(growth < FAST_GROWTH ? delays.collectMs : delays.restartMs, spareMs(heard, delays));
		if (growth > 1 && (isDue || old.quiet || told.severity === 'warning')) return 'grown';
		const hasReturned = (own?.returns ?? 0) > (old.incident.returns ?? 0);
		const isRepeated = isCritical(heard) && (ageMs >= delays.repeatMs || (hasReturned && isDue));
		return old.quiet || isRepeated ? 'reminder' : undefined;
	}

	#fire({ listed: own, old, why }: News): void {
		// The notification will cover its miners' faulty sectors, so it names those that are news. A miss names them all.
		const harm = this.#harms.of(own);
		const news = isLoss(own[0]) ? this.#mesh.incidents : this.#news.flatMap((one) => one.listed);
		const faults = news.filter((one) => isFaulty(one) && one.subject in harm);
		const listed: Listed = [...own, ...faults.filter((one) => !own.includes(one))];
		const [lead, ...consequences] = listed;
		const { delays } = this.#mesh;
		const sectors = sectorsOf(listed);
		const { grownTo, updates } = why === 'grown' ? { grownTo: sectors, updates: (old?.updates ?? 0) + 1 } : (old ?? {});
		const receipt: ReceiptBody = {
			status: 'firing',
			incident: incidentOf(listed, old),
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
		this.list.push({ kind: 'fire', receipt, consequences, cause, why, delayMs, isHeld });
	}

	/** The fault behind a loss. A forecast of the loss is none. */
	#causeOf(loss: Incident): Incident | undefined {
		const isFault = (one: Incident): boolean =>
			one.component !== 'capacity' && (brokenBy(one) !== null || one.component === 'message');
		return isLoss(loss) ? this.#mesh.incidents.find((one) => one.id === loss.causedBy && isFault(one)) : undefined;
	}

	/** A restart disturbs much, so everything waits for its end if time allows. A warning may still turn critical. */
	#mayWait(listed: Listed): boolean {
		const { incidents, isSettling, delays } = this.#mesh;
		const [lead] = listed;
		this.#awaiting ??= awaitingMembers(this.#mesh);
		if (listed.some(({ id }) => this.#awaiting?.has(id))) return true;
		const ageMs = this.#wallMs + delays.settleMs - lead.sinceWallMs;
		if (!isCritical(listed) && ageMs < restartMsOf(lead, delays) / 2) return true;
		const isRestarting = isSettling || incidents.some(({ isInGrace }) => isInGrace);
		return isRestarting && spareMs(listed, delays) > delays.settleMs;
	}

	/** The notification's own incident is gone, so what remains of it is sent under its own name. */
	#release(old: ReceiptBody): void {
		this.#note({ ...old, joined: [], harm: {} });
	}

	#keep(old: ReceiptBody, group: readonly Incident[]): void {
		const silenced = group.every((one) => one.silenced) ? group[0]?.silenced : undefined;
		if (silenced !== undefined && old.quiet === undefined) {
			const receipt = { ...old, incident: { ...old.incident, silenced }, quiet: 'silenced' } as const;
			this.list.push({ kind: 'silence', receipt, delayMs: 0 });
		} else if (!old.leftFaults && !this.#isListed(old) && this.#mesh.hasEnded(old.incident))
			this.#note({ ...old, leftFaults: true }, this.#mesh.delays.settleMs);
		else this.#track(old, group);
	}

	/** The receipt takes in new consequences at once. It forgets what is repaired, so that a relapse is news. */
	#track(old: ReceiptBody, group: readonly Incident[]): void {
		const { incident, joined = [] } = old;
		const ids = group.filter((one) => one.id !== incident.id && !isUnnamed(one, old)).map(({ id }) => id);
		const harm = this.#harms.leftOf(old.harm, group);
		const kept = isLoss(incident) ? [...new Set([...joined, ...ids])] : ids;
		if (old.harm === undefined || ids.some((id) => !joined.includes(id)))
			this.#note({ ...old, harm: old.harm ?? harm, joined: kept });
		else if (kept.length < joined.length || !isDeepStrictEqual(harm, old.harm))
			this.#note({ ...old, harm, joined: kept }, this.#mesh.delays.togetherMs);
	}

	/** Consequences get the time to end with their cause. */
	#resolve(old: ReceiptBody, consequences: readonly Incident[]): void {
		const { settleMs, togetherMs } = this.#mesh.delays;
		const { silenced: _silenced, ...incident } = old.incident;
		const delayMs = consequences.every(isAftermath) ? settleMs : togetherMs;
		this.list.push({ kind: 'resolve', receipt: { ...old, status: 'resolved', incident }, consequences, delayMs });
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
