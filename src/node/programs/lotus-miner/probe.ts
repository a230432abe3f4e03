/** Asks a lotus-miner whether it can work. */
import { z } from 'zod';
import { RpcClient } from '../../../compat/rpc-client.ts';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { parseMiner } from '../../../input/values.ts';
import type { ProbeApi } from '../common/probe-api.ts';

/**
 * `ActorSectorSize` asks the daemon, and `ActorAddress` does not (lotus node/impl/storminer.go). `MiningBase` would also
 * show a stuck daemon, but it changes the state of the mining loop (miner/miner.go:418), so we do not call it.
 */
export const probeLotus: ProbeApi = async (target, http, signal) => {
	const rpc = new RpcClient(target, http);
	const address = await rpc.call('ActorAddress', [], z.string(), signal);
	const size = await rpc.call('ActorSectorSize', [address], z.int(), signal).catch(expected);
	return { miners: [parseMiner(address)], hasFullNode: !isPosterError(size, 'adapter-rpc', 'adapter-unreachable') };
};
