/** Compares the addresses under which this machine knows a server. */
import { hostname, networkInterfaces } from 'node:os';
import { parseApiInfo } from './endpoint-url.ts';

/** Takes URLs or API info. All addresses of this machine count as one. */
export function isSameServer(a: string, b: string, interfaces = networkInterfaces()): boolean {
	const addresses = Object.values(interfaces).flatMap((all = []) => all.map(({ address }) => address));
	// A URL has an IPv6 address in brackets.
	const hosts = addresses.map((address) => (address.includes(':') ? `[${address}]` : address));
	const own = ['localhost', '[::1]', hostname().toLowerCase(), ...hosts];
	const serverOf = (text: string): string => {
		const url = new URL(parseApiInfo(text).href);
		return `${own.includes(url.hostname) ? '' : url.hostname}:${url.port}`;
	};
	return serverOf(a) === serverOf(b);
}
