/**
 * Makes the HTTP requests to a webhook, to Alertmanager and to a heartbeat URL (docs/monitoring.md).
 *
 * Invariant: no label or failure text holds a URL's credentials, path or query, because any of them can be a secret.
 *
 * Example: https://hooks.example/T0KEN has the label "webhook hooks.example". If it answers 429 with `Retry-After:
 * 120`, `send` resolves with "the receiver answered HTTP 429", and `isReady` is false for two minutes.
 */
import { hash } from 'node:crypto';
import { unescape as unescapeUrl } from 'node:querystring';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Http } from '../../../ports/http.ts';
import { registerSecret } from '../../../text/safe-text.ts';
import { withTimeout } from '../../base/runtime/with-timeout.ts';
import { headline } from '../alarms/incident.ts';
import { bodyLines, type Notification } from './notification.ts';
import { formatOf, timestamp, type WebhookRequest } from './webhook-formats.ts';

/** The longest `Retry-After` that is obeyed. */
const ALERT_RETRY_AFTER_MS = 3_600_000;
/** Alertmanager resolves an alert that is not sent again for this long. */
const ALERT_VALID_MS = 3_600_000;
/** Alertmanager resolves the alert of `alerts test` after this time. */
const ALERT_TEST_MS = 120_000;
/** The longest response body that is searched for a refusal. */
const REFUSAL_BYTES = 16_384;
const ACCEPTED = { errcode: 0, code: 0, ok: true };
const seconds = z.object({ retry_after: z.number() }).transform(({ retry_after }) => retry_after);
/** Telegram and Discord name the pause in the body. */
const RetryAfter = seconds.or(z.object({ parameters: seconds }).transform(({ parameters }) => parameters));
const Refusal = z
	.object({
		errcode: z.coerce.number().int().catch(0),
		code: z.coerce.number().int().catch(0),
		ok: z.boolean().catch(true),
	})
	.catch(ACCEPTED);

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

