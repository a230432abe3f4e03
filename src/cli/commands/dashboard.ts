/** `dashboard` prints the URL of the running node's page. */

import { hostname } from 'node:os';
import { isLoopback } from '../../miner-protocols/listen.ts';
import { connectControl } from '../client/control-client.ts';
import { type CommonOptions, printJson, printRemark, printText } from '../terminal/output.ts';

export async function dashboard(options: CommonOptions): Promise<void> {
	const node = await connectControl(options.home);
	const { url } = await node.get('/dashboard');
	if (options.json) return printJson({ url });
	printText(url);
	printRemark('Anyone with this URL can view the mesh, but cannot change it.');
	const { hostname: name, host, port } = new URL(url);
	if (isLoopback(name)) printRemark(`From another machine, first run: ssh -N -L ${port}:${host} ${hostname()}`);
}
