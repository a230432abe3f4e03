/** Finds ports that stay free while a node starts or restarts. Linux gives only ports from 32768 to other sockets. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** The random start keeps concurrent runs apart. */
let next = randomInt(10_000, 32_000);

export async function quietPort(): Promise<number> {
	for (;;) {
		const port = next++;
		const server = createServer().listen(port, '127.0.0.1');
		try {
			await once(server, 'listening');
			await once(server.close(), 'close');
			return port;
		} catch (error) {
			if (error.code !== 'EADDRINUSE') throw error;
		}
	}
}
