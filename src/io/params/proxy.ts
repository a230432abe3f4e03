/**
 * Parameter downloads and requests to the receivers of notifications honour HTTPS_PROXY, HTTP_PROXY and NO_PROXY. No
 * other connection uses a proxy. The variables take the forms that Lotus takes, which are those of Go's package
 * golang.org/x/net/http/httpproxy. An error names the variable, in its message and in `meta.proxy`.
 */
import { BlockList, isIP } from 'node:net';
import type { Dispatcher } from 'undici';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';

const VARIABLES = ['HTTPS_PROXY', 'HTTP_PROXY'] as const;
/** Go never sends these through a proxy. */
const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;
const SCHEMES = ['http:', 'https:', 'socks:', 'socks5:'];

export async function fetchThroughProxy(url: string | URL, init: RequestInit): Promise<Response> {
	if (!mayUseProxy(url)) return fetch(url, init);
	const [httpsProxy = '', httpProxy = ''] = VARIABLES.map(proxyIn);
	const { EnvHttpProxyAgent } = await import('undici');
	const agent = new EnvHttpProxyAgent({ httpProxy, httpsProxy, noProxy: variable('NO_PROXY') });
	return fetchWith(agent, url, init).catch((error: Error) => {
		init.signal?.throwIfAborted();
		const usesHttpProxy = httpProxy !== '' && (httpsProxy === '' || new URL(url).protocol === 'http:');
		const proxy = spelling(usesHttpProxy ? 'HTTP_PROXY' : 'HTTPS_PROXY');
		const cause = error.cause instanceof Error ? error.cause : error;
		throw new PosterError('params-source-failed', `${cause.message} (${proxy} is set)`, { cause, meta: { proxy } });
	});
}

/**
 * Uses the proxy only if the direct connection fails, because a proxy for downloads may not reach a receiver on the
 * LAN. A firewall may drop the packets silently, so the direct connection gets only half of the request's time.
 */
export async function fetchReceiver(url: URL, init: RequestInit): Promise<Response> {
	if (!mayUseProxy(url)) return fetch(url, init);
	const { Agent } = await import('undici');
	const direct = new Agent({ connectTimeout: limits.alertRequestMs / 2 });
	return fetchWith(direct, url, init).catch(() => fetchThroughProxy(url, init));
}

async function fetchWith(dispatcher: Dispatcher, url: string | URL, init: object): Promise<Response> {
	const undici = await import('undici');
	return (await undici.fetch(url, { ...init, dispatcher })) as unknown as Response;
}

function mayUseProxy(url: string | URL): boolean {
	const { hostname } = new URL(url);
	return VARIABLES.some(variable) && !LOOPBACK.test(hostname) && !isInExcludedRange(hostname.replace(/^\[|\]$/g, ''));
}

/** undici reads the names and addresses in NO_PROXY, but not a range such as 10.0.0.0/8. */
function isInExcludedRange(host: string): boolean {
	const [family, maxBits] = isIP(host) === 6 ? (['ipv6', 128] as const) : (['ipv4', 32] as const);
	const ranges = new BlockList();
	for (const [, address = '', bits] of variable('NO_PROXY').matchAll(/([\da-f.:]+)\/(\d+)/gi)) {
		if (isIP(address) && isIP(address) === isIP(host) && Number(bits) <= maxBits)
			ranges.addSubnet(address, Number(bits), family);
	}
	return ranges.check(host, family);
}

/** The name in upper case comes first. */
function spelling(name: string): string {
	return process.env[name] ? name : name.toLowerCase();
}

function variable(name: string): string {
	return process.env[spelling(name)]?.trim() ?? '';
}

/**
 * A bare `host:port` is an HTTP proxy. socks5h is socks5, because with both the proxy resolves the names. The value may
 * hold a password, so the error does not quote it.
 */
function proxyIn(name: string): string {
	const text = variable(name).replace(/^socks5h:/i, 'socks5:');
	const url = text === '' || text.includes('://') ? text : `http://${text}`;
	const hasValidEscapes = !/%(?![\da-f]{2})/i.test(url);
	if (url === '' || (hasValidEscapes && SCHEMES.includes(URL.parse(url)?.protocol ?? ''))) return url;
	const proxy = spelling(name);
	const message = `${proxy} is not a URL such as http://proxy.example.net:3128 or socks5://proxy.example.net:1080`;
	throw new PosterError('params-source-lacks', message, { meta: { proxy } });
}
