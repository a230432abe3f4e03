/** Tells the DHT which members are running, so that it can choose those that store its records. */
import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Directory, RunningPeer } from '../../../ports/directory.ts';
import type { Needs } from '../node-base.ts';

export function followDirectoryPeers(
	{ config, core, tasks }: Needs<'config' | 'core' | 'tasks'>,
	directory: Pick<Directory, 'setPeers'>,
	mayRunFirstRelease: (id: NodeId) => boolean,
): void {
	if (!config.network.dht) return;
	let applied: Parameters<Directory['setPeers']> = [[], false];
	tasks.onChange('dht/peers', limits.operationsPollMs, () => {
		// Before its first sync, this node knows too few of the running members, and would choose the wrong ones.
		if (!core.hasSynced(true)) return;
		const running = core.members().filter(({ self, isUp }) => !self && isUp);
		const peers = running.flatMap(({ id, incarnation }): RunningPeer[] =>
			incarnation === null ? [] : [{ id, incarnation }],
		);
		// A prover of release 0.1 looks up storage nodes by blocks of 1,024 sector numbers. The DHT publishes the keys of
		// those blocks only while such a prover may be running.
		const areBlocksRead = running.some(({ id, roles }) => roles.includes('prover') && mayRunFirstRelease(id));
		if (isDeepStrictEqual(applied, [peers, areBlocksRead])) return;
		applied = [peers, areBlocksRead];
		directory.setPeers(peers, areBlocksRead);
	});
}
