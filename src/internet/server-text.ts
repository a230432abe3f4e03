/** Quotes a server's response in an error. */
import { HIDDEN, safeText } from '../text/safe-text.ts';

/** How much an error quotes. */
export const QUOTED_CHARS = 300;
/** A web page has its title within this many bytes. */
const SEARCHED_BYTES = 16_384;
/** A URL's path or query may have an API key, which a server can echo. Shorter parts are words such as `filecoin`. */
const API_KEY = /[^/?&=]{12,}/g;

export interface Answer {
	readonly status: number;
	/** The Content-Type. */
	readonly type: string;
	readonly location?: string | undefined;
	readonly body?: Uint8Array | undefined;
}

export function isWebPage({ type }: Answer): boolean {
	return type.startsWith('text/html');
}

/** The status of a response to `url`, with the target of a redirect, the title of a web page or the start of the body. */
export function answerText(answer: Answer, url: string): string {
	const { status, location, body } = answer;
	const target = location === undefined ? null : URL.parse(location, url);
	let text = new TextDecoder().decode(body?.subarray(0, SEARCHED_BYTES));
	const title = /<title>([^<]+)/i.exec(text)?.[1]?.trim();
	if (target !== null) text = `a redirect to ${target.origin}${target.pathname}`;
	else if (isWebPage(answer)) text = title ? `the web page "${title}"` : 'a web page';
	const { pathname, search } = new URL(url);
	for (const key of `${pathname}${search}`.match(API_KEY) ?? []) text = text.replaceAll(key, HIDDEN);
	const shown = safeText(text).trim().slice(0, QUOTED_CHARS);
	return shown === '' ? `HTTP ${status}` : `HTTP ${status}: ${shown}`;
}
