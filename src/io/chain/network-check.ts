/** Refuses a full node that serves another network. failover.ts runs this check before it uses a full node. */
import { readString } from '../../codec/json-read.ts';
import { canonicalNetwork } from '../../domain/network.ts';
import type { Log } from '../../ports/log.ts';
import { wrongNetwork } from './errors.ts';
import { ask, type ChainRequest } from './failover.ts';
import type { RpcEndpoint } from './rpc-endpoint.ts';

export const NETWORK_NAME: ChainRequest<string> = {
	method: 'StateNetworkName',
	params: [],
	read: (result) => readString(result, 'network name'),
};

export class NetworkCheck {
	/** The full nodes that have failed the check. They are logged once, although every failover checks them again. */
	readonly refused = new Set<RpcEndpoint>();
	readonly #network: string | undefined;
	readonly #log: Log;

	/** Without a `network`, every full node passes. */
	constructor(network: string | undefined, log: Log) {
		this.#network = network;
		this.#log = log;
	}

	/** Rejects `chain-network`, or with the reason why the full node does not answer. */
	async run(endpoint: RpcEndpoint, signal: AbortSignal): Promise<void> {
		if (this.#network === undefined) return;
		const found = await ask(endpoint, NETWORK_NAME, signal);
		if (canonicalNetwork(found) === canonicalNetwork(this.#network)) return;
		const error = wrongNetwork(endpoint.url, found, this.#network);
		if (!this.refused.has(endpoint)) {
			this.refused.add(endpoint);
			this.#log.error({ error, url: endpoint.url }, 'ignoring a full node on the wrong network');
		}
		throw error;
	}
}
