/**
 * Keeps one receiver up to date. The nodes that have the receiver take turns: a node sends only
 * if no receipt has arrived by its turn. This covers a sender that is dead or has no route to the receiver.
 */

import type { Severity } from '../../../domain/alarms.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { isAftermath, isLoss } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { type Change, Changes } from './changes.ts';
import type { Notification } from './notification.ts';
import { coverageOf, type Receipt, type ReceiptBody, type Receipts, wasSent } from './receipts.ts';
import type { Receiver } from './receivers.ts';

/** The delay between the turns of successive senders. It exceeds the request timeout. */
const ALERT_TURN_MS = 12_000;
/** Delays of the first sender's first retries. Afterwards each sender retries in its turn. */
const ALERT_RETRY_MS = [1_000, 2_000, 4_000] as const;
/** Interval at which firing alerts are sent again to Alertmanager, which forgets them when it restarts. */
const ALERT_REFRESH_MS = 60_000;
/** While a change waits, a longer gap between two ticks means that the process was frozen. */
const FROZEN_MS = 30_000;

interface Pending extends Change {
	readonly sinceMs: number;
	readonly heldUntilMs: number;
	readonly dueMs: number;
	/** The time of the receipt that this change follows. Any other receipt makes it obsolete. */
	readonly follows: number | undefined;
}

export class Notifier {
	readonly #receiver: Pick<Receiver, 'kind' | 'send' | 'isReady'>;
	readonly #receipts: Receipts;
	readonly #self: NodeId;
	readonly #clock: Clock;
	readonly #minSeverity: () => Severity;
	readonly #pending = new Map<string, Pending>();
	#isSending = false;
	#hasFiring = false;
	#failures = 0;
	#retryMs = 0;
	#refreshMs = 0;
	/** When another sender last delivered something. A sender that works through a backlog keeps its turn. */
	#progressMs = 0;
	#tickedMs = 0;
	#resumedMs = -Infinity;

