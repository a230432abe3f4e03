/** A script may run `start` right after `kill` or `stop`. If `start` failed then, no node would be left. */
import { createClock } from '../../io/observe/clock.ts';
import { homeFlag, homePaths, lockHolder, stoppingHolder } from '../../node/entry/home.ts';
import { findControl } from '../client/control-client.ts';
import { notify } from '../service/supervisor.ts';
import { printRemark } from '../terminal/output.ts';

const POLL_MS = 200;

/** Returns at once unless the home's node is stopping. That node limits how long it takes, so this sets no limit. */
export async function waitForStoppingNode(home: string, signal?: AbortSignal): Promise<void> {
	const { root, lock } = homePaths(home);
	// A busy node may not have handled its signal yet. It has by the time that it answers a later request.
	if (await lockHolder(lock)) await findControl(root).catch(() => undefined);
	const holder = await stoppingHolder(lock);
	if (holder === undefined) return;
	const text = `Waiting for the previous node (process ${holder.pid}), which is stopping. If it is still finishing its work, \`poster-node stop --force${homeFlag(root)}\` ends that.`;
	printRemark(text);
	await notify(text);
	const clock = createClock();
	while (await stoppingHolder(lock)) await clock.sleep(POLL_MS, signal);
}
