/**
 * Parameter downloads and requests to the receivers of notifications honour HTTPS_PROXY, HTTP_PROXY and NO_PROXY. No
 * other connection uses a proxy.
 */
import type { Dispatcher } from 'undici';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';

const VARIABLES = ['HTTPS_PROXY', 'HTTP_PROXY'] as const;
/** Go never sends these through a proxy. */
const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;

export async function fetchThroughProxy(url: string | URL, init: RequestInit): Promise<Response> {
	if (!mayUseProxy(url)) return fetch(url, init);
	const [httpsProxy = '', httpProxy = ''] = VARIABLES.map(proxyIn);
	const { EnvHttpProxyAgent } = await import('undici');
	return fetchWith(new EnvHttpProxyAgent({ httpProxy, httpsProxy }), url, init);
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
	return VARIABLES.some(variable) && !LOOPBACK.test(new URL(url).hostname);
}

function variable(name: string): string {
	return (process.env[name] || process.env[name.toLowerCase()] || '').trim();
}

/** Like Go, accepts either case and a bare `host:port`. The value may hold a password, so the error does not quote it. */
function proxyIn(name: string): string {
	const text = variable(name);
	const url = text === '' || text.includes('://') ? text : `http://${text}`;
	if (url === '' || URL.canParse(url)) return url;
	throw new PosterError('params-source-lacks', `${name} is not a URL such as http://proxy.example.net:3128`);
}
