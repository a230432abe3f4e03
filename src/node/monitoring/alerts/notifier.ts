/**
 * Notifies one receiver once per incident. The nodes that have the receiver take turns: a node sends only
 * if no receipt has arrived by its turn. This covers a sender that is dead or has no route to the receiver.
 */
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { MeshStatus } from './mesh-alarms.ts';
import type { Receipt, Receipts } from './receipts.ts';
import type { Notification, Receiver } from './receivers.ts';

interface Pending extends Notification {
	readonly dueMs: number;
	/** The time of the receipt that this notification follows. Any other receipt makes it obsolete. */
	readonly follows: number | undefined;
}

export class Notifier {
	readonly #receiver: Receiver;
	readonly #receipts: Receipts;
	readonly #self: NodeId;
	readonly #clock: Clock;
	readonly #pending = new Map<string, Pending>();
	#isSending = false;
	#failures = 0;
	#retryMs = 0;
	#refreshMs = 0;
	/** When another sender last delivered something. A sender that works through a backlog keeps its turn. */
	#progressMs = 0;

	constructor(receiver: Receiver, receipts: Receipts, self: NodeId, clock: Clock) {
		this.#receiver = receiver;
		this.#receipts = receipts;
		this.#self = self;
		this.#clock = clock;
	}

	/** True while this node has a notification that it failed to deliver. */
	get isFailing(): boolean {
		return this.#failures > 0;
	}

	/** Makes at most one request, which keeps a burst of incidents within the rate limits of chat services. */
	async tick(mesh: MeshStatus): Promise<void> {
		const now = this.#clock.now();
		const { senders, newest } = this.#receipts.read(this.#clock.wallMs());
		const running = senders.filter((id) => !mesh.down.has(id));
		const rank = running.indexOf(this.#self);
		this.#enqueue(this.#changes(mesh, newest, running), newest, rank);
		const firing = this.#toRefresh(mesh, newest);
		if (this.#pending.size === 0 && firing.length === 0) this.#failures = 0;
		if (this.#isSending || (this.isFailing && now < this.#retryMs)) return;

		const due = [...this.#pending.values()].filter(({ status, incident, dueMs }) => {
			if (status === 'resolved' && newest.get(incident.id)?.author === this.#self) return now >= dueMs;
			return rank < limits.alertSenders && now >= Math.max(dueMs, this.#progressMs) + rank * limits.alertTurnMs;
		});
		// Rotate after a failure, so that a notification that the receiver rejects does not block the others.
		const next = due[this.#failures % due.length];
		if (next !== undefined) {
			if (!(await this.#send([...this.#superseded(next, newest), next], rank))) return;
			this.#pending.delete(next.incident.id);
			this.#receipts.add(next, this.#clock.wallMs());
		} else if (firing.length > 0 && rank < limits.alertSenders && now >= this.#refreshMs) {
			if (await this.#send(firing, rank)) this.#refreshMs = now + limits.alertRefreshMs;
		}
	}

	/** The notifications that would bring the receiver up to date, by incident. */
	#changes(
		mesh: MeshStatus,
		newest: ReadonlyMap<string, Receipt>,
		running: readonly NodeId[],
	): Map<string, Notification> {
		const changes = new Map<string, Notification>();
		for (const [id, { status, incident, author }] of newest) {
			// The sender of a notification resolves it while it runs. Otherwise nodes that disagree would alternate forever.
			const isOurs = author === this.#self || !running.includes(author);
			const isKnown =
				incident.code === 'member-down'
					? !mesh.unseen.has(incident.subject)
					: !incident.nodes.some((name) => mesh.starting.has(name));
			if (status === 'firing' && isOurs && isKnown) changes.set(id, { status: 'resolved', incident });
		}
		for (const incident of mesh.incidents) {
			const delivered = newest.get(incident.id);
			const isWorse = delivered?.incident.severity === 'warning' && incident.severity === 'critical';
			if (delivered?.status === 'firing' && !isWorse) changes.delete(incident.id);
			else changes.set(incident.id, { status: 'firing', incident });
		}
		return changes;
	}

	#enqueue(changes: ReadonlyMap<string, Notification>, newest: ReadonlyMap<string, Receipt>, rank: number): void {
		const now = this.#clock.now();
		for (const [id, { status, dueMs, follows }] of this.#pending) {
			const isDelivered = newest.has(id) && newest.get(id)?.wallMs !== follows;
			if (isDelivered) this.#progressMs = now;
			// An incident that ends while the receiver is down is still reported.
			const isOwed = status === 'firing' && rank < limits.alertSenders && now > dueMs + limits.alertFireMs;
			if (isDelivered || !(changes.has(id) || isOwed)) this.#pending.delete(id);
		}
		for (const [id, change] of changes) {
			const known = this.#pending.get(id);
			if (known === undefined && this.#pending.size >= limits.incidents) continue;
			const delayMs = change.status === 'firing' ? limits.alertFireMs : limits.alertResolveMs;
			const dueMs = known?.status === change.status ? known.dueMs : now + delayMs;
			this.#pending.set(id, { ...change, dueMs, follows: newest.get(id)?.wallMs });
		}
	}

	/** The severity is a label, so Alertmanager would keep a warning firing beside the critical alert that replaces it. */
	#superseded({ status, incident }: Notification, newest: ReadonlyMap<string, Receipt>): Notification[] {
		const delivered = newest.get(incident.id);
		if (this.#receiver.kind !== 'alertmanager' || status !== 'firing' || delivered?.status !== 'firing') return [];
		return [{ status: 'resolved', incident: delivered.incident }];
	}

	/** Alertmanager expects firing alerts to be repeated, and merges those with equal labels. */
	#toRefresh({ incidents }: MeshStatus, newest: ReadonlyMap<string, Receipt>): Notification[] {
		if (this.#receiver.kind !== 'alertmanager') return [];
		return incidents.flatMap(({ id }) => newest.get(id) ?? []).filter(({ status }) => status === 'firing');
	}

	async #send(notifications: readonly Notification[], rank: number): Promise<boolean> {
		this.#isSending = true;
		const failure = await this.#receiver.send(notifications);
		this.#isSending = false;
		if (failure === null) {
			this.#failures = 0;
			return true;
		}
		// Turns follow the wall clock, so that two senders do not reach a recovered receiver at the same moment.
		const roundMs = limits.alertSenders * limits.alertTurnMs;
		const untilTurnMs = roundMs - ((this.#clock.wallMs() + rank * limits.alertTurnMs) % roundMs);
		const quickMs = rank === 0 ? limits.alertRetryMs[this.#failures] : undefined;
		this.#retryMs = this.#clock.now() + (quickMs ?? untilTurnMs);
		this.#failures++;
		return false;
	}
}
