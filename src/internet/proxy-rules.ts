/**
 * Chooses a proxy from HTTPS_PROXY, HTTP_PROXY and NO_PROXY. The rules are those of Lotus, which come from Go's package
 * golang.org/x/net/http/httpproxy.
 */
import { BlockList, isIP } from 'node:net';

/** Go never sends these through a proxy. */
const LOOPBACK = /^(localhost|127\.[\d.]+|::1)$/;
const SCHEMES = ['http:', 'https:', 'socks:', 'socks5:'];

/** A failed connection through a proxy. It has no `cause` if the variable's value is malformed. */
export class ProxyError extends Error {
	readonly variable: string;

	constructor(variable: string, message: string, cause?: Error) {
		super(message, { cause });
		this.variable = variable;
	}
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
export function proxyUrl(proxy: string): string {
	const text = variable(proxy).replace(/^socks5h:/i, 'socks5:');
	const url = text.includes('://') ? text : `http://${text}`;
	const hasValidEscapes = !/%(?![\da-f]{2})/i.test(url);
	const parsed = URL.parse(url);
	// Node's agent ignores a scheme in upper case, which `href` does not have.
	if (hasValidEscapes && parsed !== null && SCHEMES.includes(parsed.protocol)) return parsed.href;
	const message = `${proxy} is not a URL such as http://proxy.example.net:3128 or socks5://proxy.example.net:1080`;
	throw new ProxyError(proxy, message);
}
