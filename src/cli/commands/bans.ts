/** `bans` lists and lifts the running node's bans for protocol violations. */

import { connectControl } from '../client/control-client.ts';
import { renderBans } from '../render/bans.ts';
import { type CommonOptions, printResult } from '../terminal/output.ts';

export async function bansShow(options: CommonOptions): Promise<void> {
	const node = await connectControl(options.home);
	const { bans } = await node.get('/bans');
	printResult(options.json, { bans }, () => renderBans(bans));
}

export async function bansLift(options: CommonOptions, peer: string): Promise<void> {
	const node = await connectControl(options.home);
	await node.delete(`/bans/${encodeURIComponent(peer)}`);
	printResult(options.json, { lifted: peer }, () => `Lifted the ban on ${peer} and reset its ban count.`);
}
