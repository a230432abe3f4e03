/**
 * Sends one fixed message while the stages of monitoring do not reach their end, or while the sector watch keeps
 * throwing. It uses none of their results.
 * It counts its own ticks instead of time, so a process that was frozen sends nothing.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { limits } from '../../domain/limits.ts';
import type { ValueType } from '../base/messaging/shared-values.ts';
import type { Incident } from './alarms/incident.ts';
import type { Receiver } from './notifications/receivers.ts';
import { type NotificationNeeds, receiversOf } from './notifications/start.ts';

const TICK_MS = 10_000;
/** An overloaded member pauses for about half as long between two passes. */
const EXPIRY_TICKS = 15;
/** The delay between the turns of two members. It exceeds the request timeout. */
const TURN_TICKS = 2;

/** The author's monitoring fails. True once it has told the receiver, whose id is the subject. */
const FAILING: ValueType<boolean> = {
	name: 'monitoring-failed',
	schema: z.boolean(),
	epochs: limits.incidentEpochs,
	renew: true,
};

export class DeadMan {
	readonly #node: NotificationNeeds;
	/** The ticks since the last verdict, the last round of notifications, and the last sector watch without an error. */
	readonly #ticks = { judged: 0, notified: 0, watched: 0 };
	#notifiedWallMs: number | undefined;
	readonly #startedWallMs: number;
	#receivers: { readonly config: object; readonly all: readonly Receiver[] } | undefined;

	constructor(node: NotificationNeeds) {
		this.#node = node;
		this.#startedWallMs = node.clock.wallMs();
		node.tasks.every('verdict/expiry', TICK_MS, () => this.#tick());
	}

	get isExpired(): boolean {
		return this.#ticks.judged >= EXPIRY_TICKS;
	}

	judged(): void {
		this.#ticks.judged = 0;
	}

	notified(): void {
		this.#ticks.notified = 0;
		this.#notifiedWallMs = this.#node.clock.wallMs();
	}

	incident(): Incident {
		const { core } = this.#node;
		const name = core.nameOf(core.self);
		const task =
			this.#ticks.watched > this.#ticks.notified ? 'watch the sectors' : 'work out its verdicts or notifications';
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
		this.#ticks.judged++;
		this.#ticks.notified++;
		this.#ticks.watched = this.#isSectorWatchFailing() ? this.#ticks.watched + 1 : 0;
		const config = this.#node.settings.current.alerts;
		if (this.#receivers?.config !== config) this.#receivers = { config, all: receiversOf(this.#node, config) };
		const ready = this.#receivers.all.filter((one) => one.kind !== 'heartbeat' && one.isReady());
		await Promise.all(ready.map((receiver) => this.#update(receiver)));
	}

	/** The later stages keep running on the last report of the sectors, so they would miss every new loss. */
	#isSectorWatchFailing(): boolean {
		return this.#node.alarms
			.list()
			.some(({ code, subject }) => code === 'task-failed' && subject.split('/')[0] === 'health');
	}

	/** One error can hit every member, so those that fail take turns. */
	async #update(receiver: Receiver): Promise<void> {
		const { core, values } = this.#node;
		const failing = values
			.list(FAILING)
			.filter(
				({ subject, author }) =>
					subject === receiver.id && core.members().some(({ id, isUp }) => id === author && isUp),
			);
		const own = failing.find(({ author }) => author === core.self);
		const send = async (status: 'firing' | 'resolved'): Promise<boolean> =>
			(await receiver.send([{ status, incident: this.incident() }])) === null;
		const lateTicks = Math.max(this.#ticks.notified, this.#ticks.watched) - EXPIRY_TICKS;
		if (lateTicks < 0) {
			// A restart alone is no repair.
			if (own === undefined || this.#notifiedWallMs === undefined) return;
			if (!own.value || (await send('resolved'))) values.retract(FAILING, receiver.id);
			return;
		}
		if (own === undefined) values.publish(FAILING, receiver.id, false);
		const turn = 1 + failing.filter(({ author }) => author < core.self).length;
		const isDue = lateTicks >= turn * TURN_TICKS && !failing.some(({ value }) => value);
		// Alertmanager expects a firing alert to be repeated.
		const isRepeated = own?.value === true && receiver.kind === 'alertmanager';
		if ((isDue || isRepeated) && (await send('firing'))) values.publish(FAILING, receiver.id, true);
	}
}
