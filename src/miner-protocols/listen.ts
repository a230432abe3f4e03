/** Listen addresses and allow-lists of the adapters. */
import { BlockList, isIP } from 'node:net';
import { PosterError } from '../domain/errors.ts';

/** Parses `host:port`. An IPv6 host loses its brackets. Throws `bad-value`. */
export function parseListen(text: string): { readonly host: string; readonly port: number } {
	const [, bracketed, plain, port] = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(text) ?? [];
	const host = bracketed ?? plain;
	if (host === undefined || Number(port) > 65_535) {
		throw new PosterError('bad-value', 'expected host:port, such as "127.0.0.1:4160"');
	}
	return { host, port: Number(port) };
}

export function hostPort(host: string, port: number): string {
	return `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
}

const isLoopbackAddress = allowList([]);

/** An IPv6 host may have the brackets of a URL. */
export function isLoopback(host: string): boolean {
	return host === 'localhost' || isLoopbackAddress(host.replace(/^\[|\]$/g, ''));
}

/** Returns a test for IP addresses. Entries are addresses or CIDR ranges. Loopback always passes. Throws `bad-value`. */
export function allowList(entries: readonly string[]): (address: string | undefined) => boolean {
	const list = new BlockList();
	for (const entry of ['127.0.0.0/8', '::1', ...entries]) {
		const [, address = '', prefix] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(entry) ?? [];
		const bits = isIP(address) === 6 ? 128 : 32;
		if (isIP(address) === 0 || Number(prefix) > bits) {
			throw new PosterError('bad-value', 'expected an IP address or a range such as "192.0.2.0/24"');
		}
		list.addSubnet(address, Number(prefix ?? bits), familyOf(address));
	}
	return (address = '') => isIP(address) !== 0 && list.check(address, familyOf(address));
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
	return isIP(address) === 6 ? 'ipv6' : 'ipv4';
}

/** `option` is the config key that holds the address. */
export function listenError(option: string, address: string, cause: unknown): PosterError {
	const reason = cause instanceof Error ? cause.message : String(cause);
	const code = reason.includes('EADDRINUSE') ? 'port-in-use' : 'config-invalid';
	return new PosterError(code, `${option}: cannot listen on ${address}: ${reason}`, {
		advice: `Set ${option} to a free port on an address of this machine.`,
		meta: { code: /\bEADDR\w+/.exec(reason)?.[0] ?? null },
	});
}
