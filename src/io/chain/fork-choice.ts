/**
 * Compares the heads of the full nodes and chooses the one to follow. A syncing node reports old heads for hours, and a
 * node on a minority fork reports current ones. Like the consensus, this goes by weight.
 */
import { raceSignal } from 'race-signal';
import { tipSetKeyToJson } from '../../codec/chain/lotus-json.ts';
import { tipSetFromJson } from '../../codec/chain/lotus-json-state.ts';
import { readBigInt, readList, readObject } from '../../codec/json-read.ts';
import type { TipSet } from '../../domain/chain.ts';
import { isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Failover } from './failover.ts';
import type { RpcEndpoint } from './rpc-endpoint.ts';

/** Timeout of each call in a head comparison. */
export const HEAD_COMPARE_WAIT_MS = 5_000;
/** Two full nodes are on different forks if their chains differ this far below the lower head. */
const HEAD_FORK_EPOCHS = 3;

/** A tipset, with the full node that reported it. */
interface Tip extends TipSet {
	readonly endpoint: RpcEndpoint;
	readonly parentWeight: bigint;
}

export class ForkChoice {
	/** How many epochs each full node was behind the heaviest head at their last comparison. */
	readonly lags = new WeakMap<RpcEndpoint, number>();
	readonly #failover: Failover;
	readonly #clock: Clock;
	#followed: { readonly endpoint: RpcEndpoint; readonly replaced: AbortController } | undefined;

	constructor(failover: Failover, clock: Clock) {
		this.#failover = failover;
		this.#clock = clock;
	}

	/**
	 * heads.ts calls this before each subscription. It makes the first candidate that is on the heaviest chain and does
	 * not lag the current full node. The returned signal aborts when the subscription must move to another one.
	 */
	async choose(candidates: readonly RpcEndpoint[], signal: AbortSignal): Promise<AbortSignal> {
		const { endpoints } = this.#failover;
		// A reload may have replaced the full nodes since the caller put them in order.
		const isCurrent = candidates.length === endpoints.length && candidates.every((one) => endpoints.includes(one));
		const { good } = await this.#compare(isCurrent ? candidates : endpoints, signal);
		if (good !== undefined) this.#failover.prefer(good);
		this.#followed = { endpoint: this.#failover.current, replaced: new AbortController() };
		return this.#followed.replaced.signal;
	}

	/** Chooses again, because the list of full nodes has changed. */
	restart(): void {
		this.#followed?.replaced.abort();
	}

	/** Leaves the followed node if it lags or is on a lighter fork. Its subscription detects an outage by itself. */
	async check(signal: AbortSignal): Promise<void> {
		const followed = this.#followed;
		const { good, bad } = await this.#compare(this.#failover.endpoints, signal);
		if (good === undefined || followed === undefined || !bad.includes(followed.endpoint)) return;
		this.#failover.prefer(good);
		followed.replaced.abort();
	}

	/** Updates the list of forks. Returns the first good candidate and the bad ones. One that does not answer is neither. */
	async #compare(
		candidates: readonly RpcEndpoint[],
		signal: AbortSignal,
	): Promise<{ readonly good?: RpcEndpoint | undefined; readonly bad: readonly RpcEndpoint[] }> {
		if (candidates.length === 1) return { bad: [] };
		const { forks } = this.#failover;
		const answers = await Promise.all(candidates.map((endpoint) => this.#read(endpoint, 'ChainHead', [], signal)));
		const tips = answers.filter((tip) => tip !== undefined);
		const [best, ...others] = tips.toSorted((a, b) => Number(b.parentWeight - a.parentWeight) || b.height - a.height);
		if (best === undefined) return { bad: [] };
		for (const { endpoint, height } of tips) this.lags.set(endpoint, best.height - height);
		if (others.length > 0) forks.delete(best.endpoint);
		await Promise.all(others.map((tip) => this.#judge(tip, best, signal)));
		// The list may have been replaced meanwhile.
		for (const pair of forks) if (!pair.every((one) => this.#failover.endpoints.includes(one))) forks.delete(pair[0]);
		const bad = tips
			.filter(({ endpoint, height }) => forks.has(endpoint) || height < best.height - limits.headBehindEpochs)
			.map(({ endpoint }) => endpoint);
		return { good: tips.find(({ endpoint }) => !bad.includes(endpoint))?.endpoint, bad };
	}

	/**
	 * Records whether `tip` is on another fork than `best`, the heaviest head. Healthy nodes often differ in their newest
	 * tipsets, so we compare an ancestor of each. If that cannot be decided, the earlier finding stays.
	 */
	async #judge(tip: Tip, best: Tip, signal: AbortSignal): Promise<void> {
		const height = Math.max(0, Math.min(tip.height, best.height) - HEAD_FORK_EPOCHS);
		const ancestor = (of: Tip) =>
			this.#read(of.endpoint, 'ChainGetTipSetByHeight', [height, tipSetKeyToJson(of.key)], signal);
		const [own, other] =
			tip.key.join() === best.key.join() ? [tip, best] : await Promise.all([tip, best].map(ancestor));
		if (other === undefined) return;
		// Weight only grows along a chain. So if `tip` is lighter than the ancestor of `best`, it cannot descend from it.
		// That shows a fork even if the full node did not deliver its own ancestor.
		const differs = tip.parentWeight < other.parentWeight || (own && own.key.join() !== other.key.join());
		if (differs === true) this.#failover.forks.set(tip.endpoint, best.endpoint);
		if (differs === false) this.#failover.forks.delete(tip.endpoint);
	}

	/** Returns undefined if the full node does not deliver the tipset in time. */
	async #read(endpoint: RpcEndpoint, method: string, params: unknown[], signal: AbortSignal): Promise<Tip | undefined> {
		const timeout = new AbortController();
		const cancel = this.#clock.after(HEAD_COMPARE_WAIT_MS, () => timeout.abort());
		const waits = AbortSignal.any([signal, timeout.signal]);
		const read = (result: unknown): Tip => {
			const [block] = readList(readObject(result, 'tipset')['Blocks'], 'tipset.Blocks');
			const parentWeight = readBigInt(readObject(block, 'block')['ParentWeight'], 'block.ParentWeight');
			return { ...tipSetFromJson(result), endpoint, parentWeight };
		};
		try {
			return await raceSignal(
				this.#failover.use(endpoint, () => endpoint.call({ method, params, read }, waits)),
				waits,
			);
		} catch (error) {
			if (!waits.aborted && !isPosterError(error)) throw error;
			return undefined;
		} finally {
			cancel();
		}
	}
}
