/**
 * Decides whether a view still counts while the storage node that has the disk is absent. A view is a network mount or
 * proxy storage. It goes on listing its sectors when their machine is switched off, so only a read can tell whether the
 * machine has stopped or just its node.
 *
 * Invariant: a view of an absent node's disk is usable only while sample reads through the views succeed.
 *
 * Example: main mounts the disk of store-1, whose node crashes. The sectors are at risk until main has read a few of
 * them, which takes less time than an alarm waits. If store-1 has lost power, the reads fail and the alarm names it.
 */
import { PAGE_SECTORS } from '../../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import { forEachRun } from '../../../proving/storage/pages.ts';
import type { CopyMachines } from './copy-machines.ts';
import type { Inventory } from './inventory.ts';

/** Several sectors are read, so that one damaged sector does not make a running machine look dead. */
export const SAMPLE_SECTORS = 4;

/** A path on a storage node's own disk. */
export interface OwnDisk {
	readonly node: string;
	readonly path: string | null;
}

interface Owner {
	readonly inventory: Inventory;
	/** Sectors of its disks that only views can serve. */
	sample: Bitfield;
	checkedMs: number;
	/** The last check has read a sector of the sample. */
	isServing: boolean;
}

export class AbsentOwners {
	/** By name, the storage nodes that were not connected at the last `update`. */
	#owners: ReadonlyMap<string, Owner> = new Map();
	/** The owners whose views do not count, as of the last `update`. */
	#inDoubt: readonly Inventory[] = [];

	/** Call after each poll. Returns true if other views count now. */
	update(inventories: readonly Inventory[]): boolean {
		const owners = inventories
			.filter(({ member }) => !member.reachable)
			.map((inventory): Owner => {
				const known = this.#owners.get(inventory.member.name);
				return known?.inventory === inventory
					? known
					: { inventory, sample: Bitfield.empty, checkedMs: -Infinity, isServing: false };
			});
		const before = this.#inDoubt;
		this.#owners = new Map(owners.map((owner) => [owner.inventory.member.name, owner]));
		this.#inDoubt = owners.filter(({ isServing }) => !isServing).map(({ inventory }) => inventory);
		return before.length !== this.#inDoubt.length || before.some((one) => !this.#inDoubt.includes(one));
	}

	/** By a sector's offset in the page, its disk in a machine that may be off. */
	disksIn(page: number, machines: CopyMachines): readonly (OwnDisk | undefined)[] {
		const disks = new Array<OwnDisk | undefined>(this.#inDoubt.length > 0 ? PAGE_SECTORS : 0);
		for (const inventory of this.#inDoubt) {
			forEachRun(inventory.runs(page), (first, last, index) => {
				if (!machines.isView(inventory, index)) disks.fill(diskAt(inventory, index), first, last + 1);
			});
		}
		return disks;
	}

	/** Like `disksIn`, for one sector. */
	diskOf(sector: number, machines: CopyMachines): OwnDisk | undefined {
		const disks = this.#inDoubt.flatMap((inventory) =>
			inventory.pathsOf(sector).flatMap((index) => (machines.isView(inventory, index) ? [] : diskAt(inventory, index))),
		);
		return disks.at(-1);
	}

	setSample(node: string, sectors: readonly number[]): void {
		const owner = this.#owners.get(node);
		if (owner !== undefined) owner.sample = Bitfield.of(sectors);
	}

	/** Reads the samples that were last read `everyMs` ago or never. `read` returns the sectors that passed. */
	async check(now: number, everyMs: number, read: (sectors: Bitfield) => Promise<Bitfield>): Promise<void> {
		const due = this.#owners.values().filter(({ sample, checkedMs }) => sample.size > 0 && now - checkedMs >= everyMs);
		const checks = due.map(async (owner) => {
			owner.checkedMs = now;
			owner.isServing = (await read(owner.sample)).size > 0;
		});
		await Promise.all(checks);
	}
}

function diskAt({ member, paths }: Inventory, index: number): OwnDisk {
	return { node: member.name, path: paths[index]?.path ?? null };
}
