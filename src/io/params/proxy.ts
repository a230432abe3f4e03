/**
 * Parameter downloads and requests to the receivers of notifications honour HTTPS_PROXY, HTTP_PROXY and NO_PROXY. No
 * other connection uses a proxy. The rules are those of Lotus, which come from Go's package
 * golang.org/x/net/http/httpproxy. An error names the variable, in its message and in `meta.proxy`.
 */
import { BlockList, isIP } from 'node:net';
import type { Dispatcher } from 'undici';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';

const VARIABLES = ['HTTPS_PROXY', 'HTTP_PROXY'] as const;
/** Go never sends these through a proxy. */
const LOOPBACK = /^(localhost|127\.[\d.]+|::1)$/;
const SCHEMES = ['http:', 'https:', 'socks:', 'socks5:'];

/** A redirect can lead to another scheme or host, so `choose` is asked for each request. */
export async function fetchThroughProxy(url: string | URL, init: RequestInit, choose = proxyFor): Promise<Response> {
	if (!VARIABLES.some(variable)) return fetch(url, init);
	const { Agent, ProxyAgent } = await import('undici');
	let proxy: string | undefined;
	const agent = new Agent().compose((direct) => (request, handler) => {
		proxy = choose(new URL(String(request.origin)));
		return proxy === undefined ? direct(request, handler) : new ProxyAgent(proxyIn(proxy)).dispatch(request, handler);
	});
	return fetchWith(agent, url, init).catch((error: Error) => {
		init.signal?.throwIfAborted();
		if (proxy === undefined) throw error;
		const cause = error.cause instanceof Error ? error.cause : error;
		if (isPosterError(cause)) throw cause;
		throw new PosterError('params-source-failed', `${cause.message} (${proxy} is set)`, { cause, meta: { proxy } });
	});
}

/**
 * Uses the proxy only if the direct connection fails, because a proxy for downloads may not reach a receiver on the
 * LAN. A firewall may drop the packets silently, so the direct connection gets only half of the request's time.
 *
 * Unlike Go, this tries HTTP_PROXY for an HTTPS receiver too, because the page would otherwise be lost.
 */
export async function fetchReceiver(url: URL, init: RequestInit): Promise<Response> {
	const proxy = proxyFor(url) ?? proxyFor(url, 'HTTP_PROXY');
	if (proxy === undefined) return fetch(url, init);
	const { Agent } = await import('undici');
	const direct = new Agent({ connectTimeout: limits.alertRequestMs / 2 });
	return fetchWith(direct, url, init).catch(() => fetchThroughProxy(url, init, () => proxy));
}

async function fetchWith(dispatcher: Dispatcher, url: string | URL, init: object): Promise<Response> {
	const undici = await import('undici');
	return (await undici.fetch(url, { ...init, dispatcher })) as unknown as Response;
}

/** The variable that has the proxy for a URL, spelled as it was set. Undefined for a direct connection. */
export function proxyFor(
	url: URL,
	name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY',
): string | undefined {
	const host = withoutBrackets(url.hostname);
	const port = url.port || (url.protocol === 'https:' ? '443' : '80');
	const entries =
		variable('NO_PROXY')
			.toLowerCase()
			.match(/[^,\s]+/g) ?? [];
	const isExcluded = entries.some((entry) => {
		const [, pattern = entry, onlyPort = port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
		const matches = isIP(host) ? isInRange : isInDomain;
		return entry === '*' || (onlyPort === port && matches(host, withoutBrackets(pattern)));
	});
	return isExcluded || LOOPBACK.test(host) || variable(name) === '' ? undefined : spelling(name);
}

function withoutBrackets(host: string): string {
	return host.replace(/^\[|\]$/g, '');
}

/** `example.net` covers that name and its subdomains. `.example.net` and `*.example.net` cover only the subdomains. */
function isInDomain(host: string, domain: string): boolean {
	return host === domain || host.endsWith(domain.replace(/^(\*?\.)?/, '.'));
}

/** `range` is one address, or has the form 10.0.0.0/8. Any other text covers nothing. */
function isInRange(host: string, range: string): boolean {
	const [family, maxBits] = isIP(host) === 6 ? (['ipv6', 128] as const) : (['ipv4', 32] as const);
	const [, address = range, bits = maxBits] = /^(.*)\/(\d+)$/.exec(range) ?? [];
	const list = new BlockList();
	if (isIP(address) === isIP(host) && Number(bits) <= maxBits) list.addSubnet(address, Number(bits), family);
	return list.check(host, family);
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
function proxyIn(proxy: string): string {
	const text = variable(proxy).replace(/^socks5h:/i, 'socks5:');
	const url = text.includes('://') ? text : `http://${text}`;
	const hasValidEscapes = !/%(?![\da-f]{2})/i.test(url);
	if (hasValidEscapes && SCHEMES.includes(URL.parse(url)?.protocol ?? '')) return url;
	const message = `${proxy} is not a URL such as http://proxy.example.net:3128 or socks5://proxy.example.net:1080`;
	throw new PosterError('params-source-lacks', message, { meta: { proxy } });
}
