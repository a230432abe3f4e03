/** Which store a caller believes to hold which sector: what sealing has put there (the layout), and what scans have found. */
import type { Disk } from '../fakes/disk.ts';
import type { Layout } from '../layout.ts';

export class StoreIndex {
	readonly #layout: Layout;
	/** By miner and path. */
	readonly #scans = new Map<string, { readonly found: readonly number[]; readonly dropped: ReadonlySet<number> }>();

	constructor(layout: Layout) {
		this.#layout = layout;
	}

	sectors(miner: number, path: string): readonly number[] {
		const sealed = this.#sealed(miner, path);
		const scan = this.#scans.get(`${miner}${path}`);
		return scan === undefined ? sealed : [...sealed.filter((sector) => !scan.dropped.has(sector)), ...scan.found];
	}

	/** A store with an outage keeps its entries. */
	scan(miner: number, disk: Disk): void {
		if (disk.outage !== undefined) return;
		const sealed = new Set(this.#sealed(miner, disk.path));
		const present = new Set(disk.sectors(miner));
		this.#scans.set(`${miner}${disk.path}`, {
			found: [...present.difference(sealed)],
			dropped: sealed.difference(present),
		});
	}

	#sealed(miner: number, path: string): readonly number[] {
		return this.#layout.machines.flatMap(({ disks }) => disks?.[path]?.[miner] ?? []);
	}
}
