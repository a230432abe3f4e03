/** Checks the full node of a lotus-miner, which may be another than the mesh's. */
import { z } from 'zod';
import { actorIdOfAddress } from '../../../../../codec/chain/address.ts';
import type { RpcClient } from '../../../../../compat/rpc-client.ts';
import { expected, isPosterError } from '../../../../../domain/errors.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { SetupPorts } from './setup.ts';

const TITLE = 'lotus-miner cannot use its full node';

/** `ActorSectorSize` asks the daemon, and `ActorAddress` does not (node/impl/storminer.go). */
export function watchDaemon({ tasks, adapters }: SetupPorts, rpc: RpcClient): void {
	let hasFailed = false;
	const check = async (signal: AbortSignal): Promise<void> => {
		const address = await rpc.call('ActorAddress', [], z.string(), signal);
		const answer = await rpc.call('ActorSectorSize', [address], z.int(), signal).catch(expected);
		const error = isPosterError(answer, 'adapter-rpc', 'adapter-unreachable') ? answer : undefined;
		const fault = error && {
			title: TITLE,
			reason: `${TITLE}, so it sends no proof and mines no block. ${error.message}`,
			advice: "Start or repair the daemon in lotus-miner's FULLNODE_API_INFO.",
			graceEpochs: limits.restartEpochs,
		};
		// One call also fails if lotus-miner stops during it.
		adapters.setCallerFault('lotus', actorIdOfAddress(address), hasFailed ? fault : undefined);
		hasFailed = fault !== undefined;
	};
	tasks.every(
		`lotus-daemon/${rpc.label}`,
		limits.healthPollMaxMs,
		async (signal) => void (await check(signal).catch(expected)),
	);
}
