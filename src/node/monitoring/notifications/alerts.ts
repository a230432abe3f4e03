/**
 * The last stage of monitoring. It owns this node's receivers and silences, and gives each receiver's notifier the
 * result of every pass. This is the entry to the folder. alarms/mesh-alarms.ts defines fault, alarm, incident and group.
 *
 *     receiver        a webhook, an Alertmanager or a heartbeat URL. The members that have it are its senders.
 *     notification    what a receiver is told about one group, from the first message to the resolve
 *     message         one delivery of a notification. Its lead is the incident in the headline.
 *     page            a critical message
 *     receipt         the senders' shared record of a notification
 *     silence         an ack or a mute
 *     threat          a critical incident whose repair can still save power or blocks
 *     loss            what a fault has already cost: a missed deadline (a miss), a lost block, or faulty sectors
 *     `faulty`        as an incident: `sectors-faulty`, which counts all faulty sectors of the miner in its subject
 *     harm            the numbers of sectors that a receipt or a silence has counted
 *     coverage        that harm, with the ids of the incidents that were named
 *
 * Read on in this order: assign.ts matches incidents to notifications, changes.ts decides which need a message,
 * draft.ts puts it together, notifier.ts sends it, and notification.ts has its text.
 *
 * Invariant: no receiver waits for another, and nothing on the path of a proof waits for any of them.
 *
 * Example: a node has a webhook and Alertmanager, and the webhook answers 503 to a page. Alertmanager still gets the
 * page. The third failure raises `alert-delivery`, which is sent to Alertmanager but not to the webhook.
 */

import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Severity } from '../../../domain/monitoring/alarms.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import type { Config } from '../../base/config/config.ts';
import type { SharedValues } from '../../base/messaging/shared-values.ts';
import type { Needs } from '../../base/node-base.ts';
import { type Incident, isNotifiable } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import type { Judgment } from '../verdict/judge.ts';
import { type Notification, withVerdicts } from './notification.ts';
import { Notifier } from './notifier.ts';
import { RECEIPTS, Receipts } from './receipts.ts';
import type { Receiver } from './receivers.ts';
import type { Silence } from './silence-record.ts';
import { Silences } from './silences.ts';

/** What the earlier stages have found. */
export interface Status extends MeshStatus, Judgment {
	/** The faults from before this node's restart. They are listed, but never sent (earlier-faults.ts). */
	readonly unchecked?: readonly Incident[];
}

export interface AlertsOptions extends Needs<'clock' | 'log' | 'metrics' | 'alarms'> {
	readonly self: NodeId;
	readonly values: Pick<SharedValues, 'publish' | 'retract' | 'list'>;
	readonly config: Pick<Config['alerts'], 'heartbeatMs' | 'minSeverity'>;
	readonly receivers: readonly Receiver[];
	/** The result of the last pass. It throws if that pass has failed. */
	readonly latest: () => Status;
	/** False if this node must leave the receiver to the other members. */
	readonly maySend: (receiver: string) => boolean;
}

export interface ReceiverRow {
	readonly receiver: string;
	/** Why this node's last request failed. */
	readonly error: string | null;
	readonly deliveredWallMs: number | null;
}

export interface AlertsReport extends Pick<Status, 'verdicts' | 'incidents' | 'notifiers'> {
	/** The acks and mutes that are in force. */
	readonly silences: readonly Silence[];
	/** This node's receivers. */
	readonly receivers: readonly ReceiverRow[];
}

/** One receiver, with the state of this node's deliveries to it. */
interface Channel {
	/** A reload replaces it, and keeps the rest of the channel. */
	receiver: Receiver;
	/** Both are undefined for a heartbeat. */
	notifier?: Notifier;
	receipts?: Receipts;
	/** The failed requests since the last success. */
	failures: number;
	readonly sendError: LastingError;
	/** When the receiver's server first answered again while this node was cut off. See `#mayBeRejoining`. */
	answeredMs?: number | undefined;
	/** What `alerts` shows. Each request updates it. */
	row: ReceiverRow;
}

export class Alerts {
	readonly silences: Silences;
	readonly #options: AlertsOptions;
	#channels: readonly Channel[] = [];
	#config: AlertsOptions['config'];
	/** When the next heartbeat is due. A new heartbeat URL resets it, so that it is called at once. */
	#heartbeatMs = 0;

