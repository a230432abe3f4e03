/**
 * Builds the request bodies of webhooks. The service is recognized by the path of the URL, so it also works behind a
 * proxy.
 *
 * Invariant: a chat message stays within its service's size limit, and a path or a name in it cannot add markup.
 *
 * Example: a URL that ends in /bot123:abc/sendMessage?chat_id=7 is Telegram's, and gets `{ chat_id: '7', text:
 * 'poster-node [critical] …' }`. A URL of no known service gets the incident as JSON.
 */

import { createHmac } from 'node:crypto';
import { shorten } from '../../../text/fix.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import type { Verdict } from '../verdict/api.ts';
import { bodyLines, FIX_LABEL, type Notification, notificationText } from './notification.ts';

export interface FormatContext {
	readonly network: string;
	readonly wallMs: number;
	/** The values in the URL's query and fragment. */
	readonly settings: URLSearchParams;
}

export interface WebhookRequest {
	readonly body: object;
	/** Added to the URL's query. */
	readonly query?: Readonly<Record<string, string>>;
}

interface Format {
	readonly path: RegExp;
	/** A setting without which the service refuses every request, and how to add it. */
	readonly requires?: { readonly setting: string; readonly example: string };
	/** The pause after each request. It leaves room below the service's rate limit for a second sender. */
	readonly pauseMs?: number;
	readonly requests: (notification: Notification, context: FormatContext) => readonly WebhookRequest[];
}

/** The longest texts that the services accept, or less. Some count characters, which take at least a byte each. */
const TEXT_BYTES = { pagerDutySummary: 1_024, discord: 1_990, weCom: 2_048, others: 4_096 };
/** The JSON of a plain webhook. It leaves room below 100 KB for the lists' keys and commas. */
const PLAIN_BYTES = 96_000;
/**
 * DingTalk, WeCom and Telegram's groups allow 20 messages a minute, and a Discord channel 30. The others allow one a
 * second.
 */
const SLOW_PAUSE_MS = 4_000;
const FAST_PAUSE_MS = 1_500;
const SHORTENED = '\n`poster-node alerts show --all` prints the rest.';
/** The part of a shortened message that its fix may take. */
const FIX_SHARE = 0.8;

const FORMATS: readonly Format[] = [
	{
		path: /\/v2\/enqueue$/,
		requires: { setting: 'routing_key', example: '#routing_key=KEY' },
		pauseMs: FAST_PAUSE_MS,
		requests: pagerDuty,
	},
	{
		path: /\/bot\d+:[\w-]+\/sendMessage$/i,
		requires: { setting: 'chat_id', example: '?chat_id=ID' },
		pauseMs: SLOW_PAUSE_MS,
		requests: telegram,
	},
	{ path: /\/services\/T\w+\/B\w+\/\w+$/, pauseMs: FAST_PAUSE_MS, requests: slack },
	{ path: /\/api(\/v\d+)?\/webhooks\/\d+\/[\w-]+$/, pauseMs: SLOW_PAUSE_MS, requests: discord },
	{ path: /\/open-apis\/bot\/v2\/hook\/[\w-]+$/, pauseMs: FAST_PAUSE_MS, requests: feishu },
	{ path: /\/robot\/send$/, pauseMs: SLOW_PAUSE_MS, requests: dingTalk },
	{ path: /\/cgi-bin\/webhook\/send$/, pauseMs: SLOW_PAUSE_MS, requests: weCom },
];

export function formatOf({ pathname }: URL): Omit<Format, 'path'> {
	return FORMATS.find(({ path }) => path.test(pathname.replace(/\/+$/, ''))) ?? { requests: plain };
}

export const timestamp = (wallMs: number): string => new Date(wallMs).toISOString();

/**
 * Receivers rely on every field that a release has sent, so a new field of `Incident` or `Verdict` is sent only if it
 * is listed here.
 */
// biome-ignore format: a list
const INCIDENT_FIELDS: readonly (keyof Incident)[] = [
	'id', 'code', 'subject', 'component', 'severity', 'raisedSeverity', 'nodes', 'summary', 'title', 'detail', 'fix', 'fleetFix',
	'miners', 'node', 'site', 'ownSite', 'path', 'error', 'deadline', 'count', 'outage', 'powerBytes', 'epochsLeft', 'omitted',
	'endangers', 'graceEpochs', 'causedBy', 'silenced',
];

// biome-ignore format: a list
const VERDICT_FIELDS: readonly (keyof Verdict)[] = [
	'miner', 'state', 'cause', 'reason', 'advice', 'powerBytes', 'epochsLeft', 'leftMs', 'evidenceAgeMs', 'requestsOnly',
	'awaitsRequest', 'despite', 'rescue', 'fallback', 'causes', 'warnings',
];

const pick = <T extends object>(value: T, keys: readonly (keyof T)[]): object =>
	Object.fromEntries(keys.filter((key) => key in value).map((key) => [key, value[key]]));

/**
 * Many receivers refuse a body of over 100 KB, and the two lists of a large outage take several times that. So they are
 * shortened, and the body counts what they lack. The text and the figures still cover everything.
 */
