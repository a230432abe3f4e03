/**
 * Says which storage paths this node should serve: those of its config, and those that Lotus or Damocles list.
 *
 * Invariant: a listed path is removed only after a reload.
 *
 * Example: Damocles lists /a and /b. Then /b is unmounted, and drops out of the list. It stays wanted, so that it raises
 * its alarm. If the operator has retired /b, a reload removes it.
 */
import { LastingError } from '../../../ports/lasting-error.ts';
import type { Log } from '../../../ports/log.ts';

/** Lists the paths that Lotus and Damocles have now. */
export type ListPaths = () => Promise<readonly string[]>;

export class WantedPaths {
	/** The paths that came from Lotus and Damocles. */
	listed: readonly string[] = [];
	/** Those of `listed` that the latest list lacks. */
	dropped: readonly string[] = [];
	readonly #failure: LastingError;
	#configured: readonly string[];
	#listPaths: ListPaths | undefined;
	/** True from a reload until the next list has been read. */
	#mayRemove = false;
	/** A hung mount can block `#listPaths`, so only one call runs at a time. */
	#isRefreshing = false;

	constructor(log: Log, configured: readonly string[], listPaths: ListPaths | undefined) {
		this.#failure = new LastingError(log, 'cannot check for new storage paths');
		this.#configured = configured;
		this.#listPaths = listPaths;
	}

	get all(): readonly string[] {
		return [...new Set([...this.#configured, ...this.listed])];
	}

	reload(configured: readonly string[], listPaths: ListPaths | undefined): void {
		this.#configured = configured;
		this.#listPaths = listPaths;
		this.#mayRemove = true;
		this.dropped = [];
		if (listPaths === undefined) this.listed = [];
	}

	/** Reads the list again, and then calls `onRead`. If it cannot be read, the known paths stay. */
	async refresh(onRead: () => void): Promise<void> {
		const listPaths = this.#listPaths;
		if (listPaths === undefined || this.#isRefreshing) return;
		this.#isRefreshing = true;
		try {
			const paths = await listPaths();
			// The config was reloaded meanwhile, so this list may be of the wrong program.
			if (listPaths !== this.#listPaths) return;
			this.listed = [...new Set(this.#mayRemove ? paths : [...this.listed, ...paths])];
			this.dropped = [...new Set(this.listed).difference(new Set(paths))];
			this.#mayRemove = false;
			this.#failure.succeeded();
			onRead();
		} catch (error) {
			this.#failure.failed(error, {});
		} finally {
			this.#isRefreshing = false;
		}
	}
}
