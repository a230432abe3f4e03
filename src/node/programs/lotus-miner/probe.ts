/** Asks a lotus-miner whether it can work. */
import { z } from 'zod';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { parseMiner } from '../../../input/values.ts';
import { RpcClient } from '../../../miner-protocols/rpc-client.ts';
import type { ProbeApi } from '../common/probe-api.ts';

/**
 * `ActorSectorSize` asks the daemon, and `ActorAddress` does not (lotus node/impl/storminer.go). `MiningBase` would also
 * show a stuck daemon, but it changes the state of the mining loop (miner/miner.go:418), so we do not call it.
 * `Session` is a random id of the process (node/impl/common/common.go:23).
 */
export const probeLotus: ProbeApi = async (target, http, signal) => {
	const rpc = new RpcClient(target, http);
	const address = await rpc.call('ActorAddress', [], z.string(), signal);
	const session = await rpc.call('Session', [], z.string(), signal).catch((error: unknown) => {
		// A proxy may allow only some methods. The miner still works then, but we cannot see a quick restart.
		if (isPosterError(error, 'adapter-token', 'adapter-protocol', 'adapter-rpc')) return undefined;
		throw error;
	});
	const size = await rpc.call('ActorSectorSize', [address], z.int(), signal).catch(expected);
	const hasFullNode = !isPosterError(size, 'adapter-rpc', 'adapter-unreachable');
	return { miners: [parseMiner(address)], session, hasFullNode };
};
