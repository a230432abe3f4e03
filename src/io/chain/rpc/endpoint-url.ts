/**
 * Parses the API address and token of a full node or a miner, in the forms in which Lotus prints and stores them
 * (`cli/util/apiinfo.go`). For example, all of these become `http://10.0.0.1:1234/rpc/v1`:
 *
 *     FULLNODE_API_INFO=TOKEN:/ip4/10.0.0.1/tcp/1234/http
 *     ws://10.0.0.1:1234/rpc/v0?token=TOKEN
 *     10.0.0.1:1234
 *
 * The input may hold a token, so no error quotes it.
 */

import { badValue, parseList, unquote } from '../../../input/values.ts';
import { containsCredential, registerSecret } from '../../../text/safe-text.ts';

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
	const startsWithAddress = info.startsWith('/') || SCHEME.test(info) || HOST_PORT.test(info);
	const tokenEnd = startsWithAddress ? -1 : info.indexOf(':');
	const url = parseUrl(info.slice(tokenEnd + 1).trim());
	const token = tokenEnd > 0 ? info.slice(0, tokenEnd) : url.searchParams.get('token');
	url.searchParams.delete('token');
	if (url.search !== '' || url.username !== '' || url.password !== '') {
		throw badValue(`a user name, password or query is not supported; ${EXPECTED}`);
	}
	// A repo's `api` file holds the listen address.
	if (url.hostname === '0.0.0.0') url.hostname = '127.0.0.1';
	if (url.hostname === '[::]') url.hostname = '[::1]';
	// The standard paths are `/`, `/rpc` and `/rpc/vN`.
	const standardPath = /^(?:\/rpc(?:\/(v\d))?)?\/?$/.exec(url.pathname);
	if (standardPath !== null) url.pathname = `/rpc/${standardPath[1] ?? version}`;
	// A full node's v0 API takes other parameters, and its v2 API lacks most methods.
	if (version === 'v1') url.pathname = url.pathname.replace(/\/rpc\/v\d\/?$/, '/rpc/v1');
	const label = url.origin + (standardPath === null ? '/...' : url.pathname);
	return { href: url.href, label, ...(token !== null && { token: checkedToken(token) }) };
}

/** FULLNODE_API_INFO can list several full nodes. */
export function splitApiInfos(text: string): string[] {
	return parseList(unquote(unquote(text).replace(/^(export\s+)?\w+_API_INFO\s*=/i, '')), ',');
}

/** Accepts a bare token, an Authorization header, or API info with a token. Throws `bad-value`. */
export function parseToken(text: string): string {
	const bare = unquote(text).replace(/^(authorization:\s*)?bearer\s+/i, '');
	const hasAddress = /:\/|:.+:\d+/.test(bare);
	return checkedToken(hasAddress ? (parseApiInfo(bare).token ?? '') : bare);
}

function checkedToken(token: string): string {
	// An HTTP header cannot carry other characters.
	if (!/^[\x21-\x7e]+$/.test(token))
		throw badValue('expected one token, as `lotus auth create-token --perm read` prints it');
	registerSecret(token);
	return token;
}

/** Rewrites a multiaddr, `host:port` or a WebSocket URL as an HTTP URL. */
function toHttp(address: string): string {
	const [, host, port, layers = ''] = MULTIADDR.exec(address) ?? [];
	if (host === undefined) return HOST_PORT.test(address) ? `http://${address}` : address.replace(/^ws/i, 'http');
	const scheme = /tls|https|wss/i.test(layers) ? 'https' : 'http';
	return host.includes(':') ? `${scheme}://[${host}]:${port}` : `${scheme}://${host}:${port}`;
}

function parseUrl(address: string): URL {
	const text = toHttp(address);
	const url = /^https?:\/\/\S+$/i.test(text) ? URL.parse(text) : null;
	if (url === null) throw badValue(EXPECTED);
	// `ws://TOKEN:/ip4/...` and `TOKEN:1234` parse as URLs whose host is the token.
	const isPathMultiaddr = /^\/(ip|dns)[46]?\//.test(url.pathname);
	const authority = text.split(/[/?]/)[2] ?? '';
	if (isPathMultiaddr || containsCredential(authority)) throw badValue(EXPECTED);
	return url;
}
