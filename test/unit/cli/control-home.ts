import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import type { TestContext } from 'node:test';
import { homePaths } from '../../../src/node/base/home/home.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

/** A home whose control.json names the pid 4711, and a port where `listener` answers. */
export async function controlHome(t: TestContext, listener: RequestListener): Promise<string> {
	const server = createServer(listener).listen(0, '127.0.0.1');
	await once(server, 'listening');
	t.after(() => server.close().closeAllConnections());
	const root = temporaryFolder('poster-control-home-', t);
	const content = { url: `http://127.0.0.1:${server.address().port}`, token: 'aa', pid: 4711 };
	await writeFile(homePaths(root).control, JSON.stringify(content), { mode: 0o600 });
	return root;
}
