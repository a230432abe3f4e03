/**
 * Turns a URL from the config into a `Receiver` (docs/monitoring.md). There are three kinds:
 *
 * - A webhook gets each notification in the format of its service (webhook-formats.ts).
 * - Alertmanager gets all notifications in one request (alertmanager.ts).
 * - A heartbeat URL gets an empty GET, which shows that this node is alive.
 *
 * Invariant: no label or failure text holds a URL's credentials, path or query, because any of them can be a secret.
 *
 * Example: https://hooks.example/T0KEN has the label "webhook hooks.example". If it answers 429 with `Retry-After:
 * 120`, `send` resolves with "the receiver answered HTTP 429", and `isReady` is false for two minutes.
 */
import { hash } from 'node:crypto';
import { unescape as unescapeUrl } from 'node:querystring';
import { registerSecret } from '../../../text/safe-text.ts';
import { alertmanagerAlert, alertsPath } from './alertmanager.ts';
import type { Notification } from './notification.ts';
import { type RequestPorts, request, serverAnswers } from './receiver-http.ts';
import { formatOf, type WebhookRequest } from './webhook-formats.ts';

/** The longest `Retry-After` that is obeyed. */
const ALERT_RETRY_AFTER_MS = 3_600_000;

export type ReceiverKind = 'webhook' | 'alertmanager' | 'heartbeat';

export interface Receiver {
	readonly kind: ReceiverKind;
	/** The same on all nodes that have this URL. */
	readonly id: string;
	/** The same for two URLs that differ only in what can be a secret: credentials, path or query. */
	readonly server: string;
	/** Names the receiver without its credentials, path or query. */
	readonly label: string;
	/** False while a request would exceed the service's rate limit, or come before the time that it has asked for. */
	isReady(): boolean;
	/** Resolves with true if its server gives any HTTP response. It sends no message and no secret. */
	answers(): Promise<boolean>;
	/** Resolves with the cause of a failure, or with null. A heartbeat takes no notifications. */
	send(notifications: readonly Notification[]): Promise<string | null>;
}

export interface ReceiverOptions extends RequestPorts {
	readonly network: string;
}

/** What a configured address means for the requests. */
interface Destination {
	readonly url: URL;
	readonly headers: Readonly<Record<string, string>>;
	/** The values that a service needs in the body, such as a chat's id or a routing key. */
	readonly settings: URLSearchParams;
}

/** Receivers that share a host are numbered in config order, so that each has its own label. */
export function httpReceivers(kind: ReceiverKind, addresses: readonly string[], options: ReceiverOptions): Receiver[] {
	const all = addresses.map((address) => httpReceiver(kind, address, options));
	return all.map((receiver, index) => {
		const isAmbiguous = all.some((other) => other !== receiver && other.label === receiver.label);
		return isAmbiguous ? { ...receiver, label: `${receiver.label} #${index + 1}` } : receiver;
	});
}

export function httpReceiver(kind: ReceiverKind, address: string, options: ReceiverOptions): Receiver {
	const { clock, network } = options;
	const { url, headers, settings } = parseDestination(kind, address);
	const { requires, requests, pauseMs = 0 } = formatOf(url);

	// The earliest time of the next request. The service's rate limit and its `Retry-After` move it on.
	let readyMs = 0;
	const pause = (ms: number): void => {
		readyMs = Math.max(readyMs, clock.now() + Math.min(ms, ALERT_RETRY_AFTER_MS));
	};

	const post = ({ body, query = {} }: WebhookRequest): Promise<string | null> => {
		const target = new URL(url);
		for (const [name, value] of Object.entries(query)) target.searchParams.set(name, value);
		pause(pauseMs);
		return request(target, { method: 'POST', headers, body: JSON.stringify(body) }, options, pause);
	};

	const send: Receiver['send'] = async (notifications) => {
		if (kind === 'heartbeat') return request(url, { headers }, options, pause);
		const context = { network, wallMs: clock.wallMs(), settings };
		if (kind === 'alertmanager') return post({ body: notifications.map((one) => alertmanagerAlert(one, context)) });
		if (requires !== undefined && !settings.get(requires.setting)) return `its URL must end with ${requires.example}`;
		for (const webhookRequest of notifications.flatMap((one) => requests(one, context))) {
			const failure = await post(webhookRequest);
			if (failure !== null) return failure;
		}
		return null;
	};

	const label = `${kind} ${url.host}`;
	return {
		kind,
		id: hash('sha256', `${kind} ${url.href}`).slice(0, 16),
		server: label,
		label,
		isReady: () => clock.now() >= readyMs,
		answers: () => serverAnswers(url, options),
		send,
	};
}

/** It also registers the secrets in the address, so that no log line can show them. */
function parseDestination(kind: ReceiverKind, address: string): Destination {
	const url = new URL(address);
	if (url.href !== `${url.origin}/`) registerSecret(address);
	if (kind === 'alertmanager') url.pathname = alertsPath(url.pathname);

	const headers: Record<string, string> = { 'content-type': 'application/json', 'user-agent': 'poster-node' };
	// `fetch` refuses a URL with credentials, so they move into a header.
	if (url.username !== '' || url.password !== '') {
		const credentials = unescapeUrl(`${url.username}:${url.password}`);
		headers['authorization'] = `Basic ${Buffer.from(credentials).toString('base64')}`;
		url.username = '';
		url.password = '';
	}

	// A setting that must stay out of the URL follows its `#`, because `fetch` never sends that part. A key may contain a
	// plus sign, which `URLSearchParams` would read as a space.
	const fragment = new URLSearchParams(url.hash.slice(1).replaceAll('+', '%2B'));
	for (const secret of fragment.values()) registerSecret(secret);
	return { url, headers, settings: new URLSearchParams([...fragment, ...url.searchParams]) };
}
