/**
 * Makes one HTTP request to a receiver, and says whether it was accepted. Services differ in how they refuse: with an
 * HTTP status, or with HTTP 200 and an error in the body.
 *
 * Invariant: a failure's text has only a status, an error code or the reason why a proxy gave no connection. A response
 * or another error may quote the URL, which can be a secret.
 */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { ProxyError } from '../../../internet/proxy-rules.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Http } from '../../../ports/http.ts';
import { withTimeout } from '../../base/runtime/with-timeout.ts';

/** The longest response body that is searched for a refusal. */
const REFUSAL_BYTES = 16_384;

/** The fields in which chat services report a refusal. A field that is missing or unreadable counts as acceptance. */
const Refusal = z
	.object({
		errcode: z.coerce.number().int().catch(0),
		code: z.coerce.number().int().catch(0),
		ok: z.boolean().catch(true),
	})
	.catch({ errcode: 0, code: 0, ok: true });

/** The seconds to wait, from the body. Discord has them at the top level, and Telegram under `parameters`. */
const seconds = z.object({ retry_after: z.number() }).transform(({ retry_after }) => retry_after);
const RetryAfter = seconds.or(z.object({ parameters: seconds }).transform(({ parameters }) => parameters));

export interface RequestPorts {
	readonly clock: Clock;
	readonly http: Pick<Http, 'fetch'>;
	readonly signal: AbortSignal;
}

/** True if the URL's server gives any HTTP response. Only its origin is sent. */
export function serverAnswers(url: URL, { clock, http, signal }: RequestPorts): Promise<boolean> {
	const head = (timeout: AbortSignal): Promise<Response> =>
		http.fetch(new URL(url.origin), { method: 'HEAD', redirect: 'manual', signal: timeout });
	const response = withTimeout(clock, { signal, timeoutMs: limits.alertRequestMs }, head, 'alert-timeout');
	return response.then(Boolean, () => false);
}

/** Resolves with the cause of a failure, or with null. After an HTTP error, `pause` gets the time to wait. */
export async function request(
	url: URL,
	init: RequestInit,
	{ clock, http, signal }: RequestPorts,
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
		if (error instanceof ProxyError) return `the connection failed, also through the proxy: ${error.message}`;
		const code = (error as { cause?: { code?: string } }).cause?.code;
		return `the connection failed${code === undefined ? '' : ` (${code})`}`;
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

/** The header has seconds or a date (RFC 9110). Zero if the service names no time that we can read. */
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
