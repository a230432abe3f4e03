/** Chooses the listen addresses for a new config, so that neither a shared machine nor a LAN without IPv4 needs a flag. */
import { randomInt } from 'node:crypto';
import { createServer, type ListenOptions } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isHostOnly } from '../../../io/libp2p/connections/addresses.ts';
import { DEFAULT_PORT } from '../../base/config/values/peer-address.ts';

/** Below the ephemeral range, where an outgoing connection could take the port before a restart. */
const FALLBACK_PORTS = [14_101, 24_101] as const;
const TRIES = 8;

const reserved = new Set<number>();

/** Returns undefined if the default suits this machine. `reserves` keeps the port for this process. */
export async function freeListenAddress(
	interfaces = networkInterfaces(),
	reserves = false,
): Promise<string[] | undefined> {
	const port = await freePort(reserves);
	const own = Object.values(interfaces).flatMap((all = []) =>
		all.filter(({ internal, scopeid }) => !internal && !scopeid),
	);
	const reachable = own.filter(({ address }) => !isHostOnly(`/ip4/${address}/`));
	// A machine with IPv4 stays off IPv6, where its address is often public, and its firewall may have no rules.
	const hasOnlyIpv6 = reachable.length > 0 && reachable.every(({ family }) => family === 'IPv6');
	if (hasOnlyIpv6) return [`/ip6/::/tcp/${port}`, `/ip4/0.0.0.0/tcp/${port}`];
	return port === DEFAULT_PORT ? undefined : [`/ip4/0.0.0.0/tcp/${port}`];
}

/** If the default is taken, the choice is random, so that nodes that join together differ. */
async function freePort(reserves: boolean): Promise<number> {
	const ports = [DEFAULT_PORT, ...Array.from({ length: TRIES }, () => randomInt(...FALLBACK_PORTS))];
	for (const port of ports) if (await isFree(port, reserves)) return port;
	return DEFAULT_PORT;
}

/**
 * A joining node may download parameters for hours before it listens, and another one would find its port free. So it
 * reserves the port, by taking a name for it among Linux's abstract sockets. These belong to the network namespace, as
 * ports do, and the kernel frees the name when the process ends.
 */
async function isFree(port: number, reserves: boolean): Promise<boolean> {
	if (process.platform === 'linux' && !reserved.has(port)) {
		if (!(await canListen({ path: `\0poster-node-port-${port}` }, reserves))) return false;
		if (reserves) reserved.add(port);
	}
	return canListen({ port, host: '0.0.0.0' }, false);
}

function canListen(address: ListenOptions, staysOpen: boolean): Promise<boolean> {
	return new Promise((resolve) => {
		const server = createServer((socket) => socket.destroy()).on('error', () => resolve(false));
		server.unref().listen(address, () => (staysOpen ? resolve(true) : server.close(() => resolve(true))));
	});
}
