/** When one damocles-manager process proves and sends. Files are those of its modules/ folder at commit 4235a895. */
import type { Partition, Post, Site, Window } from '../site.ts';

/** poster/poster.go:24 */
const SUBMIT_CONFIDENCE = 4;
/** Proving starts this many epochs after the challenge (poster/poster.go:25). */
export const CHALLENGE_CONFIDENCE = 10;
/** The pause before a batch is proven again (poster/runner.go:474). */
const RETRY_MS = 5_000;

export class DamoclesPoster {
	/** The unsent proofs of each started runner, by miner and opening. They are only in memory. */
	readonly #runners = new Map<string, Post[]>();
	readonly #site: Site;

	constructor(site: Site) {
		this.#site = site;
	}

	/** poster/scheduler.go:28-57 */
	onHead(miner: number): void {
		const { height } = this.#site;
		for (const window of this.#site.windowsOf(miner)) {
			const { challenge, open } = window.info;
			const key = `${window.miner}/${open}`;
			// A runner starts once (poster/runner.go:115), and hands each proof over once (:129-130).
			if (height >= challenge + CHALLENGE_CONFIDENCE && !this.#runners.has(key)) {
				const posts: Post[] = [];
				this.#runners.set(key, posts);
				void this.#generate(window, posts);
			}
			if (height >= open + SUBMIT_CONFIDENCE)
				for (const post of this.#runners.get(key).splice(0)) this.#site.send(post).catch(this.#site.warn);
		}
	}

	/** `generatePoSt` in poster/runner.go. It proves one batch after another, and each can be sent as soon as it is done. */
	async #generate(window: Window, posts: Post[]): Promise<void> {
		for (const batch of this.#site.batchesOf(window))
			await this.#proveBatch(window, batch, posts).catch(this.#site.warn);
	}

	/** poster/runner.go:281-474. It repeats an invalid proof and one with skipped sectors, but gives up after an error (:429). */
	async #proveBatch({ miner, info }: Window, batch: readonly Partition[], posts: Post[]): Promise<void> {
		let wanted = batch.flatMap((partition) => this.#site.dueSectors(partition));
		for (; this.#site.height < info.close; await this.#site.clock.sleep(RETRY_MS)) {
			const good = wanted.filter((sector) => this.#site.canRead(miner, sector));
			if (good.length === 0) return;
			const { post, skipped } = await this.#site.attempt(batch, good);
			if (post !== undefined) return void posts.push(post);
			wanted = wanted.filter((sector) => !skipped.includes(sector));
		}
	}
}
