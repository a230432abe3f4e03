/** API endpoints and tokens, as Lotus prints and stores them (`cli/util/apiinfo.go`). No message quotes the input. */

import { badValue, parseList, unquote } from '../../input/values.ts';
import { containsCredential, registerSecret } from '../../text/safe-text.ts';

const EXPECTED =
	'expected a URL such as "ws://127.0.0.1:1234/rpc/v1", or the output of `lotus auth api-info --perm read`';
const MULTIADDR = /^\/(?:ip[46]|dns[46]?)\/([^/]+)\/tcp\/(\d+)((?:\/(?:tls|https?|wss?))*)\/?$/i;
const HOST_PORT = /^([\w.-]+|\[[\da-f:]+\]):\d+(\/|$)/i;
const SCHEME = /^[a-z]+:\/\//i;

export interface ApiInfo {
	/** The HTTP URL for requests, without the token. */
	readonly href: string;
	/** The URL for logs and errors. It hides a nonstandard path, where hosted providers put API keys. */
	readonly label: string;
	readonly token?: string;
}

/**
 * Accepts `[NAME_API_INFO=][TOKEN:]ADDRESS`, where the address is a multiaddr, a URL or `host:port`. A full node serves
 * `v1` and a miner serves `v0`. Throws `bad-value`.
 */
export function parseApiInfo(text: string, version: 'v0' | 'v1' = 'v1'): ApiInfo {
	const [info = '', ...more] = splitApiInfos(text);
	if (more.length > 0) throw badValue('expected one endpoint, but found a list');
	const colon = info.startsWith('/') || SCHEME.test(info) || HOST_PORT.test(info) ? -1 : info.indexOf(':');
	const url = parseUrl(info.slice(colon + 1).trim());
	const token = colon > 0 ? info.slice(0, colon) : url.searchParams.get('token');
	url.searchParams.delete('token');
	if (url.search !== '' || url.username !== '' || url.password !== '') {
		throw badValue(`a user name, password or query is not supported; ${EXPECTED}`);
	}
	// A repo's `api` file holds the listen address.
	if (url.hostname === '0.0.0.0') url.hostname = '127.0.0.1';
	if (url.hostname === '[::]') url.hostname = '[::1]';
	const standard = /^(?:\/rpc(?:\/(v\d))?)?\/?$/.exec(url.pathname);
	if (standard !== null) url.pathname = `/rpc/${standard[1] ?? version}`;
	// A full node's v0 API takes other parameters, and its v2 API lacks most methods.
	if (version === 'v1') url.pathname = url.pathname.replace(/\/rpc\/v\d\/?$/, '/rpc/v1');
	const label = url.origin + (standard === null ? '/...' : url.pathname);
	return { href: url.href, label, ...(token !== null && { token: checkedToken(token) }) };
}

/** FULLNODE_API_INFO can list several full nodes. */
export function splitApiInfos(text: string): string[] {
	return parseList(unquote(unquote(text).replace(/^(export\s+)?\w+_API_INFO\s*=/i, '')), ',');
}

/** Accepts a bare token, an Authorization header, or API info with a token. Throws `bad-value`. */
export function parseToken(text: string): string {
	const bare = unquote(text).replace(/^(authorization:\s*)?bearer\s+/i, '');
	return checkedToken(/:\/|:.+:\d+/.test(bare) ? (parseApiInfo(bare).token ?? '') : bare);
}

function checkedToken(token: string): string {
	// An HTTP header cannot carry other characters.
	if (!/^[\x21-\x7e]+$/.test(token))
		throw badValue('expected one token, as `lotus auth create-token --perm read` prints it');
	registerSecret(token);
	return token;
}

/** http and ws name the same server. */
function parseUrl(address: string): URL {
	const [, host, port, layers = ''] = MULTIADDR.exec(address) ?? [];
	let text = HOST_PORT.test(address) ? `http://${address}` : address.replace(/^ws/i, 'http');
	if (host !== undefined) {
		text = `${/tls|https|wss/i.test(layers) ? 'https' : 'http'}://${host.includes(':') ? `[${host}]` : host}:${port}`;
	}
	const url = /^https?:\/\/\S+$/i.test(text) ? URL.parse(text) : null;
	// `ws://TOKEN:/ip4/...` and `TOKEN:1234` parse as URLs whose host is the token.
	if (url === null || /^\/(ip|dns)[46]?\//.test(url.pathname) || containsCredential(text.split(/[/?]/)[2] ?? '')) {
		throw badValue(EXPECTED);
	}
	return url;
}
