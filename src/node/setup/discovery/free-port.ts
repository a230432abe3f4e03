/** Lets several nodes share a machine without a flag. */
import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';
import { DEFAULT_PORT } from '../../base/config/values/peer-address.ts';

/** Below the ephemeral range, where an outgoing connection could take the port before a restart. */
const FALLBACK_PORTS = [14_101, 24_101] as const;
const TRIES = 8;

/** Returns undefined if the default port is free. The choice is random, so that nodes that join together differ. */
export async function freeListenAddress(): Promise<string[] | undefined> {
	if (await isFree(DEFAULT_PORT)) return undefined;
	for (let attempt = 0; attempt < TRIES; attempt++) {
		const port = randomInt(...FALLBACK_PORTS);
		if (await isFree(port)) return [`/ip4/0.0.0.0/tcp/${port}`];
	}
	return undefined;
}

function isFree(port: number): Promise<boolean> {
	return new Promise((resolve) => {
		const server = createServer((socket) => socket.destroy()).once('error', () => resolve(false));
		server.listen(port, '0.0.0.0', () => server.close(() => resolve(true)));
	});
}
