/**
 * A dead man's switch for monitoring itself. It sends one fixed page if the passes stop reaching their end, or if the
 * sector watch keeps throwing. Without it, a bug in monitoring would look like a healthy mesh.
 *
 * Invariant: it uses no result of the stages that it watches. It counts its own ticks instead of time, so a process
 * that was only frozen sends nothing.
 *
 * Example: every pass throws on the members a and b, which have the same webhook.
 *
 *     tick 15    both publish that their monitoring fails
 *     tick 17    a, which has the lower peer id, pages and publishes that it has done so
 *     tick 19    it is the turn of b, which sees that and sends nothing
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { limits } from '../../domain/limits.ts';
import { renewedValue } from '../base/messaging/shared-values.ts';
import type { Incident } from './alarms/incident.ts';
import type { Receiver } from './notifications/receivers.ts';
import { type NotificationNeeds, receiversOf } from './notifications/start.ts';

const TICK_MS = 10_000;
/** Monitoring has failed after this many ticks without progress. That is about twice an overloaded member's pause. */
const EXPIRY_TICKS = 15;
/** The delay between the turns of two members. It exceeds the request timeout. */
const TURN_TICKS = 2;

/**
 * Published while the author's monitoring fails. The subject is a receiver's id. The value is true once it is paged.
 */
const FAILING = renewedValue('monitoring-failed', limits.incidentEpochs, z.boolean());

export class DeadMan {
	readonly #node: NotificationNeeds;
	/** The ticks since the last verdict, the last round of notifications, and the last sector watch without an error. */
	readonly #ticksSince = { judged: 0, notified: 0, watched: 0 };
	/** When a round of notifications last finished. Undefined until the first one of this run. */
	#notifiedWallMs: number | undefined;
	readonly #startedWallMs: number;
	/** Its own clients for the receivers. They are built again when a reload replaces the config. */
	#receivers: { readonly config: object; readonly all: readonly Receiver[] } | undefined;

	constructor(node: NotificationNeeds) {
		this.#node = node;
		this.#startedWallMs = node.clock.wallMs();
		node.tasks.every('verdict/expiry', TICK_MS, () => this.#tick());
	}

	/** True if the last verdict is too old to be shown. */
	get isExpired(): boolean {
		return this.#ticksSince.judged >= EXPIRY_TICKS;
	}

	/** Call this when a pass has produced its verdicts. */
	judged(): void {
		this.#ticksSince.judged = 0;
	}

	/** Call this when a round of notifications has finished without throwing. */
	notified(): void {
		this.#ticksSince.notified = 0;
		this.#notifiedWallMs = this.#node.clock.wallMs();
	}

	incident(): Incident {
		const { core } = this.#node;
		const name = core.nameOf(core.self);
		const { watched, notified } = this.#ticksSince;
		const task = watched > notified ? 'watch the sectors' : 'work out its verdicts or notifications';
		return {
			id: hash('sha256', `${FAILING.name}/${core.self}`).slice(0, 16),
			code: 'verdict-unknown',
			subject: name,
			component: null,
			severity: 'critical',
			scope: 'node',
			nodes: [name],
			summary: 'Monitoring has failed',
			detail: `${name} cannot ${task}, so a fault may go unreported. This does not stop its proofs.`,
			fix: `Run \`poster-node status\` on the other members, which may fail too. Report the error in the log of ${name}, and restart that node.`,
			sinceWallMs: Math.round(this.#notifiedWallMs ?? this.#startedWallMs),
		};
	}

	async #tick(): Promise<void> {
		this.#ticksSince.judged++;
		this.#ticksSince.notified++;
		this.#ticksSince.watched = this.#isSectorWatchFailing() ? this.#ticksSince.watched + 1 : 0;
		const config = this.#node.settings.current.alerts;
		if (this.#receivers?.config !== config) this.#receivers = { config, all: receiversOf(this.#node, config) };
		const ready = this.#receivers.all.filter((one) => one.kind !== 'heartbeat' && one.isReady());
		await Promise.all(ready.map((receiver) => this.#update(receiver)));
	}

	/**
	 * If the sector watch throws, the passes still finish. But they use its last report, and would miss every new loss.
	 */
	#isSectorWatchFailing(): boolean {
		return this.#node.alarms
			.list()
			.some(({ code, subject }) => code === 'task-failed' && subject.split('/')[0] === 'health');
	}

	/** Sends or resolves the page for one receiver. One bug can hit every member, so those that fail take turns. */
	async #update(receiver: Receiver): Promise<void> {
		const { core, values } = this.#node;
		const isRunning = (member: string): boolean => core.members().some(({ id, isUp }) => id === member && isUp);
		const failing = values.list(FAILING).filter(({ subject, author }) => subject === receiver.id && isRunning(author));
		const ownRecord = failing.find(({ author }) => author === core.self);
		const hasPaged = ownRecord?.value === true;
		const send = async (status: 'firing' | 'resolved'): Promise<boolean> =>
			(await receiver.send([{ status, incident: this.incident() }])) === null;
		const lateTicks = Math.max(this.#ticksSince.notified, this.#ticksSince.watched) - EXPIRY_TICKS;
		// Monitoring works. If it had failed, resolve the page and withdraw the record.
		if (lateTicks < 0) {
			if (ownRecord === undefined) return;
			// A restart resets the ticks without repairing anything. So the resolve waits for a finished round in this run.
			if (this.#notifiedWallMs === undefined) return;
			if (!hasPaged || (await send('resolved'))) values.retract(FAILING, receiver.id);
			return;
		}
		// Monitoring has failed. Tell the other members, and page when it is this node's turn.
		if (ownRecord === undefined) values.publish(FAILING, receiver.id, false);
		const turn = 1 + failing.filter(({ author }) => author < core.self).length;
		const hasAnyonePaged = failing.some(({ value }) => value);
		const isDue = lateTicks >= turn * TURN_TICKS && !hasAnyonePaged;
		// Alertmanager expects a firing alert to be repeated.
		const isRepeated = hasPaged && receiver.kind === 'alertmanager';
		if ((isDue || isRepeated) && (await send('firing'))) values.publish(FAILING, receiver.id, true);
	}
}
