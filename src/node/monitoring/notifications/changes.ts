/**
 * Compares the open incidents with the receipts of one receiver, and lists the messages that would bring it up to date.
 * It has no state: notifier.ts builds the list again at each tick, and sends a change once it has been listed long enough.
 *
 * Invariant: every open incident belongs to one notification. That is sent again only if it gets worse or a reminder is
 * due, and is resolved only when a check has shown the repair. Acks and mutes hold back everything but unannounced lost power.
 *
 * Example: a disk fails.
 *
 *     20 sectors are unreadable    fire      the receipt counts 20 sectors
 *     5 of them become faulty      note      the receipt now names the faults, and nothing is sent
 *     30 more are unreadable       fire      the notification has grown
 *     the disk is repaired         resolve   a warning follows for the 5 faulty sectors
 */
import { isDeepStrictEqual } from 'node:util';
import type { Severity } from '../../../domain/alarms.ts';
import { explain } from '../alarms/causes.ts';
import { canCauseLoss, endingOf, isAftermath, isFaulty, isLoss, minersOf, overlap } from '../alarms/faults.ts';
import { leadOf, mostUrgent, sectorsOf, severityOf } from '../alarms/group.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { restartMsOf, tolerableWaitMs } from '../alarms/urgency.ts';
import { threatsBehind, type Unannounced } from './announced-losses.ts';
import { assign } from './assign.ts';
import { Harms, hasTurnedCritical, unrecoveredIn } from './harm.ts';
import { REMINDER_ID, reminderOf } from './loss-reminder.ts';
import type { Notification } from './notification.ts';
import { coverageOf, type ReceiptBody, wasSent } from './receipts.ts';

