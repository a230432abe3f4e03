/**
 * Removes secrets from settings and reports that leave the machine. It hides more than `safeLines` does in the log.
 *
 * Pass the config through `option` first, which hides its secrets and remembers them. `json` then removes the same
 * texts wherever a report quotes them.
 *
 * Example: the webhook https://hooks.example.net/T0123456789 is shown with its server alone. If an error in the report
 * quotes T0123456789, that is hidden too.
 */
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import { HIDDEN, safeLines } from '../../../../text/safe-text.ts';
import { redact } from '../load/issues.ts';
import { isTable } from '../load/normalize.ts';
import { ENDPOINT_OPTIONS, ENV_REFERENCE } from '../schema/adapters.ts';

const URLS = /\b[a-z][a-z\d+.-]{0,15}:\/\/[^\s"'`<>]*[^\s"'`<>.,:;)]/gi;
const STANDARD_PATH = /^(\/rpc\/v\d|\/ipfs)?\/?$/;
const URL_OPTIONS = ['webhook', 'alertmanager', 'heartbeat', 'sources'];
/**
 * A part of a URL or an argument counts as a possible secret from 8 characters if it has a digit, and otherwise from
 * 16. Hiding plain words such as "services" would garble other text.
 */
const KEY_LIKE = /^(?=.*\d).{8,}$|^.{16,}$/;
const SHORTEST_PASSWORD = 4;

export class Redaction {
	readonly #secrets = new Set<string>();

	/** Hides this exact text from now on. */
	add(secret: string): void {
		if (secret.length >= SHORTEST_PASSWORD) this.#secrets.add(secret);
	}

	/** Hides the parts of a URL from now on, because an error or a server's answer can quote one alone. */
	addUrl(text: string): void {
		const url = URL.parse(text.includes('://') ? text : `http://${text}`);
		if (url === null) {
			this.add(text);
			return;
		}
		const parts = `${url.pathname}${url.search}${url.hash}`.split(/[/?#&=]/).filter((part) => KEY_LIKE.test(part));
		for (const part of [url.password || url.username, ...parts]) {
			this.add(part);
			// The same part with its percent escapes decoded.
			this.add(new URLSearchParams(`part=${part.replaceAll('+', '%2B')}`).get('part') ?? '');
		}
	}

	/** Returns the value of a `Config` option without its secrets, and hides those in all later text. */
	option(name: string, value: unknown): unknown {
		if (Array.isArray(value)) return this.#listOption(name, value);
		if (typeof value === 'string') return this.#textOption(name, value);
		if (!isTable(value)) return value;
		if (ENDPOINT_OPTIONS.includes(name))
			return { url: this.option(name, value['url']), tokenFile: this.option('tokenFile', value['tokenFile']) };
		return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, this.option(key, item)]));
	}

	#listOption(name: string, items: readonly unknown[]): unknown {
		if (name === 'env')
			return Object.fromEntries((items as [string, string][]).map(([key, text]) => [key, this.#hideWhole(text)]));
		// Of a command, only the program is shown.
		const isCommand = name === 'worker' || name === 'gpuWorker';
		if (isCommand) return items.map((word, index) => (index === 0 ? word : this.#hideWhole(word as string)));
		return items.map((item) => this.option(name, item));
	}

	#textOption(name: string, value: string): string {
		if (name === 'args') return this.#hideWhole(value);
		// The secret itself is sometimes pasted in place of its file.
		if (/(token|Secret)File$/.test(name)) return redact(value);
		if (ENDPOINT_OPTIONS.includes(name) && !ENV_REFERENCE.test(value)) return this.#endpoint(name, value);
		if (!URL_OPTIONS.includes(name) || !value.includes('://')) return safeLines(value);
		this.addUrl(value);
		return redactUrl(value);
	}

	/** Cleans every string of a JSON value. */
	json(value: unknown): unknown {
		// The longest first, because one secret can contain another.
		const secrets = [...this.#secrets].sort((a, b) => b.length - a.length);
		const text = (raw: string): string =>
			secrets.reduce((shown, secret) => shown.replaceAll(secret, HIDDEN), safeLines(raw.replace(URLS, redactUrl)));
		const clean = (item: unknown): unknown => {
			if (typeof item === 'string') return text(item);
			if (Array.isArray(item)) return item.map(clean);
			return isTable(item) ? Object.fromEntries(Object.entries(item).map(([k, v]) => [text(k), clean(v)])) : item;
		};
		return clean(value);
	}

	#endpoint(name: string, value: string): string {
		const { href, token } = parseApiInfo(value, ['url', 'fullNodes'].includes(name) ? 'v1' : 'v0');
		this.addUrl(href);
		this.add(token ?? '');
		return `${token === undefined ? '' : `${HIDDEN}:`}${redactUrl(href)}`;
	}

	/** Nothing tells which arguments and variables of another program are secret. */
	#hideWhole(text: string): string {
		for (const part of text.split('=')) if (KEY_LIKE.test(part) && !/^[-/]/.test(part)) this.add(part);
		return HIDDEN;
	}
}

/** Keeps the server. Webhooks and hosted full nodes have their keys in the path or the query. */
function redactUrl(text: string): string {
	const url = URL.parse(text);
	if (url === null) return HIDDEN;
	const isPlain = STANDARD_PATH.test(url.pathname) && url.search + url.hash === '';
	return `${url.protocol}//${url.host}${isPlain ? url.pathname.replace(/^\/$/, '') : `/${HIDDEN}`}`;
}
