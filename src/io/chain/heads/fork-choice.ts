/**
 * Compares the heads of the full nodes and chooses the one to follow. A syncing node reports old heads for hours, and a
 * node on a minority fork reports current ones. So, like the consensus, we go by weight.
 *
 * A full node is in sync if it is on the chain of the heaviest head, and at most `limits.headBehindEpochs` below it.
 * `choose` picks such a node for a new head subscription. `check` ends the subscription if its node is out of sync.
 */
import { raceSignal } from 'race-signal';
import { tipSetKeyToJson } from '../../../codec/chain/lotus-json.ts';
import { tipSetFromJson } from '../../../codec/chain/lotus-json-state.ts';
import { readBigInt, readList, readObject } from '../../../codec/json-read.ts';
import type { TipSet } from '../../../domain/chain/chain.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { ask } from '../calls/ask.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import type { Failover } from '../routing/failover.ts';
import type { Method } from '../rpc/methods.ts';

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
	readonly #failover: Failover;
	readonly #clock: Clock;
	#followed: { readonly endpoint: RpcEndpoint; readonly replaced: AbortController } | undefined;

	constructor(failover: Failover, clock: Clock) {
		this.#failover = failover;
		this.#clock = clock;
	}

	/**
	 * heads.ts calls this before each subscription. The first candidate that is in sync becomes the current full node.
	 * The returned signal aborts when the subscription must move to another one.
	 */
	async choose(candidates: readonly RpcEndpoint[], signal: AbortSignal): Promise<AbortSignal> {
		const { endpoints } = this.#failover;
		// A reload may have replaced the full nodes since the caller put them in order.
		const isSameList = candidates.length === endpoints.length && candidates.every((one) => endpoints.includes(one));
		const { firstInSync } = await this.#compare(isSameList ? candidates : endpoints, signal);
		if (firstInSync !== undefined) this.#failover.prefer(firstInSync);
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
		const { firstInSync, outOfSync } = await this.#compare(this.#failover.endpoints, signal);
		if (firstInSync === undefined || followed === undefined || !outOfSync.includes(followed.endpoint)) return;
		this.#failover.prefer(firstInSync);
		followed.replaced.abort();
	}

	/** Records each full node's lag and fork. A candidate that does not answer is neither in sync nor out of sync. */
	async #compare(
		candidates: readonly RpcEndpoint[],
		signal: AbortSignal,
	): Promise<{ readonly firstInSync?: RpcEndpoint | undefined; readonly outOfSync: readonly RpcEndpoint[] }> {
		if (candidates.length === 1) return { outOfSync: [] };
		const answers = await Promise.all(candidates.map((endpoint) => this.#readTip(endpoint, 'ChainHead', [], signal)));
		const tips = answers.filter((tip) => tip !== undefined);
		const [heaviest, ...others] = tips.toSorted(
			(a, b) => Number(b.parentWeight - a.parentWeight) || b.height - a.height,
		);
		if (heaviest === undefined) return { outOfSync: [] };
		for (const { endpoint, height } of tips) endpoint.health.noteLag(heaviest.height - height);
		// A node that alone has answered was compared with nobody, so it may still be on a lighter fork.
		if (others.length > 0) heaviest.endpoint.health.noteFork(undefined);
		await Promise.all(others.map((tip) => this.#updateFork(tip, heaviest, signal)));
		const outOfSync = tips
			.filter(
				({ endpoint, height }) => endpoint.health.heavierUrl || height < heaviest.height - limits.headBehindEpochs,
			)
			.map(({ endpoint }) => endpoint);
		return { firstInSync: tips.find(({ endpoint }) => !outOfSync.includes(endpoint))?.endpoint, outOfSync };
	}

	/**
	 * Records whether `tip` is on another fork than the heaviest head. Healthy nodes often differ in their newest
	 * tipsets, so we compare an ancestor of each. If that cannot be decided, the earlier finding stays.
	 */
	async #updateFork(tip: Tip, heaviest: Tip, signal: AbortSignal): Promise<void> {
		const height = Math.max(0, Math.min(tip.height, heaviest.height) - HEAD_FORK_EPOCHS);
		const readAncestor = ({ endpoint, key }: Tip) =>
			this.#readTip(endpoint, 'ChainGetTipSetByHeight', [height, tipSetKeyToJson(key)], signal);
		const heads = [tip, heaviest];
		const isSameHead = tip.key.join() === heaviest.key.join();
		const [ancestor, heaviestAncestor] = isSameHead ? heads : await Promise.all(heads.map(readAncestor));
		if (heaviestAncestor === undefined) return;
		// Weight only grows along a chain, so `tip` cannot descend from a heavier tipset. That shows a fork even if the
		// full node did not deliver its own ancestor.
		const isTooLight = tip.parentWeight < heaviestAncestor.parentWeight;
		const hasOtherAncestor = ancestor !== undefined && ancestor.key.join() !== heaviestAncestor.key.join();
		if (isTooLight || hasOtherAncestor) tip.endpoint.health.noteFork(heaviest.endpoint.url);
		else if (ancestor !== undefined) tip.endpoint.health.noteFork(undefined);
	}

	/** Returns undefined if the full node does not deliver the tipset in time. */
	async #readTip(
		endpoint: RpcEndpoint,
		method: Method,
		params: unknown[],
		signal: AbortSignal,
	): Promise<Tip | undefined> {
		const timeout = new AbortController();
		const cancel = this.#clock.after(HEAD_COMPARE_WAIT_MS, () => timeout.abort());
		const stop = AbortSignal.any([signal, timeout.signal]);
		const read = (result: unknown): Tip => {
			const [block] = readList(readObject(result, 'tipset')['Blocks'], 'tipset.Blocks');
			const parentWeight = readBigInt(readObject(block, 'block')['ParentWeight'], 'block.ParentWeight');
			return { ...tipSetFromJson(result), endpoint, parentWeight };
		};
		try {
			const answer = this.#failover.use(endpoint, () => ask(endpoint, { method, params, read }, stop));
			return await raceSignal(answer, stop);
		} catch (error) {
			if (!stop.aborted && !isPosterError(error)) throw error;
			return undefined;
		} finally {
			cancel();
		}
	}
}
