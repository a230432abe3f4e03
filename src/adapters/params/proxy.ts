/** Downloads honour HTTPS_PROXY, HTTP_PROXY and NO_PROXY, as those of Lotus do. No other connection uses a proxy. */
import { PosterError } from '../../domain/errors.ts';

const VARIABLES = ['HTTPS_PROXY', 'HTTP_PROXY'] as const;
/** Go never sends these through a proxy. */
const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\])$/;

export async function fetchThroughProxy(
	url: string,
	init: { readonly headers: Record<string, string>; readonly signal: AbortSignal },
): Promise<Response> {
	const [httpsProxy = '', httpProxy = ''] = VARIABLES.map(proxyIn);
	if (httpsProxy + httpProxy === '' || LOOPBACK.test(new URL(url).hostname)) return fetch(url, init);
	const undici = await import('undici');
	const dispatcher = new undici.EnvHttpProxyAgent({ httpProxy, httpsProxy });
	return (await undici.fetch(url, { ...init, dispatcher })) as unknown as Response;
}

/** Like Go, accepts either case and a bare `host:port`. The value may hold a password, so the error does not quote it. */
function proxyIn(name: string): string {
	const text = (process.env[name] || process.env[name.toLowerCase()] || '').trim();
	const url = text === '' || text.includes('://') ? text : `http://${text}`;
	if (url === '' || URL.canParse(url)) return url;
	throw new PosterError('params-source-lacks', `${name} is not a URL such as http://proxy.example.net:3128`);
}
