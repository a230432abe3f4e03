/**
 * Finds the full node whose wallet has a key. Normally all of them have it. But with `--borrow`, the mesh sends from an
 * address of the miner software, and only some wallets may have that key. We call those full nodes its lenders.
 *
 * Each full node counts nonces by itself, so two of them could assign the same one. A message whose nonce the full node
 * assigns therefore goes to the first configured one that can serve and has the key, even while another is followed.
 */
import { readBoolean } from '../../../codec/json-read.ts';
import { expected, type PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { ask, type ChainRequest } from '../calls/ask.ts';
import type { Purpose } from '../calls/call-queue.ts';
import { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import { type Failover, servingFirst } from './failover.ts';

/** The URLs of the only full nodes to ask for a key. Undefined if every full node should have it. */
export type LendersOf = (address: string) => readonly string[] | undefined;

interface KeyHoldersParts {
	readonly failover: Pick<Failover, 'endpoints' | 'current' | 'call'>;
	readonly lendersOf: LendersOf | undefined;
	readonly purpose: Purpose;
	readonly signal: AbortSignal;
}

export function walletHas(address: string): ChainRequest<boolean> {
	return { method: 'WalletHas', params: [address], read: (result) => readBoolean(result, 'WalletHas') };
}

export class KeyHolders {
	readonly #parts: KeyHoldersParts;

	constructor(parts: KeyHoldersParts) {
		this.#parts = parts;
	}

	/** Asks the key's lenders if it has any, and otherwise the full node in use. */
	async has(address: string): Promise<boolean> {
		const { failover, purpose, signal } = this.#parts;
		const lenders = this.#lenders(address);
		const request = { ...walletHas(address), purpose };
		if (lenders === undefined) return failover.call((endpoint) => ask(endpoint, request, signal), signal);
		return (await this.#firstWithKey(address, lenders)) !== undefined;
	}

	/** The full node that sends for this address. If none shows the key, it is one that should have it. */
	async choose(address: string): Promise<RpcEndpoint> {
		const { failover } = this.#parts;
		if (failover.endpoints.length === 1) return failover.current;
		const lenders = this.#lenders(address);
		const holder = await this.#firstWithKey(address, lenders ?? failover.endpoints).catch(expected);
		return holder instanceof RpcEndpoint ? holder : (lenders?.[0] ?? failover.current);
	}

	/** Undefined if no wallet has the key. If one of them could not be asked, it rejects instead. */
	async #firstWithKey(address: string, endpoints: readonly RpcEndpoint[]): Promise<RpcEndpoint | undefined> {
		const { failover, purpose, signal } = this.#parts;
		const request = { ...walletHas(address), purpose, timeoutMs: limits.chainOthersMs };
		let failure: PosterError | undefined;
		for (const endpoint of servingFirst(endpoints)) {
			if (endpoint.health.status.error?.code === 'chain-network' && endpoint !== failover.current) continue;
			const answer = await ask(endpoint, request, signal).catch(expected);
			if (answer === true) return endpoint;
			if (answer !== false) failure ??= answer;
		}
		if (failure !== undefined) throw failure;
		return undefined;
	}

	/** Undefined unless only some of several full nodes are meant to have the key. */
	#lenders(address: string): readonly RpcEndpoint[] | undefined {
		const { failover, lendersOf } = this.#parts;
		const lenders = failover.endpoints.filter(({ url }) => lendersOf?.(address)?.includes(url));
		return failover.endpoints.length > 1 && lenders.length > 0 ? lenders : undefined;
	}
}