export interface ReceiverOptions {
	readonly network: string;
	readonly clock: Clock;
	readonly http: Pick<Http, 'fetch'>;
	readonly signal: AbortSignal;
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
	const url = new URL(address);
	const headers: Record<string, string> = { 'content-type': 'application/json', 'user-agent': 'poster-node' };
	if (url.href !== `${url.origin}/`) registerSecret(address);
	// `fetch` refuses a URL with credentials, so they move into a header.
	if (url.username !== '' || url.password !== '') {
		headers['authorization'] =
			`Basic ${Buffer.from(unescapeUrl(`${url.username}:${url.password}`)).toString('base64')}`;
		url.username = '';
		url.password = '';
	}
	if (kind === 'alertmanager') url.pathname = url.pathname.replace(/(\/api\/v[12](\/alerts)?)?\/*$/, '/api/v2/alerts');
	const { requires, requests, pauseMs = 0 } = formatOf(url);
	/** The earliest time of the next request. The service's rate limit and its `Retry-After` move it on. */
	let readyMs = 0;
	const pause = (ms: number): void => {
		readyMs = Math.max(readyMs, options.clock.now() + Math.min(ms, ALERT_RETRY_AFTER_MS));
	};
	const post = (body: object, query: WebhookRequest['query'] = {}): Promise<string | null> => {
		const target = new URL(url);
		for (const [name, value] of Object.entries(query)) target.searchParams.set(name, value);
		pause(pauseMs);
		return request(target, { method: 'POST', headers, body: JSON.stringify(body) }, options, pause);
	};
	// The fragment holds what the service takes outside the URL. `fetch` never sends it.
	const fragment = new URLSearchParams(url.hash.slice(1).replaceAll('+', '%2B'));
	for (const secret of fragment.values()) registerSecret(secret);
	const settings = new URLSearchParams([...fragment, ...url.searchParams]);
	const send: Receiver['send'] = async (notifications) => {
		if (kind === 'heartbeat') return request(url, { headers }, options, pause);
		if (kind === 'alertmanager') return post(notifications.map((one) => alertmanagerAlert(one, options)));
		if (requires !== undefined && !settings.get(requires.setting)) return `its URL must end with ${requires.example}`;
		const context = { network: options.network, wallMs: options.clock.wallMs(), settings };
		for (const { body, query } of notifications.flatMap((one) => requests(one, context))) {
			const failure = await post(body, query);
			if (failure !== null) return failure;
		}
		return null;
	};
	const label = `${kind} ${url.host}`;
	const isReady = (): boolean => options.clock.now() >= readyMs;
	const { clock, http, signal } = options;
	const head = (timeout: AbortSignal) =>
		http.fetch(new URL(url.origin), { method: 'HEAD', redirect: 'manual', signal: timeout });
	const answers = (): Promise<boolean> =>
		withTimeout(clock, { signal, timeoutMs: limits.alertRequestMs }, head, 'alert-timeout').then(Boolean, () => false);
	const id = hash('sha256', `${kind} ${url.href}`).slice(0, 16);
	return { kind, id, server: label, label, isReady, answers, send };
}

/** Returns only a status or an error code, because a response or an error message may quote the URL. */
async function request(
	url: URL,
	init: RequestInit,
	{ clock, http, signal }: ReceiverOptions,
	pause: (ms: number) => void,
): Promise<string | null> {
	const exchange = async (timeout: AbortSignal): Promise<string | null> => {
		// A followed redirect would turn the POST into a GET and lose the notification.
		const response = await http.fetch(url, { ...init, redirect: 'manual', signal: timeout });
		const body = parseJson(await shortBody(response));
		if (response.ok) return init.method === 'POST' ? refusalIn(body) : null;
		pause(retryAfterMs(response.headers.get('retry-after'), body, clock.wallMs()));
		return `the receiver answered HTTP ${response.status}`;
	};
	try {
		return await withTimeout(clock, { signal, timeoutMs: limits.alertRequestMs }, exchange, 'alert-timeout');
	} catch (error) {
		if (isPosterError(error, 'alert-timeout'))
			return `the receiver did not answer within ${limits.alertRequestMs / 1000} s`;
		const code = (error as { cause?: { code?: string } }).cause?.code;
		const proxy = isPosterError(error) && error.meta['proxy'] ? `, also with ${error.meta['proxy']}` : '';
		return `the connection failed${code === undefined ? '' : ` (${code})`}${proxy}`;
	}
}

/**
 * Chat services report a refusal in the body of an HTTP 200. Some other receivers repeat their HTTP status as `code`.
 */
function refusalIn(body: unknown): string | null {
	const { errcode, code, ok } = Refusal.parse(body);
	const isHttpSuccess = code >= 200 && code < 300;
	const errorCode = errcode || (isHttpSuccess ? 0 : code);
	if (errorCode !== 0) return `the receiver refused the notification with code ${errorCode}`;
	return ok ? null : 'the receiver refused the notification';
}

/** The header has seconds or a date (RFC 9110). */
function retryAfterMs(header: string | null, body: unknown, wallMs: number): number {
	if (header === null) return 1000 * (RetryAfter.safeParse(body).data ?? 0);
	return 1000 * Number(header) || Date.parse(header) - wallMs || 0;
}

/** Reads the body. A refusal is short, so a body that is long or breaks off is treated as empty. */
async function shortBody({ body }: Response): Promise<string> {
	let bytes = Buffer.alloc(0);
	try {
		for await (const chunk of body ?? []) {
			bytes = Buffer.concat([bytes, chunk]);
			if (bytes.length > REFUSAL_BYTES) return '';
		}
	} catch {
		return '';
	}
	return bytes.toString();
}

/** https://prometheus.io/docs/alerting/latest/alerts_api. The labels identify the alert, so none names the sender. */
function alertmanagerAlert(notification: Notification, { network, clock }: ReceiverOptions): object {
	const { status, incident, grownTo, updates } = notification;
	const { id, code, subject, severity, scope, nodes, fix, sinceWallMs } = incident;
	const now = clock.wallMs();
	return {
		labels: {
			alertname: code,
			// Alertmanager gives PagerDuty one incident for each group, and the documented route groups by this label.
			id: updates === undefined ? id : `${id}-${updates}`,
			job: 'poster-node',
			network,
			severity,
			subject,
			...(scope === 'node' && { instance: nodes[0] }),
			// Alertmanager notifies again only if a label changes.
			...(grownTo !== undefined && { sectors: String(grownTo) }),
			...(updates !== undefined && { update: String(updates) }),
		},
		annotations: { summary: headline(incident), description: bodyLines(notification).join('\n'), action: fix },
		// The reporter's clock may be ahead, and Alertmanager refuses an alert that ends before it starts.
		startsAt: timestamp(Math.min(sinceWallMs, now)),
		// Nothing resolves a test alert. It must outlive Alertmanager's `group_wait`, 30 s by default.
		endsAt: timestamp(status === 'resolved' ? now : now + (code === 'test' ? ALERT_TEST_MS : ALERT_VALID_MS)),
	};
}
