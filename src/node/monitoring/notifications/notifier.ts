/**
 * Sends the messages that changes.ts lists for one receiver, such as a webhook. Several members may have that receiver,
 * and are called its senders. They take turns, so that one that is dead or cannot reach the receiver loses no page.
 * After a delivery, the sender publishes a receipt, which tells the others to send nothing.
 *
 * alerts.ts calls `tick` after each monitoring pass. A change waits in `#pending` until its delay is over and it is
 * this node's turn.
 *
 * Invariant: a node sends only if no other sender's receipt has arrived by its turn, and it records a delivery only
 * after the receiver has accepted it. A failure can therefore duplicate a message, but cannot mark an unsent one as
 * sent.
 *
 * Example: a, b and c have the same webhook, in that order, and a page becomes due.
 *
 *     at once       a tries, and cannot connect
 *     after 12 s    b has seen no receipt, so it sends the page and publishes one
 *     after 24 s    it would be the turn of c, but a and c have dropped the change
 */

import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Severity } from '../../../domain/monitoring/alarms.ts';
import type { Clock } from '../../../ports/clock.ts';
import { isLossEvent, outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { type Change, Changes } from './changes.ts';
import type { Notification } from './notification.ts';
import { bodyOf, coverageOf, type Receipt, type ReceiptBody, type Receipts, wasSent } from './receipts.ts';
import type { Receiver } from './receivers.ts';
import { completeReceipts } from './uncounted-records.ts';

/** The delay between the turns of successive senders. It exceeds the request timeout. */
const ALERT_TURN_MS = 12_000;
/** Delays of the first sender's first retries. Afterwards each sender retries in its turn. */
const ALERT_RETRY_MS = [1_000, 2_000, 4_000] as const;
/** Interval at which firing alerts are sent again to Alertmanager, which forgets them when it restarts. */
const ALERT_REFRESH_MS = 60_000;
/** While a change waits, a longer gap between two ticks means that the process was frozen. */
const FROZEN_MS = 30_000;

/** A change that waits for its time, for this node's turn, or for the receiver. */
interface Pending extends Change {
	/** When it was first listed. A change of another kind for the same notification starts anew. */
	readonly sinceMs: number;
	/** The end of its wait for a restart, or 0. Each tick at which it is held moves this on, up to a limit. */
	readonly heldUntilMs: number;
	/** When the first sender may carry it out. */
	readonly dueAtMs: number;
	/** The `wallMs` of the receipt from which it was worked out. Any other receipt makes it obsolete. */
	readonly baseVersion: number | undefined;
}

type ReceiverPort = Pick<Receiver, 'kind' | 'send' | 'isReady'>;
/** The newest receipt of each notification among all senders, by its id. */
type Newest = ReadonlyMap<string, Receipt>;

export class Notifier {
	readonly #receiver: ReceiverPort;
	readonly #receipts: Receipts;
	readonly #self: NodeId;
	readonly #clock: Clock;
	readonly #minSeverity: () => Severity;
	/** By the id of the notification. Each tick brings it in line with the current list of changes. */
	readonly #pending = new Map<string, Pending>();
	/** True during a request. Ticks go on meanwhile, but send and record nothing. */
	#isSending = false;
	/** True if Alertmanager held a firing alert at the last tick. */
	#hasFiring = false;
	/** The failed requests in a row. A success resets it, and so does having nothing left to send. */
	#failures = 0;
	/** After a failure: the earliest time of the next request. */
	#retryAtMs = 0;
	/** When the firing alerts are next repeated to Alertmanager. */
	#refreshAtMs = 0;
	/**
	 * When another sender last delivered a due change. Turns count from here, so a sender with a backlog keeps its turn.
	 */
	#otherSentAtMs = 0;
	/** The time of the last tick, and of the last one that found that the process had been frozen. */
	#tickedAtMs = 0;
	#resumedAtMs = -Infinity;

	constructor(receiver: ReceiverPort, receipts: Receipts, self: NodeId, clock: Clock, minSeverity: () => Severity) {
		this.#receiver = receiver;
		this.#receipts = receipts;
		this.#self = self;
		this.#clock = clock;
		this.#minSeverity = minSeverity;
	}

	/** True while this node has a notification that it failed to deliver. */
	get isFailing(): boolean {
		return this.#failures > 0;
	}

	/** True while a change waits, or Alertmanager holds an alert that must be repeated. */
	get isBusy(): boolean {
		return this.#pending.size > 0 || this.#hasFiring;
	}

	/** Sends at most one notification, the most urgent. */
	async tick(mesh: MeshStatus): Promise<void> {
		const now = this.#clock.now();
		if (this.#hasJustResumed(now)) return;

		// 1. Work out what the receiver lacks. `rank` is this node's place in the turns, from 0.
		const { senders, newest } = this.#readReceipts(mesh);
		const running = senders.filter((id) => id === this.#self || !mesh.idle.has(id));
		const rank = running.indexOf(this.#self);
		// Only the first three senders take turns. The others move up when one of those is down.
		const hasTurn = rank < limits.alertSenders;
		const changes = this.#changes(mesh, [...newest.values()].map(bodyOf));
		const authorOf = ({ receipt }: Change): NodeId | undefined => newest.get(receipt.incident.id)?.author;
		// Two nodes can disagree on whether an incident is open. One would then resolve what the other fires, forever. So
		// while the author of a receipt is running, only that node may resolve, silence or update it.
		const otherSenders = new Set<NodeId | undefined>(running.filter((id) => id !== this.#self));
		const allowed = changes.list.filter((change) => change.kind === 'fire' || !otherSenders.has(authorOf(change)));
		const allowedById = new Map(allowed.map((change) => [change.receipt.incident.id, change]));
		this.#dropObsolete(allowedById, newest, hasTurn, mesh);
		this.#schedule(allowedById, newest, mesh);
		// Alertmanager expects firing alerts to be repeated, and merges those with equal labels.
		const firing = this.#receiver.kind === 'alertmanager' ? changes.firing : [];
		this.#hasFiring = firing.length > 0;

		// 2. Find the changes that are due, and record those that need no message.
		const due = [...this.#pending.values()].filter((change) => {
			// No other sender would make this change, so it waits for no turn.
			if (change.kind !== 'fire' && authorOf(change) === this.#self) return now >= change.dueAtMs;
			return hasTurn && now >= Math.max(change.dueAtMs, this.#otherSentAtMs) + rank * ALERT_TURN_MS;
		});
		const requestOf = (change: Change): Notification[] => this.#notificationsFor(change, newest);
		const toSend = due
			.filter((change) => requestOf(change).length > 0)
			.sort((a, b) => priorityOf(a, mesh) - priorityOf(b, mesh));
		if (this.#isSending) return;
		for (const note of due) if (!toSend.includes(note)) this.#record(note);

		// 3. Make one request: the most urgent message, or else the repeat for Alertmanager.
		const hasWork = firing.length > 0 || this.#pending.values().some(({ dueAtMs }) => dueAtMs <= now);
		if (!hasWork) this.#failures = 0;
		if (this.isFailing && now < this.#retryAtMs) return;
		if (!this.#receiver.isReady()) return;
		// Rotate after a failure, so that a notification that the receiver rejects does not block the others.
		const next = toSend[this.#failures % toSend.length];
		if (next !== undefined) {
			if (await this.#send(requestOf(next), rank)) this.#record(next);
		} else if (firing.length > 0 && hasTurn && now >= this.#refreshAtMs) {
			if (await this.#send(firing, rank)) this.#refreshAtMs = now + ALERT_REFRESH_MS;
		}
	}

	/** While this process was frozen, another member may have notified. So we wait one turn for its receipts to arrive. */
	#hasJustResumed(now: number): boolean {
		const wasFrozen = this.#pending.size > 0 && now - this.#tickedAtMs > FROZEN_MS;
		if (wasFrozen) this.#resumedAtMs = now;
		this.#tickedAtMs = now;
		return now < this.#resumedAtMs + ALERT_TURN_MS;
	}

	#readReceipts({ incidents }: MeshStatus): ReturnType<Receipts['read']> {
		const wallMs = this.#clock.wallMs();
		const stored = this.#receipts.read(wallMs);
		const completed = completeReceipts([...stored.newest.values()], incidents);
		for (const receipt of completed) this.#receipts.add(receipt, wallMs);
		return completed.length === 0 ? stored : this.#receipts.read(wallMs);
	}

	#changes(mesh: MeshStatus, receipts: readonly ReceiptBody[]): Changes {
		const wallMs = this.#clock.wallMs();
		const sent = receipts.filter(wasSent).map(coverageOf);
		const unannounced = this.#receipts.losses.update(mesh, sent, this.#clock.now(), wallMs);
		return new Changes(mesh, receipts, unannounced, this.#minSeverity(), wallMs);
	}

	/** Drops the pending changes that another sender has carried out, or that are no longer among the `changes`. */
	#dropObsolete(changes: ReadonlyMap<string, Change>, newest: Newest, hasTurn: boolean, mesh: MeshStatus): void {
		const now = this.#clock.now();
		for (const [id, { kind, receipt, dueAtMs, baseVersion }] of this.#pending) {
			const isSuperseded = newest.has(id) && newest.get(id)?.wallMs !== baseVersion;
			const wasSentByOther = isSuperseded && dueAtMs <= now && kind !== 'note';
			if (wasSentByOther) this.#otherSentAtMs = now;
			// An incident can begin and end while the receiver is down. Its overdue message is kept, so that the operator
			// still learns of it.
			const isOverdue = kind === 'fire' && hasTurn && now > dueAtMs + ALERT_TURN_MS;
			const hasEndedUnsent = isOverdue && !mesh.incidents.some((incident) => incident.id === id);
			const isNeeded = changes.has(id) || (hasEndedUnsent && !isCoveredByMemberOutage(receipt, newest));
			if (isSuperseded || !isNeeded) this.#pending.delete(id);
		}
	}

	/** Works out when each change is due. One that was already pending keeps the time that it has waited. */
	#schedule(changes: ReadonlyMap<string, Change>, newest: Newest, { delays }: MeshStatus): void {
		const now = this.#clock.now();
		const { settleMs, restartMs, downMs } = delays;
		for (const [id, change] of changes) {
			const old = this.#pending.get(id);
			if (old === undefined && this.#pending.size >= 2 * limits.incidents) continue;
			const isSameChange = old?.kind === change.kind && old.receipt.status === change.receipt.status;
			const waiting = isSameChange ? old : undefined;
			const sinceMs = waiting?.sinceMs ?? now;
			// A hold lasts `settleMs` longer than its reason, because consequences end a moment after a member returns. It
			// also has a limit, or a member that keeps restarting would hide them forever.
			const holdLimitAtMs = sinceMs + Math.max(downMs, restartMs) + settleMs;
			const heldUntilMs = change.isHeld ? Math.min(now + settleMs, holdLimitAtMs) : (waiting?.heldUntilMs ?? 0);
			// A shortened delay must not end in the past, or every sender's turn would come at once.
			const notBeforeMs = Math.min(waiting?.dueAtMs ?? now, now);
			const dueAtMs = Math.max(sinceMs + change.delayMs, heldUntilMs, notBeforeMs);
			this.#pending.set(id, { ...change, sinceMs, heldUntilMs, dueAtMs, baseVersion: newest.get(id)?.wallMs });
		}
	}

	/** What to send for a change. It is empty if only the receipt changes. */
	#notificationsFor({ kind, receipt, leadId, cause, why, consequences = [] }: Change, newest: Newest): Notification[] {
		if (kind === 'note') return [];
		const { incident, grownTo, updates } = receipt;
		const old = newest.get(incident.id);
		const isFiring = old?.status === 'firing' && old.quiet === undefined;
		const notification: Notification = {
			status: kind === 'fire' ? 'firing' : 'resolved',
			incident,
			leadId,
			cause,
			consequences,
			why,
			grownTo,
			updates,
			isRepeat: isFiring && old.incident.severity === incident.severity,
		};
		if (this.#receiver.kind !== 'alertmanager') return kind === 'silence' ? [] : [notification];
		if (kind !== 'fire') return isFiring ? [notification] : [];
		// To Alertmanager, new labels are a new alert. The old one must be resolved, or both would keep firing.
		const isReplaced = isFiring && (old.incident.severity !== incident.severity || old.updates !== updates);
		if (!isReplaced) return [notification];
		return [{ status: 'resolved', incident: old.incident, grownTo: old.grownTo, updates: old.updates }, notification];
	}

	#record({ receipt }: Change): void {
		this.#pending.delete(receipt.incident.id);
		this.#receipts.add(receipt, this.#clock.wallMs());
	}

	async #send(notifications: readonly Notification[], rank: number): Promise<boolean> {
		this.#isSending = true;
		const failure = await this.#receiver.send(notifications).finally(() => {
			this.#isSending = false;
		});
		if (failure === null) {
			this.#failures = 0;
			return true;
		}
		// Turns follow the wall clock, so that two senders do not reach a recovered receiver at the same moment.
		const roundMs = limits.alertSenders * ALERT_TURN_MS;
		const untilTurnMs = roundMs - ((this.#clock.wallMs() + rank * ALERT_TURN_MS) % roundMs);
		const quickMs = rank === 0 ? ALERT_RETRY_MS[this.#failures] : undefined;
		this.#retryAtMs = this.#clock.now() + (quickMs ?? untilTurnMs);
		this.#failures++;
		return false;
	}
}

/** What can still be repaired comes first, critical before warning. Then come past events, and resolves last. */
function priorityOf({ kind, receipt: { incident } }: Change, { incidents }: MeshStatus): number {
	if (kind !== 'fire') return 3;
	if (outlastsCause(incident) || !incidents.some(({ id }) => id === incident.id)) return 2;
	return incident.severity === 'critical' ? 0 : 1;
}

/**
 * A member that is cut off raises alarms that it cannot send, while the others report it as down. When it returns, its
 * overdue messages would describe that outage a second time. Returns true for such a message, unless it reports a loss.
 */
function isCoveredByMemberOutage({ incident }: ReceiptBody, newest: Newest): boolean {
	if (isLossEvent(incident)) return false;
	const names = [incident.subject, ...(incident.nodes.length === 1 ? incident.nodes : [])];
	const isItsOutage = (other: Incident): boolean => other.component === 'member' && names.includes(other.subject);
	return newest.values().some((one) => isItsOutage(one.incident) && one.wallMs >= incident.sinceWallMs);
}
