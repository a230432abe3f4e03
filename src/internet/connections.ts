/**
 * The HTTP setup for servers that may be far away: sources of parameters, receivers of notifications and full nodes.
 *
 * Node's defaults suit a server nearby. They are changed here and not by flags, so that they hold however the process
 * was started. proxy-rules.ts chooses the proxy.
 */
import { X509Certificate } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { Agent, type RequestOptions } from 'node:https';
import { type Socket, setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import { delimiter, resolve } from 'node:path';
import type { Duplex } from 'node:stream';
import { type ConnectionOptions, connect, getCACertificates, setDefaultCACertificates } from 'node:tls';
import type { Dispatcher, Agent as FetchAgent } from 'undici';
import { limits } from '../domain/limits.ts';
import { ProxyError, proxyFor, proxyUrl } from './proxy-rules.ts';

/**
 * Node tries a host's addresses in turn, and by default abandons each but the last after 250 ms. If the last is an IPv6
 * address to which we have no route, a more distant server is never reached. This time also covers one lost packet.
 */
const ADDRESS_ATTEMPT_MS = 2_000;
/** `timeout` closes an idle connection, and bounds the wait for a proxy's tunnel. It does not limit a request. */
const TUNNELS = { keepAlive: true, timeout: 10_000 };

setDefaultAutoSelectFamilyAttemptTimeout(ADDRESS_ATTEMPT_MS);

let hasSystemAuthorities = false;

/** Node trusts only its own list and NODE_EXTRA_CA_CERTS. Reading the system's is slow, so it waits for the first use. */
function trustSystemAuthorities(): void {
	if (hasSystemAuthorities) return;
	// OpenSSL and Go read SSL_CERT_DIR as a list, and Node takes it for the name of one folder.
	const folders = process.env['SSL_CERT_DIR']?.split(delimiter) ?? [];
	const listed = folders.length > 1 ? folders.filter(Boolean).flatMap(certificatesIn) : [];
	setDefaultCACertificates([...getCACertificates('default'), ...getCACertificates('system'), ...listed]);
	hasSystemAuthorities = true;
}

/** Like OpenSSL, this passes over a file that it cannot use. */
function certificatesIn(folder: string): readonly string[] {
	return globSync('*', { cwd: folder }).flatMap((name) => {
		try {
			const blocks = readFileSync(resolve(folder, name), 'utf8').split(/(?=-----BEGIN CERTIFICATE)/);
			return blocks
				.filter((block) => block.startsWith('-----BEGIN CERT'))
				.map((pem) => String(new X509Certificate(pem)));
		} catch {
			return [];
		}
	});
}

/** A redirect can lead to another scheme or host, so `choose` is asked for each request. */
export async function fetchThroughProxy(
	url: string | URL,
	init: RequestInit,
	timeouts: Pick<FetchAgent.Options, 'connectTimeout' | 'headersTimeout' | 'bodyTimeout'>,
	choose = proxyFor,
): Promise<Response> {
	trustSystemAuthorities();
	const undici = await import('undici');
	let proxy: string | undefined;
	const route: Dispatcher.DispatcherComposeInterceptor = (direct) => (request, handler) => {
		// Over HTTP/2, undici has 256 KiB in flight. That allows about 1 MB/s from a server that is 100 ms away.
		const options = { ...request, ...timeouts, allowH2: false };
		proxy = choose(new URL(String(request.origin)));
		if (proxy === undefined) return direct(options, handler);
		// The client asks the proxy for a tunnel.
		const clientFactory = (origin: URL, pool: object): Dispatcher => new undici.Pool(origin, { ...pool, ...timeouts });
		return new undici.ProxyAgent({ uri: proxyUrl(proxy), ...timeouts, clientFactory }).dispatch(options, handler);
	};
	const dispatcher = new undici.Agent(timeouts).compose(route);
	const response = await undici.fetch(url, { ...(init as object), dispatcher }).catch((error: Error) => {
		init.signal?.throwIfAborted();
		throw withProxy(error, proxy);
	});
	return response as unknown as Response;
}

/**
 * Uses the proxy only if the direct connection fails, because a proxy for downloads may not reach a receiver on the
 * LAN. A firewall may drop the packets silently, so the direct connection gets only half of the request's time.
 *
 * Unlike Go, this tries HTTP_PROXY for an HTTPS receiver too, because the page would otherwise be lost.
 */
export async function fetchReceiver(url: URL, init: RequestInit): Promise<Response> {
	trustSystemAuthorities();
	const proxy = proxyFor(url) ?? proxyFor(url, 'HTTP_PROXY');
	// Node's own client loads no file, so it can also report a dead system disk. But that variable gives it a proxy.
	if (proxy === undefined && !process.env['NODE_USE_ENV_PROXY']) return fetch(url, init);
	if (proxy === undefined) return fetchThroughProxy(url, init, {}, () => undefined);
	const direct = fetchThroughProxy(url, init, { connectTimeout: limits.alertRequestMs / 2 }, () => undefined);
	return direct.catch(() => fetchThroughProxy(url, init, {}, () => proxy));
}

/** With NODE_USE_ENV_PROXY, Node's own agent would use a proxy by its own rules. */
const directAgent = new Agent({ keepAlive: true, timeout: 5_000 });
/** One agent for each proxy's URL, so that calls share their tunnels. */
const tunnelAgents = new Map<string, Agent>();

/**
 * How a request of node:https or a WebSocket reaches a server. Only TLS goes through a proxy, which would otherwise see
 * the token. Throws `ProxyError`.
 */
export function routeTo(url: string, mayUseProxy = true): { readonly agent?: Agent; readonly proxy?: string } {
	const target = new URL(url.replace(/^ws/, 'http'));
	if (target.protocol !== 'https:') return {};
	trustSystemAuthorities();
	const proxy = mayUseProxy ? proxyFor(target) : undefined;
	if (proxy === undefined) return { agent: directAgent };
	const uri = proxyUrl(proxy);
	const agent =
		tunnelAgents.get(uri) ??
		(uri.startsWith('socks') ? new SocksAgent(uri) : new Agent({ ...TUNNELS, proxyEnv: { HTTPS_PROXY: uri } }));
	tunnelAgents.set(uri, agent);
	return { agent, proxy };
}

/** Node's agent knows only HTTP proxies, so this one gets its tunnels from undici's SOCKS client. */
class SocksAgent extends Agent {
	readonly #uri: string;

	constructor(uri: string) {
		super(TUNNELS);
		this.#uri = uri;
	}

	override createConnection(options: RequestOptions, done: (error: Error | null, stream: Duplex) => void): undefined {
		this.#open(options).then((stream) => done(null, stream), done as (error: Error) => void);
	}

	async #open(options: RequestOptions): Promise<Duplex> {
		const { Socks5ProxyAgent } = await import('undici');
		const client = new Socks5ProxyAgent(this.#uri) as unknown as SocksClient;
		const socket = await client.createSocks5Connection(String(options.host), Number(options.port));
		return connect({ ...(options as ConnectionOptions), socket });
	}
}

/** undici's types leave this method out. */
interface SocksClient {
	createSocks5Connection(host: string, port: number): Promise<Socket>;
}

/** Adds the name of the proxy's variable to the error of a connection, if it used one. */
export function withProxy(error: Error, proxy: string | undefined): Error {
	if (proxy === undefined) return error;
	const cause = error.cause instanceof Error ? error.cause : error;
	return cause instanceof ProxyError ? cause : new ProxyError(proxy, `${failureOf(error)} (${proxy} is set)`, cause);
}

/** Why a connection failed. `fetch` wraps its errors, and a host with several addresses fails with one for each. */
export function failureOf(error: Error): string {
	if (error instanceof AggregateError) return error.errors.map(failureOf).join(', ');
	if (error.cause instanceof Error && !(error instanceof ProxyError)) return failureOf(error.cause);
	// Node advises one of its own flags, which our command does not take.
	return error.message.replace(/;[^;]*--use-system-ca.*/, "; add its certificate authority to the system's store");
}
