/** Checks the health of one full node. No call fails over, so a broken fallback shows before a deadline needs it. */
import { expected, isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import {
	behind,
	flaky,
	isUnreachable,
	mayBeRandom,
	missingPermission,
	staleTokenFile,
	timedOut,
	unusableState,
} from './errors.ts';
import { ask, type Failover } from './failover.ts';
import { Flakiness } from './flakiness.ts';
import type { ForkChoice } from './fork-choice.ts';
import { walletHas } from './key-holders.ts';
import { MethodCheck } from './method-check.ts';
import { NETWORK_NAME } from './network-check.ts';
import { permissionsOf } from './permissions.ts';
import type { RpcEndpoint } from './rpc-endpoint.ts';

/** Keys that a periodic check looks up again in the wallet of each full node, if there are several. */
export const KEYS_PER_CHECK = 2;

interface HealthCheckParts {
	readonly failover: Pick<Failover, 'use' | 'forks' | 'isSlow'>;
	readonly forkChoice: Pick<ForkChoice, 'lags'>;
	readonly clock: Clock;
	readonly signal: AbortSignal;
}

export class HealthCheck {
	readonly #parts: HealthCheckParts;
	readonly #methods: MethodCheck;
	/** The senders whose keys each full node's wallet held at the last look. */
	readonly #foundKeys = new WeakMap<RpcEndpoint, Set<string>>();
	readonly #flakiness = new WeakMap<RpcEndpoint, Flakiness>();

	constructor(parts: HealthCheckParts) {
		this.#parts = parts;
		this.#methods = new MethodCheck(parts.clock);
	}

	/**
	 * `permissionAt` gives the permission that the token for a URL needs. Rejects with the reason why the full node does
	 * not answer, or with the first fault that it finds:
	 *
	 *     chain-network      the full node serves another network
	 *     chain-rpc          it lags, or cannot serve a method that a deadline needs (`meta.methods`)
	 *     chain-permission   the token is refused, or lacks the permission
	 *     wallet-no-key      it cannot sign for one of the `senders`
	 *     chain-token        the token in use works, but the one in its file does not
	 *     chain-rpc          it serves, but fails at random or lacks a wanted method (`meta.optional`)
	 */
	async run(endpoint: RpcEndpoint, permissionAt: (url: string) => string, senders: readonly string[]): Promise<void> {
		const { failover, forkChoice, signal } = this.#parts;
		const needed = permissionAt(endpoint.url);
		const checkToken = (one: RpcEndpoint): Promise<void> => this.#checkToken(one, permissionAt(one.url));
		const randomFailure = await this.#checkServing(endpoint, needed);
		// The calls above have already proved read permission.
		if (needed !== 'read') await checkToken(endpoint);
		// A fork has its own alarm.
		const lag = failover.forks.has(endpoint) ? 0 : (forkChoice.lags.get(endpoint) ?? 0);
		if (lag >= limits.chainStallEpochs) throw behind(endpoint.url, lag);
		await this.#checkKeys(endpoint, senders);
		if (failover.isSlow(endpoint)) throw timedOut(endpoint.url, 'a recent call', limits.chainCallMs);
		// The operator may have saved a new token in the file.
		await endpoint.adoptToken(checkToken).catch((error: unknown) => {
			throw isPosterError(error) && !isUnreachable(error) ? staleTokenFile(error) : error;
		});
		if (randomFailure !== undefined) throw flaky(endpoint.url, randomFailure);
		await this.#methods.runWanted(endpoint, needed, signal);
	}

	/** Why the full node counts as lost although it answers at times. Undefined if it does not. */
	whyUnfit(endpoint: RpcEndpoint): string | undefined {
		if (!this.#flakiness.get(endpoint)?.isUnfit) return undefined;
		return `the full node at ${endpoint.url} has lately failed too many calls to serve a deadline`;
	}

	/** Rejects if the full node cannot serve a deadline now. Returns its latest random failure if it is flaky. */
	async #checkServing(endpoint: RpcEndpoint, needed: string): Promise<PosterError | undefined> {
		const { failover, clock, signal } = this.#parts;
		const failure = await failover.use(endpoint, () => this.#methods.run(endpoint, needed, signal)).catch(expected);
		const flakiness = this.#flakiness.get(endpoint) ?? new Flakiness();
		this.#flakiness.set(endpoint, flakiness);
		flakiness.update(clock.now(), endpoint.randomFailure, !failure);
		endpoint.randomFailure = undefined;
		// A flaky full node fails some checks and passes others. Both give the same warning, so that the alarm does not
		// flap. If too many checks fail, `whyUnfit` leads to the page.
		if (flakiness.error && mayBeRandom(failure)) throw flaky(endpoint.url, failure);
		// The follower reports an outage, but not an RPC error that keeps it from ever seeing a head.
		if (failure?.code === 'chain-rpc' && failure.meta['method'] === NETWORK_NAME.method) {
			throw unusableState(endpoint.url, NETWORK_NAME.method, failure);
		}
		if (failure) throw failure;
		return flakiness.error;
	}

	async #checkToken(endpoint: RpcEndpoint, needed: string): Promise<void> {
		const { signal } = this.#parts;
		// Any call proves read permission, and hosted providers may block AuthVerify.
		if (needed === 'read') await ask(endpoint, NETWORK_NAME, signal);
		else if (!(await permissionsOf(endpoint, needed, signal)).includes(needed)) {
			throw await endpoint.renewToken(missingPermission(`the token for ${endpoint.url}`, needed));
		}
	}

	/**
	 * Checks that the wallet has each sender's key. A key that has not been found is looked up in every check. To save
	 * calls, only `KEYS_PER_CHECK` of the others are: those that were confirmed longest ago, which come first in the set.
	 */
	async #checkKeys(endpoint: RpcEndpoint, senders: readonly string[]): Promise<void> {
		const found = this.#foundKeys.get(endpoint) ?? new Set<string>();
		this.#foundKeys.set(endpoint, found);
		const unconfirmed = senders.filter((sender) => !found.has(sender));
		const oldestConfirmed = [...found].filter((sender) => senders.includes(sender)).slice(0, KEYS_PER_CHECK);
		for (const sender of [...unconfirmed, ...oldestConfirmed]) {
			found.delete(sender);
			if (!(await ask(endpoint, walletHas(sender), this.#parts.signal))) {
				throw new PosterError('wallet-no-key', `the wallet of ${endpoint.url} has no key for ${sender}`, {
					advice: 'Import the key into every full node, or name a key file under [submitter].',
					meta: { step: 'import', target: sender },
				});
			}
			found.add(sender);
		}
	}
}
