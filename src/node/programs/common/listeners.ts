/**
 * Keeps a command from leaking the operator's admin token to the poster-node service, which runs as its own user. While
 * Lotus is down, any user can listen on its port, including a compromised service. That is also when the operator runs
 * `doctor`, `init` or a rescue, which send such a token there. So they check the port first.
 */
import { readFile } from 'node:fs/promises';
import { PosterError } from '../../../domain/errors.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { isSameServer } from '../../../io/chain/rpc/same-server.ts';
import { serviceUid } from '../../base/home/location.ts';

/** The state of a listening socket in /proc/net/tcp. */
const LISTEN = '0A';

/** Call this before a command sends a token. Rejects `chain-unreachable` if the service could receive it. */
export async function requireOtherListener(url: string, service = serviceUid()): Promise<void> {
	if (!(await mayReachService(url, service))) return;
	throw new PosterError('chain-unreachable', `the expected program does not listen at ${parseApiInfo(url).label}`, {
		advice: 'Start it, and repeat the command.',
	});
}

/** True for a port of this machine that the service's user has taken, or could take because it is free. */
export async function mayReachService(url: string, service = serviceUid()): Promise<boolean> {
	const { port } = new URL(parseApiInfo(url).href);
	if (service === undefined || service === process.getuid?.() || port === '') return false;
	if (!isSameServer(url, `127.0.0.1:${port}`)) return false;
	const tables = await Promise.all(
		['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'utf8').catch(() => '')),
	);
	// The columns are those of proc_net(5).
	const lines = tables.join('\n').split('\n');
	const owners = lines.flatMap((line) => {
		const [, address = '', , state, , , , uid] = line.trim().split(/\s+/);
		const localPort = Number.parseInt(address.split(':')[1] ?? '', 16);
		return state === LISTEN && localPort === Number(port) ? Number(uid) : [];
	});
	return owners.length === 0 || owners.includes(service);
}