	constructor(options: AlertsOptions) {
		const { self, clock, values, receivers } = options;
		this.#options = options;
		this.#config = options.config;
		this.silences = new Silences(values, clock, options.log);
		this.configure(options.config, receivers);
		// Receipts mark this node as a sender. Retract those of receivers that left the config while the node was stopped.
		for (const { author, subject } of values.list(RECEIPTS)) {
			if (author === self && !receivers.some(({ id }) => subject.startsWith(id))) values.retract(RECEIPTS, subject);
		}
	}

	/**
	 * Applies the config, at the start and at each reload. A receiver that stays keeps its receipts and its undelivered
	 * notifications. So does one whose URL is replaced by another on the same server, because that is how the secret of a
	 * webhook changes.
	 */
	configure(config: AlertsOptions['config'], receivers: readonly Receiver[]): void {
		const byId = new Map(receivers.map((receiver) => [receiver.id, receiver]));
		const dropped = new Set(this.#channels.filter(({ receiver }) => !byId.has(receiver.id)));
		this.#channels = [...byId.values()].map((receiver) => {
			const same = this.#channels.find((old) => old.receiver.id === receiver.id);
			const channel = same ?? dropped.values().find((old) => old.receiver.server === receiver.server);
			if (same === undefined && receiver.kind === 'heartbeat') this.#heartbeatMs = 0;
			if (channel === undefined) return this.#open(receiver);
			const hasNewUrl = dropped.delete(channel);
			if (hasNewUrl) channel.receipts?.moveTo(receiver.id);
			channel.receiver = receiver;
			channel.row = { ...channel.row, receiver: receiver.label };
			return channel;
		});
		for (const { receipts } of dropped) receipts?.moveTo(undefined);
		this.#config = config;
		this.#heartbeatMs = Math.min(this.#heartbeatMs, this.#options.clock.now() + config.heartbeatMs);
	}

	/** The ids of the receivers that take notifications. */
	notified(): readonly string[] {
		return this.#channels.flatMap(({ receiver, notifier }) => (notifier === undefined ? [] : receiver.id));
	}

	/** Reads the last pass, and changes nothing. The silences are applied again, so that a new one shows at once. */
	report(): AlertsReport {
		const status = this.#options.latest();
		const { notifiers, verdicts, unchecked = [] } = status;
		const receivers = this.#channels.map(({ row }) => row);
		const incidents = this.silences.apply({ ...status, incidents: [...unchecked, ...status.incidents] });
		const silences = this.silences.inForce(status);
		return { incidents, notifiers, receivers, verdicts, silences };
	}

	/** Sends a test notification to each of this node's receivers. Rejects `alerts-off`. */
	async test(node: string): Promise<readonly ReceiverRow[]> {
		if (this.#channels.length === 0) throw noReceiver(this.report().notifiers);
		const sinceWallMs = this.#options.clock.wallMs();
		const incident: Incident = {
			id: `test-${sinceWallMs}`,
			code: 'test',
			// Alertmanager does not notify twice for equal labels, so each test gets its own subject.
			subject: new Date(sinceWallMs).toISOString(),
			component: null,
			severity: this.#config.minSeverity,
			scope: 'node',
			nodes: [node],
			summary: 'Test notification',
			detail: 'sent by `poster-node alerts test`',
			fix: 'No action is needed.',
			sinceWallMs,
		};
		await Promise.all(this.#channels.map((channel) => this.#send(channel, [{ status: 'firing', incident }])));
		return this.#channels.map(({ row }) => row);
	}

	#open(receiver: Receiver): Channel {
		const { self, clock, values, log } = this.#options;
		const channel: Channel = {
			receiver,
			failures: 0,
			sendError: new LastingError(log, `cannot deliver a notification to ${receiver.label}`),
			row: { receiver: receiver.label, error: null, deliveredWallMs: null },
		};
		if (receiver.kind === 'heartbeat') return channel;
		const send: Receiver['send'] = async (notifications) =>
			(await this.#mayBeRejoining(channel)) ? channel.row.error : this.#send(channel, notifications);
		const minSeverity = (): Severity => this.#config.minSeverity;
		channel.receipts = new Receipts(values, self, receiver.id, log);
		const isReady = (): boolean => channel.receiver.isReady();
		channel.notifier = new Notifier({ kind: receiver.kind, isReady, send }, channel.receipts, self, clock, minSeverity);
		return channel;
	}

	/**
	 * When the network of an isolated node returns, the node reaches its receiver before it has reconnected to the
	 * members, and would page that they are all down. So it only probes the receiver's server, and sends nothing until
	 * `downMs` after the first answer.
	 */
	async #mayBeRejoining(channel: Channel): Promise<boolean> {
		const { clock, latest } = this.#options;
		const { isAlone, delays } = latest();
		const isCutOff = channel.failures > 0 && isAlone;
		if (!isCutOff) {
			channel.answeredMs = undefined;
			return false;
		}
		if (channel.answeredMs === undefined && (await channel.receiver.answers())) channel.answeredMs = clock.now();
		return clock.now() < (channel.answeredMs ?? Infinity) + delays.downMs;
	}

	/** True if time alone can make a request to a receiver due soon. */
	isWaiting(): boolean {
		const isHeartbeatNear = this.#heartbeatMs - this.#options.clock.now() <= limits.refreshMs;
		return this.#channels.some(({ notifier }) => notifier?.isBusy ?? isHeartbeatNear);
	}

	/** Call this after each pass of the earlier stages. Calls may overlap, so that a slow receiver delays no other. */
	async notify(): Promise<void> {
		const { clock, latest, maySend } = this.#options;
		const mesh = { ...latest(), incidents: this.silences.apply(latest()) };
		// Every member republishes each change of a silence. To keep those few, only members with a receiver make changes,
		// unless the mesh has no such member.
		const maintainsSilences = this.notified().length > 0 || mesh.notifiers.length === 0;
		if (mesh.synced && maintainsSilences) this.silences.update(mesh);
		const isHeartbeatDue = clock.now() >= this.#heartbeatMs;
		if (isHeartbeatDue) this.#heartbeatMs = clock.now() + this.#config.heartbeatMs;
		this.#reportFailures();
		await Promise.all(
			this.#channels.map(async (channel) => {
				const { notifier, receiver } = channel;
				// A node that pages nobody must not keep the dead man's switch quiet either.
				if (!maySend(receiver.id)) return;
				if (notifier === undefined && isHeartbeatDue) await this.#send(channel, []);
				const isOwnFailure = ({ code, subject }: Incident): boolean =>
					code === 'alert-delivery' && subject === receiver.label;
				const incidents = mesh.incidents.filter((one) => isNotifiable(one) && !isOwnFailure(one));
				if (mesh.synced) await notifier?.tick({ ...mesh, incidents });
			}),
		);
	}

	/** Raises `alert-delivery` for each receiver that keeps failing. The next pass treats it like any other alarm. */
	#reportFailures(): void {
		const failing = this.#channels.filter(
			({ failures, notifier }) => failures >= limits.alertFailures && (notifier?.isFailing ?? true),
		);
		const facts = failing.map(({ row }) => [row.receiver, { reason: row.error ?? '' }] as const);
		this.#options.alarms.replace('alert-delivery', new Map(facts));
	}

	async #send(channel: Channel, notifications: readonly Notification[]): Promise<string | null> {
		const { clock, metrics, latest } = this.#options;
		const { kind, label } = channel.receiver;
		const error = await channel.receiver.send(notifications.map((one) => withVerdicts(one, latest())));
		metrics.count('poster_alert_requests_total', { kind, outcome: error === null ? 'ok' : 'failed' });
		if (error === null) channel.sendError.succeeded();
		else channel.sendError.failed(error, { receiver: label, reason: error });
		channel.failures = error === null ? 0 : channel.failures + 1;
		channel.row = { ...channel.row, error, ...(error === null && { deliveredWallMs: clock.wallMs() }) };
		return error;
	}
}

function noReceiver(notifiers: readonly string[]): PosterError {
	const elsewhere = notifiers.length === 0 ? '' : ` Or run this command on ${notifiers.join(' or ')}.`;
	return new PosterError('alerts-off', 'this node has no alert receiver', {
		advice: `Set webhook or alertmanager under [alerts] in config.toml and run \`poster-node reload\`.${elsewhere}`,
	});
}
