/**
 * Decides where the admin token may go for a URL of the miner software's index.
 *
 * A loopback address in the index means the program's machine, and is lotus-miner's default. The host of the program's API
 * stands for that machine. But the API may be behind an SSH tunnel or another forwarder, and any other port of that host
 * may then belong to a stranger.
 *
 * Invariant: for a loopback URL, the admin token goes only to the API, or to a server that has accepted a token of this
 * lotus-miner without permissions. Curio cannot make such a token, so its other processes on a loopback address are trusted.
 *
 * Example: lotus-miner's API is tunnelled to 127.0.0.1:12345, and it lists its own store at 127.0.0.1:2345. That port
 * belongs to another miner here, which refuses that token. So the store is read through the tunnel.
 */
import { z } from 'zod';
import { setBounded } from '../../domain/collections/bounded-map.ts';
import { expected, isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { bearer, parseRpcMessage, rpcCall } from '../../io/chain/rpc/json-rpc.ts';
import { isLoopback } from '../listen.ts';
import { postJson, type RpcClient } from '../rpc-client.ts';
import { minerStores } from './store-paths.ts';

/** A connection to one of these addresses stays on the machine that makes it. */
const WILDCARD_HOSTS = ['0.0.0.0', '[::]'];
/** The loopback URLs whose answer is remembered. */
const CONFIRMED_URLS = 1024;
/** The firewall of another machine may drop the call, and a read waits for it. */
const ANSWER_MS = 3_000;

export class IndexUrls {
	readonly #api: RpcClient;
	/** By the index's URL. A failure is not kept, because a worker may only be restarting. */
	readonly #confirmed = new Map<string, Promise<string>>();

	constructor(api: RpcClient) {
		this.#api = api;
	}

	/**
	 * The URL to which this machine may send the token. `store` is the id of a store that only this URL serves. Rejects
	 * `adapter-unreachable` if no such URL is known, and like `RpcClient.call` if the API fails.
	 */
	resolve(text: string, store?: string): Promise<string> {
		const { hostname } = new URL(text);
		if (!isLoopback(hostname) && !WILDCARD_HOSTS.includes(hostname)) return Promise.resolve(text);
		const known = this.#confirmed.get(text);
		if (known !== undefined) return known;
		// Many reads share this call, so none of them may cancel it. Each of its steps has a timeout.
		const confirming = this.#confirm(text, store, new AbortController().signal);
		setBounded(this.#confirmed, text, confirming, CONFIRMED_URLS);
		confirming.catch(() => this.#confirmed.delete(text));
		return confirming;
	}

	async #confirm(text: string, store: string | undefined, signal: AbortSignal): Promise<string> {
		const api = new URL(this.#api.label);
		const url = new URL(text);
		const path = url.pathname.replace(/\/$/, '');
		const { localAddress, remoteAddress = api.hostname } = this.#api;
		if (!isLoopback(remoteAddress) && remoteAddress !== localAddress) url.hostname = api.hostname;
		if (url.origin === api.origin) return url.origin + path;
		const isProgram = await this.#acceptsMinerToken(url.origin, signal);
		if (isProgram) return url.origin + path;
		// One listener serves the API and the process's own stores (`MinerHandler` in Lotus's node/rpc.go). A gateway
		// that has the API under a path of its own may send other paths elsewhere.
		const isListener = store !== undefined && api.pathname.startsWith('/rpc/');
		if (isListener && store in (await minerStores(this.#api, signal))) return api.origin + path;
		if (isProgram === undefined) return url.origin + path;
		throw new PosterError('adapter-unreachable', `no worker of ${this.#api.label} answers at ${url.origin}`, {
			advice: 'Start that worker. If it runs, give it a --listen address that this machine reaches.',
		});
	}

	/**
	 * A lotus-worker has its miner verify each token, and answers HTTP 401 to that of another miner (`WorkerHandler` in
	 * cmd/lotus-worker/sealworker/rpc.go). A valid one without permissions gets a JSON-RPC error instead, and can do less
	 * than a call without a token. Undefined if the program cannot make such a token.
	 */
	async #acceptsMinerToken(origin: string, signal: AbortSignal): Promise<boolean | undefined> {
		const token = await this.#api.call('AuthNew', [[]], z.base64(), signal).catch(expected);
		if (isPosterError(token, 'adapter-protocol')) return undefined;
		if (isPosterError(token)) throw token;
		const headers = bearer(Buffer.from(token, 'base64').toString());
		const timeoutMs = isLoopback(new URL(origin).hostname) ? limits.adapterCallMs : ANSWER_MS;
		const post = { url: `${origin}/rpc/v0`, headers, json: rpcCall('Filecoin.Version', []), timeoutMs };
		const answer = await postJson(post, signal, this.#api.http).catch(expected);
		if (isPosterError(answer)) return false;
		return parseRpcMessage(answer.body.toString())?.error?.message.startsWith('missing permission') ?? false;
	}
}
