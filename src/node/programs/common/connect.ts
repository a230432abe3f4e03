/** A JSON-RPC client for commands such as `init`, which call a full node or lotus-miner without a running node. */

import { limits } from '../../../domain/limits.ts';
import { RpcEndpoint } from '../../../io/chain/calls/rpc-endpoint.ts';
import { SOCKETS } from '../../../io/chain/lotus-chain.ts';
import { BulkDecoder } from '../../../io/chain/rpc/bulk-decoder.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { createClock } from '../../../io/observe/clock.ts';
import { createMetrics } from '../../../io/observe/metrics.ts';
import { readToken } from '../../base/config/load/token-file.ts';
import type { Endpoint } from './findings.ts';
import { requireOtherListener } from './listeners.ts';

/** `read` checks the raw result, and converts it. */
export type Call = <T>(method: string, params: readonly unknown[], read: (result: unknown) => T) => Promise<T>;

export async function open({ url, tokenFile }: Endpoint, version: 'v0' | 'v1'): Promise<RpcEndpoint> {
	const token = tokenFile && (await readToken(tokenFile));
	if (token || parseApiInfo(url).token !== undefined) await requireOtherListener(url);
	const components = { clock: createClock(), metrics: createMetrics(), http: SOCKETS, reader: new BulkDecoder() };
	return new RpcEndpoint(components, { url, version, ...(token && { token }) }, limits.discoveryMs);
}

export async function connect(to: Endpoint, version: 'v0' | 'v1'): Promise<Call> {
	const endpoint = await open(to, version);
	return (method, params, read) => endpoint.call({ method, params, read }, new AbortController().signal);
}
