/** Full node URLs. Operators paste tokens into them, so no message may quote a URL as it was typed. */

export const ENDPOINT_FORMAT =
	'a URL such as "ws://127.0.0.1:1234/rpc/v1", without credentials or a query; put the token of TOKEN:/ip4/... in a file and set token_file';

export interface EndpointUrl {
	/** The HTTP URL for requests. */
	readonly href: string;
	/** The URL for logs and errors. It hides a nonstandard path, where hosted providers put API keys. */
	readonly label: string;
}

/** Accepts http, https, ws and wss, which name the same server. Returns undefined for anything else. */
export function parseEndpoint(text: string): EndpointUrl | undefined {
	const url = /^(http|ws)s?:/i.test(text) ? URL.parse(text.replace(/^ws/i, 'http')) : null;
	if (url === null || url.search !== '' || url.username !== '' || url.password !== '') return undefined;
	// `ws://TOKEN:/ip4/...` parses as a URL whose host is the token.
	if (/^\/(ip|dns)[46]?\//.test(url.pathname)) return undefined;
	if (url.pathname === '/') url.pathname = '/rpc/v1';
	return { href: url.href, label: url.origin + (/^\/rpc\/v\d$/.test(url.pathname) ? url.pathname : '/...') };
}
