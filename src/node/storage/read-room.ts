/**
 * How many sectors are read at a time: so many in all, and of each storage folder its share of them in any case. A disk that is
 * slow, or hangs, so sets the pace for its own sectors and for no others.
 */

/** As `VanillaSource.folderOf` tells it. */
export type Folder = number | undefined;

export class ReadRoom {
	readonly #sectors: number;
	readonly #reads = new Map<Folder, number>();
	#total = 0;

	constructor(sectors: number) {
		this.#sectors = sectors;
	}

	get isEmpty(): boolean {
		return this.#total === 0;
	}

	hasFor(folder: Folder): boolean {
		return this.#total < this.#sectors || this.#readsOf(folder) < Math.ceil(this.#sectors / this.#reads.size);
	}

	enter(folder: Folder): void {
		this.#total++;
		this.#reads.set(folder, this.#readsOf(folder) + 1);
	}

	leave(folder: Folder): void {
		this.#total--;
		this.#reads.set(folder, this.#readsOf(folder) - 1);
	}

	#readsOf(folder: Folder): number {
		return this.#reads.get(folder) ?? 0;
	}
}
