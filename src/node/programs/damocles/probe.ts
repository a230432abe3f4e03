/** Asks a damocles-manager whether it runs. */

import { z } from 'zod';
import { RpcClient } from '../../../miner-protocols/rpc-client.ts';
import type { ProbeApi } from '../common/probe-api.ts';
import { MANAGER_API } from './manager-api.ts';

/** `Version` is part of `SealerCliAPI` (damocles-manager/core/api.go). */
export const probeDamocles: ProbeApi = async (target, http, signal) => {
	await new RpcClient(target, http, MANAGER_API).call('Version', [], z.string(), signal);
	return {};
};
