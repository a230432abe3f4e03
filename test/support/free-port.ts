/** Finds a port for a server that must know its address before it listens. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** Below the ephemeral ports, which any connection or other listener could take before the server starts or restarts. */
const FIRST = 12_000;
const END = 32_000;
const given = new Set<number>();

export async function freePort(): Promise<number> {
	const port = randomInt(FIRST, END);
	if (given.has(port)) return freePort();
	given.add(port);
	const server = createServer().listen(port, '127.0.0.1');
	try {
		await once(server, 'listening');
	} catch (error) {
		if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return freePort();
		throw error;
	}
	await once(server.close(), 'close');
	return port;
}