	constructor(
		receiver: Pick<Receiver, 'kind' | 'send' | 'isReady'>,
		receipts: Receipts,
		self: NodeId,
		clock: Clock,
		minSeverity: () => Severity,
	) {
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
		if (this.#pending.size > 0 && now - this.#tickedMs > FROZEN_MS) this.#resumedMs = now;
		this.#tickedMs = now;
		// Another member may have notified meanwhile. Its receipts arrive once this node has reconnected.
		if (now < this.#resumedMs + ALERT_TURN_MS) return;
		const { senders, newest } = this.#receipts.read(this.#clock.wallMs());
		const running = senders.filter((id) => id === this.#self || !mesh.idle.has(id));
		const rank = running.indexOf(this.#self);
		const changes = this.#changes(mesh, [...newest.values()].map(bodyOf));
		const authorOf = ({ receipt }: Change): NodeId | undefined => newest.get(receipt.incident.id)?.author;
		// While the author of a receipt runs, the others may only fire. Otherwise nodes that disagree would alternate forever.
		const isOurs = (change: Change): boolean =>
			change.kind === 'fire' || !running.some((id) => id !== this.#self && id === authorOf(change));
		this.#enqueue(changes.list.filter(isOurs), newest, rank, mesh);
		// Alertmanager expects firing alerts to be repeated, and merges those with equal labels.
		const firing = this.#receiver.kind === 'alertmanager' ? changes.firing : [];
		this.#hasFiring = firing.length > 0;

		const due = [...this.#pending.values()].filter((change) => {
			if (change.kind !== 'fire' && authorOf(change) === this.#self) return now >= change.dueMs;
			return rank < limits.alertSenders && now >= Math.max(change.dueMs, this.#progressMs) + rank * ALERT_TURN_MS;
		});
		const requestOf = (change: Change): Notification[] => this.#request(change, newest);
		const toSend = due
			.filter((change) => requestOf(change).length > 0)
			.sort((a, b) => rankOf(a, mesh) - rankOf(b, mesh));
		if (this.#isSending) return;
		for (const note of due) if (!toSend.includes(note)) this.#record(note);
		if (firing.length === 0 && !this.#pending.values().some(({ dueMs }) => dueMs <= now)) this.#failures = 0;
		if ((this.isFailing && now < this.#retryMs) || !this.#receiver.isReady()) return;
		// Rotate after a failure, so that a notification that the receiver rejects does not block the others.
		const next = toSend[this.#failures % toSend.length];
		if (next !== undefined) {
			if (await this.#send(requestOf(next), rank)) this.#record(next);
		} else if (firing.length > 0 && rank < limits.alertSenders && now >= this.#refreshMs) {
			if (await this.#send(firing, rank)) this.#refreshMs = now + ALERT_REFRESH_MS;
		}
	}

	#changes(mesh: MeshStatus, receipts: readonly ReceiptBody[]): Changes {
		const wallMs = this.#clock.wallMs();
		const sent = receipts.filter(wasSent).map(coverageOf);
		const unannounced = this.#receipts.losses.update(mesh, sent, this.#clock.now(), wallMs);
		return new Changes(mesh, receipts, unannounced, this.#minSeverity(), wallMs);
	}

	#enqueue(list: readonly Change[], newest: ReadonlyMap<string, Receipt>, rank: number, mesh: MeshStatus): void {
		const now = this.#clock.now();
		const { settleMs, restartMs, downMs } = mesh.delays;
		const changes = new Map(list.map((change) => [change.receipt.incident.id, change]));
		for (const [id, { kind, receipt, dueMs, follows }] of this.#pending) {
			const isDone = newest.has(id) && newest.get(id)?.wallMs !== follows;
			if (isDone && dueMs <= now && kind !== 'note') this.#progressMs = now;
			// An incident that ends while the receiver is down is still reported.
			const isLate = kind === 'fire' && rank < limits.alertSenders && now > dueMs + ALERT_TURN_MS;
			const isOwed = isLate && !mesh.incidents.some((incident) => incident.id === id) && !isTold(receipt, newest);
			if (isDone || !(changes.has(id) || isOwed)) this.#pending.delete(id);
		}
		for (const [id, change] of changes) {
			const old = this.#pending.get(id);
			if (old === undefined && this.#pending.size >= 2 * limits.incidents) continue;
			const known = old?.kind === change.kind && old.receipt.status === change.receipt.status ? old : undefined;
			const sinceMs = known?.sinceMs ?? now;
			// Consequences need a moment to end after the member returns. A member that keeps restarting must not hide them.
			const heldUntilMs = change.isHeld
				? Math.min(now + settleMs, sinceMs + Math.max(downMs, restartMs) + settleMs)
				: (known?.heldUntilMs ?? 0);
			// A shortened delay must not end in the past, or every sender's turn would come at once.
			const dueMs = Math.max(sinceMs + change.delayMs, heldUntilMs, Math.min(known?.dueMs ?? now, now));
			this.#pending.set(id, { ...change, sinceMs, heldUntilMs, dueMs, follows: newest.get(id)?.wallMs });
		}
	}

	/** Returns nothing for a change that the receiver need not hear of. */
	#request(
		{ kind, receipt, cause, why, consequences = [] }: Change,
		newest: ReadonlyMap<string, Receipt>,
	): Notification[] {
		if (kind === 'note') return [];
		const { incident, grownTo, updates } = receipt;
		const old = newest.get(incident.id);
		const isFiring = old?.status === 'firing' && old.quiet === undefined;
		const notification: Notification = {
			status: kind === 'fire' ? 'firing' : 'resolved',
			incident,
			cause,
			consequences,
			why,
			grownTo,
			updates,
			isRepeat: isFiring && old.incident.severity === incident.severity,
		};
		if (this.#receiver.kind !== 'alertmanager') return kind === 'silence' ? [] : [notification];
		if (kind !== 'fire') return isFiring ? [notification] : [];
		// Alertmanager would keep the alert with the old labels firing beside the new one.
		const isReplaced = isFiring && (old.incident.severity !== incident.severity || old.updates !== updates);
		return isReplaced
			? [{ status: 'resolved', incident: old.incident, grownTo: old.grownTo, updates: old.updates }, notification]
			: [notification];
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
		this.#retryMs = this.#clock.now() + (quickMs ?? untilTurnMs);
		this.#failures++;
		return false;
	}
}

/** What can still be repaired comes first, critical before warning. Then come past events, and resolves last. */
function rankOf({ kind, receipt: { incident } }: Change, { incidents }: MeshStatus): number {
	if (kind !== 'fire') return 3;
	if (isAftermath(incident) || !incidents.some(({ id }) => id === incident.id)) return 2;
	return incident.severity === 'critical' ? 0 : 1;
}

/** True if the other members notified the absence of a member that could not notify what it saw meanwhile. */
function isTold({ incident }: ReceiptBody, newest: ReadonlyMap<string, Receipt>): boolean {
	const names = [incident.subject, ...(incident.nodes.length === 1 ? incident.nodes : [])];
	const isSame = (other: Incident): boolean => other.component === 'member' && names.includes(other.subject);
	return !isLoss(incident) && newest.values().some((one) => isSame(one.incident) && one.wallMs >= incident.sinceWallMs);
}

function bodyOf({ author: _author, wallMs, ...body }: Receipt): ReceiptBody {
	return { sentWallMs: wallMs, ...body };
}
