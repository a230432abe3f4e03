/** What waits to be read, in a line for each storage folder. The lines take turns, so that all disks are busy. */
import type { Folder, ReadRoom } from './read-room.ts';

export class FolderLines<T> {
	readonly #folderOf: (item: T) => Folder;
	/** None is empty; the first one's turn is next. */
	readonly #lines = new Map<Folder, T[]>();

	constructor(folderOf: (item: T) => Folder, items: Iterable<T> = []) {
		this.#folderOf = folderOf;
		this.add(items);
	}

	add(items: Iterable<T>): void {
		for (const item of items) {
			const folder = this.#folderOf(item);
			const line = this.#lines.get(folder);
			if (line === undefined) this.#lines.set(folder, [item]);
			else line.push(item);
		}
	}

	/** The next one from a folder that there is room for. */
	take(room: ReadRoom): T | undefined {
		for (const [folder, line] of this.#lines) {
			// It may have moved since it came into the line.
			if (!room.hasFor(this.#folderOf(line[0] as T))) continue;
			const item = line.shift();
			this.#lines.delete(folder);
			if (line.length > 0) this.#lines.set(folder, line);
			return item;
		}
		return undefined;
	}

	items(): T[] {
		return [...this.#lines.values()].flat();
	}
}
