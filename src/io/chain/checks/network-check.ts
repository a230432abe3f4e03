/** Refuses a full node that serves another network. failover.ts runs this check before it uses a full node. */
import { readString } from '../../../codec/json-read.ts';
import { canonicalNetwork } from '../../../domain/chain/network.ts';
import type { Log } from '../../../ports/log.ts';
import { ask, type ChainRequest } from '../calls/ask.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import { wrongNetwork } from '../rpc/errors.ts';

export const NETWORK_NAME: ChainRequest<string> = {
	method: 'StateNetworkName',
	params: [],
	read: (result) => readString(result, 'network name'),
};

/** Rejects `chain-network`, or with the reason why the full node does not answer. */
export async function checkNetwork(
	endpoint: RpcEndpoint,
	network: string,
	log: Log,
	signal: AbortSignal,
): Promise<void> {
	const { health, url } = endpoint;
	const found = await ask(endpoint, NETWORK_NAME, signal);
	const error = canonicalNetwork(found) === canonicalNetwork(network) ? undefined : wrongNetwork(url, found, network);
	// Every failover checks the full node again, so it is logged only once.
	if (error && health.status.error?.code !== error.code)
		log.error({ error, url }, 'ignoring a full node on the wrong network');
	health.noteNetwork(error);
	if (error) throw error;
}