function plain(notification: Notification, { network, wallMs }: FormatContext): readonly WebhookRequest[] {
	const { status, incident, consequences = [], verdicts = [] } = notification;
	const body = {
		status,
		...pick(incident, INCIDENT_FIELDS),
		network,
		startsAt: timestamp(incident.sinceWallMs),
		endsAt: status === 'firing' ? null : timestamp(wallMs),
		text: notificationText(notification),
	};
	const roomBeside = (...parts: object[]): number => PLAIN_BYTES - Buffer.byteLength(JSON.stringify(parts));
	const allVerdicts = verdicts.map((one) => pick(one, VERDICT_FIELDS));
	const sentVerdicts = fitStatement(allVerdicts, roomBeside(body));
	const allConsequences = consequences.map((one) => pick(one, INCIDENT_FIELDS));
	const sentConsequences = fitStatement(allConsequences, roomBeside(body, sentVerdicts));
	const unlisted = verdicts.length - sentVerdicts.length + consequences.length - sentConsequences.length;
	return [
		{ body: { ...body, consequences: sentConsequences, verdicts: sentVerdicts, ...(unlisted > 0 && { unlisted }) } },
	];
}

/**
 * Uses the Events API v2. PagerDuty pages nobody for a trigger whose alert is already open. So a warning that turns
 * critical gets an alert of its own, and any other repeat first resolves the open alert.
 */
function pagerDuty(notification: Notification, { network, settings }: FormatContext): readonly WebhookRequest[] {
	const { id, code, severity, node, nodes, fix, sinceWallMs } = notification.incident;
	const event = (action: string, level: string): object => ({
		routing_key: settings.get('routing_key'),
		event_action: action,
		dedup_key: `poster-node/${network}/${id}/${level}`,
	});
	if (notification.status === 'resolved') {
		return ['critical', 'warning'].map((level) => ({ body: event('resolve', level) }));
	}
	const payload = {
		summary: firstBytes(headline(notification.incident), TEXT_BYTES.pagerDutySummary),
		source: node ?? nodes[0] ?? network,
		severity,
		timestamp: timestamp(sinceWallMs),
		class: code,
		custom_details: { description: bodyLines(notification).join('\n'), fix },
	};
	const ended = notification.isRepeat ? [{ body: event('resolve', severity) }] : [];
	return [...ended, { body: { ...event('trigger', severity), payload } }];
}

/** Without `parse_mode`, Telegram interprets no markup. */
function telegram(notification: Notification, { settings }: FormatContext): readonly WebhookRequest[] {
	return [{ body: { chat_id: settings.get('chat_id'), text: fit(chatText(notification), TEXT_BYTES.others) } }];
}

/** Slack interprets `<!channel>` and `<URL|label>` even without `mrkdwn`. */
function slack(notification: Notification): readonly WebhookRequest[] {
	const shown = fit(chatText(notification), TEXT_BYTES.others);
	const text = shown.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
	return [{ body: { text, mrkdwn: false } }];
}

/**
 * A code block keeps Markdown from applying. Without `wait`, Discord reports success before it has saved the message.
 */
function discord(notification: Notification): readonly WebhookRequest[] {
	const text = fit(chatText(notification).replace(/`(?=`)/g, '` '), TEXT_BYTES.discord);
	return [{ body: { content: `\`\`\`\n${text}\n\`\`\``, allowed_mentions: { parse: [] } }, query: { wait: 'true' } }];
}

/** Feishu and Lark sign the empty string, with the time and the secret as the key. */
function feishu(notification: Notification, { wallMs, settings }: FormatContext): readonly WebhookRequest[] {
	const secret = settings.get('secret');
	const seconds = String(Math.floor(wallMs / 1000));
	const signature = secret === null ? {} : { timestamp: seconds, sign: hmac(`${seconds}\n${secret}`, '') };
	return [{ body: { ...signature, msg_type: 'text', content: { text: untagged(notification, TEXT_BYTES.others) } } }];
}

function dingTalk(notification: Notification, { wallMs, settings }: FormatContext): readonly WebhookRequest[] {
	const secret = settings.get('secret');
	const query = secret === null ? {} : { timestamp: String(wallMs), sign: hmac(secret, `${wallMs}\n${secret}`) };
	const content = fit(chatText(notification), TEXT_BYTES.others);
	return [{ body: { msgtype: 'text', text: { content } }, query }];
}

function weCom(notification: Notification): readonly WebhookRequest[] {
	return [{ body: { msgtype: 'text', text: { content: untagged(notification, TEXT_BYTES.weCom) } } }];
}

/** A bot with a keyword filter needs a word that is in every message. */
function chatText(notification: Notification): string {
	return `poster-node ${notificationText(notification)}`;
}

function hmac(key: string, text: string): string {
	return createHmac('sha256', key).update(text).digest('base64');
}

/** Feishu and WeCom mention users by tags, and have no escape for them. A space after `<` breaks the tag. */
function untagged(notification: Notification, bytes: number): string {
	return fit(chatText(notification).replace(/<(?=\S)/g, '< '), bytes);
}

/** Shortens a long message. The fix gets its room first, then the lines before it, and then the details. */
function fit(text: string, bytes: number): string {
	if (Buffer.byteLength(text) <= bytes) return text;
	const room = bytes - Buffer.byteLength(SHORTENED);
	const fixLine = text.split('\n').find((line) => line.startsWith(FIX_LABEL)) ?? '';
	const fixBytes = Math.min(Buffer.byteLength(`\n${fixLine}…`), Math.floor(room * FIX_SHARE));
	const fixStart = Math.max(0, text.indexOf(`\n${FIX_LABEL}`));
	const head = shortenToBytes(text.slice(0, fixStart), room - fixBytes);
	return head + shortenToBytes(text.slice(fixStart), room - Buffer.byteLength(head)) + SHORTENED;
}

function shortenToBytes(text: string, bytes: number): string {
	if (Buffer.byteLength(text) <= bytes) return text;
	// The mark of the cut replaces the last character, and takes up to two bytes more.
	return shorten(text, firstBytes(text, bytes - 2).length);
}

function firstBytes(text: string, bytes: number): string {
	return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read);
}
