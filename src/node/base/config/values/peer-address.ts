/** Addresses of mesh nodes. The peer id is optional, because the roster decides who may answer. */

import { createRequire } from 'node:module';
import { isIP } from 'node:net';
import type * as multiaddrs from '@multiformats/multiaddr';
import { type NodeId, nodeId } from '../../../../domain/ids.ts';
import { badValue, unquote } from '../../../../input/values.ts';
import { publicKeyOf } from '../../../../io/identity/ed25519.ts';

const require = createRequire(import.meta.url);

export const DEFAULT_PORT = 4101;
const EXPECTED = `expected a multiaddr such as "/ip4/192.0.2.1/tcp/${DEFAULT_PORT}", or host:port`;

/** Accepts a multiaddr, `host:port` or an IP address, and returns a multiaddr. Throws `bad-value`. */
export function parsePeerAddress(text: string): string {
	const address = toMultiaddr(unquote(text));
	const parts = address?.getComponents() ?? [];
	if (address === undefined || !parts.some(({ name }) => name === 'tcp' || name === 'dnsaddr' || name === 'unix')) {
		throw badValue(EXPECTED);
	}
	if (parts.some(({ name }) => /^(http|ws)s?$/.test(name))) {
		throw badValue(`this is the address of an API, not of a mesh node; ${EXPECTED}`);
	}
	if (parts.some(({ name, value = '' }) => name === 'p2p' && publicKeyOf(value) === undefined)) {
		throw badValue('the peer id is incomplete; copy the whole address that the node prints when it starts');
	}
	return address.toString();
}

/** Also accepts a port alone, which means all interfaces. */
export function parseListenAddress(text: string): string {
	const withHost = unquote(text).replace(/^:?(?=\d+$)/, '0.0.0.0:');
	return parsePeerAddress(withHost.replace(/^localhost:/i, '127.0.0.1:'));
}

/** The peer that an address names, if any. */
export function namedPeer(address: string): NodeId | undefined {
	const id = /\/p2p\/(\w+)$/.exec(address)?.[1];
	return id === undefined ? undefined : nodeId(id);
}

/** For example, `node1:4101` becomes `/dns/node1/tcp/4101`. The result is not validated. */
function multiaddrText(text: string): string {
	const protocolOf = (host: string): string => (isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`);
	if (isIP(text) !== 0) return `/${protocolOf(text)}/${text}/tcp/${DEFAULT_PORT}`;
	const [, host, port] = /^(?:tcp:\/\/)?\[?([\w.:-]+?)\]?:(\d+)$/i.exec(text) ?? [];
	if (host !== undefined) return `/${protocolOf(host)}/${host}/tcp/${port}`;
	// It is meant as a multiaddr, but may have a final slash or protocol names in capitals.
	return text.replace(/\/$/, '').replace(/\/(ip[46]|dns[46]?|tcp|p2p)(?=\/)/gi, (name) => name.toLowerCase());
}

function toMultiaddr(text: string): multiaddrs.Multiaddr | undefined {
	// Every command loads this file, but few parse an address, and the library loads slowly.
	const { multiaddr }: typeof multiaddrs = require('@multiformats/multiaddr');
	try {
		return multiaddr(multiaddrText(text));
	} catch {
		return undefined;
	}
}
