/** Compares the addresses under which this machine knows a server. */
import { hostname, networkInterfaces } from 'node:os';
import { parseApiInfo } from './endpoint-url.ts';

/** Takes URLs or API info. All addresses of this machine count as one. */
export function isSameServer(a: string, b: string): boolean {
	const interfaces = Object.values(networkInterfaces()).flatMap((all = []) => all);
	const own = ['localhost', '[::1]', hostname().toLowerCase(), ...interfaces.map(({ address }) => address)];
	const serverOf = (text: string): string => {
		const url = new URL(parseApiInfo(text).href);
		return `${own.includes(url.hostname) ? '' : url.hostname}:${url.port}`;
	};
	return serverOf(a) === serverOf(b);
}
