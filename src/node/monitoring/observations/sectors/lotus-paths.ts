/** Shares the storage paths that each lotus-miner knows, so that an alarm can name one that the mesh does not read. */
import { z } from 'zod';
import { RpcClient } from '../../../../compat/rpc-client.ts';
import { minerPaths } from '../../../../compat/storage/store-paths.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { parseMiner } from '../../../../domain/values.ts';
import { lotusWorkerMiners } from '../../../base/config/live-targets.ts';
import { fitStatement } from '../../../base/messaging/bounds.ts';
import type { ValueType } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';

/** The subject is the miner's actor id. */
const LOTUS_PATHS: ValueType<string[]> = {
	name: 'lotus-paths',
	schema: z.array(z.string()),
	epochs: limits.retentionEpochs,
	renew: true,
};

/** Only a node with [lotus_worker] can ask a miner. Returns the paths that any member has learned. */
export function shareLotusPaths({
	settings,
	http,
	log,
	tasks,
	values,
}: Needs<'settings' | 'http' | 'log' | 'tasks' | 'values'>): (miner: ActorId) => readonly string[] {
	for (const target of lotusWorkerMiners(settings)) {
		const rpc = new RpcClient(target, http);
		let omitted = 0;
		const publish = async (signal: AbortSignal): Promise<void> => {
			const miner = parseMiner(await rpc.call('ActorAddress', [], z.string(), signal));
			const paths = await minerPaths(rpc, signal);
			// Only the paths that the mesh does not read are ever named.
			const own = new Set(settings.current.storage?.paths);
			const shared = fitStatement(paths.toSorted((a, b) => Number(own.has(a)) - Number(own.has(b))));
			values.publish(LOTUS_PATHS, String(miner), shared);
			if (paths.length - shared.length <= omitted) return;
			omitted = paths.length - shared.length;
			log.info({ miner, omitted }, 'lotus-miner has more storage paths than alarms can name');
		};
		// The Lotus worker reports a miner that does not answer.
		tasks.every(
			`lotus-paths/${rpc.label}`,
			limits.healthPollMaxMs,
			async (signal) => void (await publish(signal).catch(expected)),
		);
	}
	return (miner) => values.list(LOTUS_PATHS).flatMap(({ subject, value }) => (subject === String(miner) ? value : []));
}
