/** When one lotus-miner process proves and sends. Files are those of storage/wdpost at commit b835fab70. */
import type { Partition, Post, Site, Window } from '../site.ts';

/** WindowPoSt starts this many epochs after the challenge (storage/wdpost/wdpost_changehandler.go:17). */
export const CHALLENGE_CONFIDENCE = 1;
/** wdpost_changehandler.go:16 */
const SUBMIT_CONFIDENCE = 4;
/** wdpost_run.go:463 */
const VERIFY_AGAIN_MS = 5_000;

/** The work on one deadline. It has posts once every partition is proven. */
interface Cycle {
	posts?: readonly Post[];
	isSubmitted?: boolean;
}

export class LotusWindowPost {
	/** By opening. They are only in memory. */
	readonly #cycles = new Map<number, Cycle>();
	readonly #site: Site;

	constructor(site: Site) {
		this.#site = site;
	}

	/** It proves one deadline at a time, and does not look at what has landed (wdpost_changehandler.go:212-244). */
	onHead(miner: number): void {
		const { height } = this.#site;
		const windows = this.#site.windowsOf(miner);
		const next = windows.find(({ info }) => this.#cycles.get(info.open)?.posts === undefined);
		if (next && !this.#cycles.has(next.info.open) && height >= next.info.challenge + CHALLENGE_CONFIDENCE)
			void this.#generate(next);
		for (const window of windows) void this.#submitIfReady(window);
	}

	/**
	 * It proves one batch after another, and sends none before the last. One failure discards all (wdpost_run.go:482), and
	 * the next head starts again (wdpost_changehandler.go:261).
	 */
	async #generate(window: Window): Promise<void> {
		const cycle: Cycle = {};
		this.#cycles.set(window.info.open, cycle);
		try {
			const posts: Post[] = [];
			for (const batch of this.#site.batchesOf(window)) posts.push(...(await this.#proveBatch(window, batch)));
			cycle.posts = posts;
		} catch (error) {
			this.#site.warn(error);
			this.#cycles.delete(window.info.open);
		}
		await this.#submitIfReady(window);
	}

	/** wdpost_run.go:329-506. A partition without a readable sector counts as done (:393), so only a restart tries it again. */
	async #proveBatch({ miner, info }: Window, batch: readonly Partition[]): Promise<Post[]> {
		const refused = new Set<number>();
		while (this.#site.height < info.close) {
			const good = batch
				.flatMap((partition) => this.#site.dueSectors(partition))
				.filter((sector) => this.#site.canRead(miner, sector) && !refused.has(sector));
			if (good.length === 0) break;
			const { post, skipped } = await this.#site.attempt(batch, good);
			// It draws the challenge again from its full node, before it accepts the proof.
			if (!this.#site.hasFullNode) throw new Error('getting current head: RPCConnectionError');
			if (post !== undefined) return [post];
			if (skipped.length === 0) await this.#site.clock.sleep(VERIFY_AGAIN_MS);
			for (const sector of skipped) refused.add(sector);
		}
		return [];
	}

	/** wdpost_changehandler.go:454-502. After a failed send, the next head sends all the kept proofs again. */
	async #submitIfReady({ info }: Window): Promise<void> {
		const cycle = this.#cycles.get(info.open);
		const { height } = this.#site;
		if (!cycle?.posts || cycle.isSubmitted || height < info.open + SUBMIT_CONFIDENCE || height >= info.close) return;
		cycle.isSubmitted = true;
		const errors: unknown[] = [];
		for (const post of cycle.posts) await this.#site.send(post).catch((error: unknown) => errors.push(error));
		cycle.isSubmitted = errors.length === 0;
		for (const error of errors) this.#site.warn(error);
	}
}