/** Growth by a smaller factor is collected for longer before it is sent. */
const FAST_GROWTH = 2;
/** The partitions of a deadline land one by one, so a further loss waits until the last page is this old. */
const LOSS_GAP_EPOCHS = 3;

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
	/** An earlier page has announced these losses, so a warning is enough. */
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
	readonly #unannounced: Unannounced;
	readonly #harms: Harms;
	readonly #sent: ReadonlyMap<string, ReceiptBody>;
	readonly #resolved: readonly ReceiptBody[];
	readonly #news: News[] = [];
	#awaiting: ReadonlySet<string> | undefined;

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
		this.#harms = this.#harmsWith([]);
		const sent = new Map(receipts.filter(wasSent).map((receipt) => [receipt.incident.id, receipt]));
		const reminder = sent.get(REMINDER_ID);
		sent.delete(REMINDER_ID);
		this.#sent = sent;
		this.#resolved = receipts.filter(({ status }) => status === 'resolved');
		const groups = assign(mesh.incidents, [...sent.values()].map(coverageOf), this.#harms, unannounced.faults);
		for (const [id, group] of groups) if (!sent.has(id)) this.#begin(id, group);
		for (const [id, receipt] of sent) this.#follow(receipt, groups.get(id) ?? []);
		this.#remind(reminder, groups);
		// Releases before 0.8 also keep receipts of what they did not send.
		for (const receipt of receipts.filter((one) => one.status === 'firing' && !wasSent(one)))
			if (!this.#isListed(receipt)) this.#note({ ...receipt, status: 'resolved' }, mesh.delays.settleMs);
		// Losses that are found together share one notification.
		const keyOf = ({ listed: [lead], isLeftOver }: News): string => {
			if (isLeftOver) return 'left over';
			return isLoss(lead) || isFaulty(lead) ? lead.code + lead.severity : lead.id;
		};
		for (const all of Map.groupBy(this.#news, keyOf).values()) {
			const [first, ...others] = all as [News, ...News[]];
			this.#fire({ ...first, listed: [...first.listed, ...others.flatMap(({ listed }) => listed)] });
		}
	}

	/**
	 * Handles a group without an open notification. An acknowledged threat is sent too: it may have come back while its ack
	 * still runs, after the receiver was told that it had ended.
	 */
	#begin(id: string, group: readonly Incident[]): void {
		const active = group.filter((one) => one.silenced?.kind !== 'mute' || this.#isUnannounced(one));
		const lead = active.find((one) => one.id === id) ?? active[0];
		if (lead === undefined || !this.#isWanted(active)) return;
		// The operator has acknowledged these losses, and there is nothing to repair.
		if (active.every((one) => isAftermath(one) && this.#isSilenced(one))) return;
		const isLeftOver = active.every((one) => this.#isLeftOver(one));
		this.#news.push({ listed: ledBy(mostUrgent(lead, active), active), isLeftOver });
	}

	/** True for a loss that remains after the notification that announced it has been resolved. */
	#isLeftOver(loss: Incident): boolean {
		if (isFaulty(loss)) return !this.#isUnannounced(loss);
		const hasNamed = ({ joined = [], sentWallMs = 0 }: ReceiptBody): boolean =>
			joined.includes(loss.id) &&
			loss.sinceWallMs <= sentWallMs &&
			this.#wallMs - sentWallMs < this.#mesh.delays.collectMs;
		return isAftermath(loss) && this.#resolved.some(hasNamed);
	}

	/** A notification lasts while an incident with its code remains in it, such as the last member of a lost rack. */
	#follow(old: ReceiptBody, group: readonly Incident[]): void {
		const { id, code, severity } = old.incident;
		const active = group.filter((one) => !this.#isSilenced(one));
		const lead = active.find((one) => one.id === id) ?? active.find((one) => one.code === code);
		if (old.quiet === undefined) {
			const incident = lead === undefined ? old.incident : { ...incidentOf(ledBy(lead, active), old), severity };
			this.firing.push({ ...old, incident, consequences: active.filter((one) => one !== lead) });
		}
		const why = this.#isWanted(active) ? this.#whyAgain(old, active, group) : undefined;
		switch (this.#stateOf(old, group, lead, why)) {
			case 'outdated':
				this.#news.push({ listed: ledBy(lead as Incident, active), old, why });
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

	/** Undefined if the notification need not be sent again. `active` is the part of its group that is not silenced. */
	#whyAgain(old: ReceiptBody, active: readonly Incident[], group: readonly Incident[]): Notification['why'] {
		const { delays } = this.#mesh;
		const sent = coverageOf(old);
		const ageMs = this.#wallMs - sent.wallMs;
		const own = active.find(({ id }) => id === sent.id);
		const isBack = old.leftFaults && own !== undefined && own.sinceWallMs > sent.wallMs;
		if (isBack || hasTurnedCritical(sent, active)) return 'changed';
		if (this.#hasNewLoss(active) && ageMs >= LOSS_GAP_EPOCHS * delays.epochMs) return 'grown';

		const growth = active.some((one) => isFurtherFault(one, old)) ? Infinity : this.#harms.growth(sent, active);
		const gapMs = growth < FAST_GROWTH ? delays.collectMs : delays.restartMs;
		const isDue = ageMs >= Math.min(gapMs, tolerableWaitMs(active, delays));
		if (growth > 1 && (isDue || old.quiet || sent.severity === 'warning')) return 'grown';

		const hasReturned = (own?.returns ?? 0) > (old.incident.returns ?? 0);
		if (active.some(isThreat))
			return old.quiet || ageMs >= delays.repeatMs || (hasReturned && isDue) ? 'reminder' : undefined;
		// A warning is sent again when its ack or mute ends. If it has cost power, the daily reminder does that instead.
		return old.quiet && active.some(needsRepair) && !group.some(isAftermath) ? 'reminder' : undefined;
	}

	/** One warning a day lists the lost power of all miners. */
	#remind(old: ReceiptBody | undefined, groups: ReadonlyMap<string, readonly Incident[]>): void {
		const { incidents, delays, hasEnded } = this.#mesh;
		const all = incidents.filter(isFaulty);
		const active = all.filter((one) => isLostPower(one) && !one.silenced);
		const isDayOld = ({ sentWallMs = 0 }: ReceiptBody): boolean => this.#wallMs - sentWallMs >= delays.dayMs;
		const isDue = (one: ReceiptBody): boolean =>
			isDayOld(one) && active.some((faults) => isKnownLoss(faults) && groups.get(one.incident.id)?.includes(faults));
		if (old !== undefined && old.quiet === undefined) this.firing.push(old);
		if (this.#minSeverity === 'warning' && (old === undefined || isDayOld(old)) && this.#sent.values().some(isDue)) {
			const receipt = { status: 'firing', incident: reminderOf(active), harm: {}, sentWallMs: this.#wallMs } as const;
			this.list.push({ kind: 'fire', receipt, consequences: active, delayMs: delays.settleMs });
		} else if (old !== undefined && all.length === 0) {
			if (hasEnded(old.incident)) this.#resolve(old, []);
		} else if (old !== undefined && old.quiet === undefined && all.every(({ silenced }) => silenced))
			this.#silence(old, all);
	}

	#fire({ listed: own, old, why, isLeftOver }: News): void {
		const listed = isLeftOver ? own : this.#withLosses(own);
		const hasNewLoss = this.#hasNewLoss(listed);
		const [lead, ...consequences] = listed;
		const { delays } = this.#mesh;
		const sectors = sectorsOf(listed);
		const { grownTo, updates } = why === 'grown' ? { grownTo: sectors, updates: (old?.updates ?? 0) + 1 } : (old ?? {});
		const incident = incidentOf(listed, old);
		const isWarning = !hasNewLoss && (isLeftOver || (why === 'reminder' && !listed.some(isThreat)));
		const usualSeverity = isWarning ? 'warning' : incident.severity;
		const receipt: ReceiptBody = {
			status: 'firing',
			incident: { ...incident, severity: hasNewLoss ? 'critical' : usualSeverity },
			joined: [...new Set([...listed.map(({ id }) => id), ...(old?.joined ?? [])])].filter(
				(id) => id !== (old?.incident ?? lead).id,
			),
			harm: this.#harmsWith(listed).of(listed),
			sentWallMs: this.#wallMs,
			sectors,
			...(grownTo && { grownTo }),
			...(updates && { updates }),
		};
		const cause = this.#causeOf(lead);
		// Lost power waits only for a member that has just started, whose findings may belong in the same page.
		const isHeld = !isLoss(lead) && (!hasNewLoss || this.#mesh.isSettling) && this.#mayWait(listed);
		// An open deadline leaves no time to wait for a cause.
		const delayMs = lead.component === 'deadline' ? delays.settleMs / 3 : delays.settleMs;
		if (isWarning && this.#minSeverity === 'critical') this.#note({ ...receipt, quiet: 'silenced' }, delayMs);
		else this.list.push({ kind: 'fire', receipt, consequences, cause, why, delayMs, isHeld });
	}

	/**
	 * A receipt counts the faulty sectors of its miners, so the message must name those that are new. It then also names
	 * the muted threats behind them. Otherwise a muted server would page again for each of its miners and deadlines.
	 */
	#withLosses(own: Listed): Listed {
		const { faults, threats } = this.#unannounced;
		const ownHarm = this.#harms.of(own);
		const losses = faults.filter(({ subject }) => subject in ownHarm);
		const muted = threatsBehind(losses, threats);
		const harm = this.#harms.of([...own, ...muted]);
		// The message about a missed deadline also gives the total of its miner's faulty sectors.
		const candidates = isLoss(own[0]) ? this.#mesh.incidents : [...faults, ...this.#news.flatMap((one) => one.listed)];
		const named = candidates.filter((one) => isFaulty(one) && one.subject in harm);
		return ledBy(own[0], [...new Set([...own, ...named, ...muted])]);
	}

	/** Counts what the receiver knows of once it has a message with these incidents. */
	#harmsWith(listed: readonly Incident[]): Harms {
		const { threats } = this.#unannounced;
		return new Harms(this.#mesh.incidents.filter((one) => listed.includes(one) || !threats.includes(one)));
	}

	#causeOf(loss: Incident): Incident | undefined {
		return isLoss(loss) ? this.#mesh.incidents.find((one) => one.id === loss.causedBy && canCauseLoss(one)) : undefined;
	}

	/** A restart raises alarms that end by themselves, so a message waits for its end if the time left allows that. */
	#mayWait(listed: Listed): boolean {
		const { incidents, isSettling, delays } = this.#mesh;
		const [lead] = listed;
		this.#awaiting ??= awaitingMembers(this.#mesh);
		if (listed.some(({ id }) => this.#awaiting?.has(id))) return true;
		const ageMs = this.#wallMs + delays.settleMs - lead.sinceWallMs;
		// A young warning may still turn critical, and should then be sent only once.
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
		// If the page was sent despite a silence, Alertmanager needs time to pass it on before the alert ends.
		const delayMs = old.incident.silenced ? this.#mesh.delays.restartMs : 0;
		if (old.quiet) this.#track(old, group);
		else this.list.push({ kind: 'silence', receipt: { ...old, incident, quiet: 'silenced' }, delayMs });
	}

	/** Updates a receipt without a message. It gains new consequences, and drops what is repaired so that a relapse is sent. */
	#track(old: ReceiptBody, group: readonly Incident[]): void {
		const { incident, joined = [] } = old;
		const ids = group.filter((one) => one.id !== incident.id && !isFurtherFault(one, old)).map(({ id }) => id);
		const harm = this.#harms.remaining(old.harm, group);
		const kept = isLoss(incident) ? [...new Set([...joined, ...ids])] : ids;
		const delayMs = this.#harms.isRecovery(old.harm, harm) ? 0 : this.#mesh.delays.togetherMs;
		if (!old.leftFaults && !this.#isListed(old) && this.#mesh.hasEnded(incident))
			this.#note({ ...old, leftFaults: true }, this.#mesh.delays.settleMs);
		else if (old.harm === undefined || ids.some((id) => !joined.includes(id)))
			this.#note({ ...old, harm: old.harm ?? harm, joined: kept });
		else if (kept.length < joined.length || !isDeepStrictEqual(harm, old.harm))
			this.#note({ ...old, harm, joined: kept }, delayMs);
	}

	/** A resolve waits a while for the consequences to end too, and names those that are left. */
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

	/** True if the incident is gone because its power is now lost. A resolve would make that look like a repair. */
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

	#isUnannounced(incident: Incident): boolean {
		return this.#unannounced.faults.includes(incident);
	}

	#hasNewLoss(incidents: readonly Incident[]): boolean {
		return incidents.some((one) => this.#isUnannounced(one));
	}

	#isSilenced(incident: Incident): boolean {
		return incident.silenced !== undefined && !this.#isUnannounced(incident);
	}

	#isWanted(incidents: readonly Incident[]): boolean {
		if (this.#hasNewLoss(incidents)) return true;
		return this.#minSeverity === 'warning' ? incidents.length > 0 : isCritical(incidents);
	}

	#isListed({ incident }: ReceiptBody): boolean {
		return this.#mesh.incidents.some(({ id }) => id === incident.id);
	}

	#note(receipt: ReceiptBody, delayMs = 0): void {
		this.list.push({ kind: 'note', receipt, delayMs });
	}
}

/** True for a fault of the notification's kind that it has not named, such as a second disk. That needs its own repair. */
function isFurtherFault(
	{ id, code, subject, outage }: Incident,
	{ incident, joined = [], harm }: ReceiptBody,
): boolean {
	if (harm === undefined || code !== incident.code || isFaulty(incident)) return false;
	const isSame = outage === undefined ? subject === incident.subject : outage === incident.outage;
	return !isSame && !joined.includes(id);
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
	const expected = explain([...impending.map((one) => ({ ...one, stops: one.miners })), ...incidents], delays);
	const roots = new Set(expected.slice(0, impending.length).map(({ id, causedBy = id }) => causedBy));
	return new Set(expected.flatMap(({ id, causedBy = id }) => (roots.has(causedBy) ? id : [])));
}
