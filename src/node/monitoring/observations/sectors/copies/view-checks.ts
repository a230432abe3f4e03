/**
 * One storage node can read another's disk through a network mount or through the miner software. We call that a "view"
 * of the disk. When the disk's own node is down or cannot read it, its views may or may not still work. They go on
 * listing the sectors either way, so only a read can tell:
 *
 * 1. `update` notices the outage. copies.ts then learns from `disksIn` that the views do not count as copies.
 * 2. coverage.ts finds the sectors that have no other copy, and passes a few to `setSample`.
 * 3. `check` reads those. If one passes, the views count again from the next `update`.
 *
 * Invariant: during such an outage, the disk's views are usable only while sample reads through them succeed.
 *
 * Example: main mounts the disk of store-1, whose node crashes. The sectors are at risk until main has read a few of
 * them, which takes less time than an alarm waits. If store-1 has lost power, the reads fail and the alarm names it.
 */

import { isDeepStrictEqual } from 'node:util';
import { PAGE_SECTORS } from '../../../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../../../domain/bitfield.ts';
import { forEachRun } from '../../../../proving/storage/pages.ts';
import type { PathSummary } from '../api.ts';
import type { CopyMachines } from './copy-machines.ts';
import type { Inventory } from './inventory.ts';

/** Several sectors are read, so that one damaged sector does not make a working disk look dead. */
export const SAMPLE_SECTORS = 4;

/** A path on a storage node's own disk. */
export type OwnDisk = Pick<PathSummary, 'node' | 'path'>;

/** An absent node, or an unavailable path of a connected one. */
interface Outage {
	/** Some of its sectors that only views can serve. */
	sample: Bitfield;
	checkedMs: number;
	/** The last check has read a sector of the sample. */
	isViewable: boolean;
}

export class ViewChecks {
	/** By `keyOf`, as of the last `update`. */
	#outages: ReadonlyMap<string, Outage> = new Map();
	/** The disks whose views do not count, by their inventory and their position in its paths. */
	#unviewable: ReadonlyMap<Inventory, ReadonlyMap<number, OwnDisk>> = new Map();

	/** Call after each poll. Returns true if the set of disks whose views do not count has changed. */
	update(inventories: readonly Inventory[]): boolean {
		const outages = new Map<string, Outage>();
		const unviewable = new Map<Inventory, Map<number, OwnDisk>>();
		for (const inventory of inventories) {
			const { name: node, reachable } = inventory.member;
			for (const [index, { path, problem }] of inventory.paths.entries()) {
				if (reachable && problem === null) continue;
				const key = keyOf({ node, path: reachable ? path : null });
				const outage = this.#outages.get(key) ?? { sample: Bitfield.empty, checkedMs: -Infinity, isViewable: false };
				outages.set(key, outage);
				if (!outage.isViewable) unviewable.getOrInsert(inventory, new Map()).set(index, { node, path });
			}
		}
		const hasChanged = !isDeepStrictEqual([...unviewable.values()], [...this.#unviewable.values()]);
		this.#outages = outages;
		this.#unviewable = unviewable;
		return hasChanged;
	}

	/** By a sector's offset in the page, its disk if the views of that disk do not count. */
	disksIn(page: number, machines: CopyMachines): readonly (OwnDisk | undefined)[] {
		const byOffset = new Array<OwnDisk | undefined>(this.#unviewable.size > 0 ? PAGE_SECTORS : 0);
		for (const [inventory, disks] of this.#unviewable) {
			forEachRun(inventory.runs(page), (first, last, index) => {
				if (disks.has(index) && !machines.isView(inventory, index)) byOffset.fill(disks.get(index), first, last + 1);
			});
		}
		return byOffset;
	}

	/** Like `disksIn`, for one sector. */
	diskOf(sector: number, machines: CopyMachines): OwnDisk | undefined {
		const found = [...this.#unviewable].flatMap(([inventory, disks]) => {
			const own = inventory.pathsOf(sector).filter((index) => !machines.isView(inventory, index));
			return own.flatMap((index) => disks.get(index) ?? []);
		});
		return found.at(-1);
	}

	/** The path is null for an absent node. */
	setSample(place: OwnDisk, sectors: readonly number[]): void {
		const outage = this.#outages.get(keyOf(place));
		if (outage !== undefined) outage.sample = Bitfield.of(sectors);
	}

	/** Reads the samples that were last read `everyMs` ago or never. `read` returns the sectors that passed. */
	async check(now: number, everyMs: number, read: (sectors: Bitfield) => Promise<Bitfield>): Promise<void> {
		const due = this.#outages.values().filter(({ sample, checkedMs }) => sample.size > 0 && now - checkedMs >= everyMs);
		const checks = due.map(async (outage) => {
			outage.checkedMs = now;
			outage.isViewable = (await read(outage.sample)).size > 0;
		});
		await Promise.all(checks);
	}
}

function keyOf({ node, path }: OwnDisk): string {
	return `${node}:${path}`;
}
