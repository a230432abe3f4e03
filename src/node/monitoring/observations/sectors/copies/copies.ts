/**
 * Combines the inventories of a miner's storage nodes, to say where each sector has a usable copy. A copy is usable if
 * its node and path are up and it did not fail its last check. The work is done one "page" at a time, which in this
 * folder means 65,536 consecutive sector numbers.
 *
 * Invariant: the place of a sector's last usable copy is remembered after that copy is gone, so that an alarm can name
 * the disk whose loss put the sector at risk.
 *
 * Example: sector 7 is on a:/disk1 and b:/disk2. Node a is switched off, and a week later the files vanish from
 * /disk2. `page(0)` then shows no usable copy, and `lastSeen(7)` is b:/disk2.
 */
import { PAGE_SECTORS } from '../../../../../codec/mesh/holdings-page.ts';
import type { NodeId } from '../../../../../domain/ids.ts';
import type { Queries } from '../../../../base/messaging/queries.ts';
import { forEachRun, pageOf, pageRange } from '../../../../proving/storage/pages.ts';
import { Machines } from '../../members/machines.ts';
import type { PathSummary, SectorProblem } from '../api.ts';
import type { StorageMember } from '../members.ts';
import { CopyMachines, isProxied, type MachineSet } from './copy-machines.ts';
import { type Failure, Inventory, type PollRequest } from './inventory.ts';
import { type OwnDisk, ViewChecks } from './view-checks.ts';

export type Place = Pick<PathSummary, 'node' | 'path'>;

export type Copy = Omit<PathSummary, 'sectors' | 'speed' | 'servedBy'>;

export const NONE = 0;
export const SEVERAL = 0xffff;

/** The usable copies of one page's sectors. Each array is indexed by the sector's offset in the page. */
export class PageCopies {
	/** Which node has a usable copy: `NONE`, `SEVERAL`, or its position in `inventories` plus one. */
	readonly node = new Uint16Array(PAGE_SECTORS);
	/** Which storage has a usable copy: `NONE`, `SEVERAL`, or a number from 1 that stands for its `storageKey`. */
	readonly storage = new Uint16Array(PAGE_SECTORS);
	/** A value of `LAST_COPY`: the state of the copy at `lastSeen`, as its node last reported it. */
	readonly last = new Uint8Array(PAGE_SECTORS);
	/** 1 if a usable copy is read without proxy storage. */
	readonly direct = new Uint8Array(PAGE_SECTORS);
	/** The `MachineSet` that all usable copies need. It has no meaning for a sector without one. */
	readonly needed = new Uint32Array(PAGE_SECTORS);
}

/** What the copies on one path of one node have in common. The numbers are those of `PageCopies` and `LastSeen`. */
interface PathCopy {
	readonly place: number;
	readonly node: number;
	/** `NONE` if the node or the path is down. */
	readonly storage: number;
	readonly needed: MachineSet;
	/** False for proxy storage, which reads through the miner software. */
	readonly isDirect: boolean;
	/** Whether the node last reported the path as working. Unlike `storage`, this ignores whether the node is up. */
	readonly isPathWorking: boolean;
}

/** What a storage node last reported about a copy. The node itself may have gone down since. */
export const LAST_COPY = {
	/** The files are damaged or not listed. */
	lost: 0,
	/** The path cannot be read. */
	unavailable: 1,
	/** The files are listed on a working path, and have not failed a check. */
	intact: 2,
	/** The node or path is down, and others list the sector through a view of it; see view-checks.ts. */
	viewed: 3,
} as const;

/** Where one page's sectors were last usable. Each array is indexed by the sector's offset in the page. */
class LastSeen {
	/** The number of the place (see `#placeNumbers`), or 0 if no node has ever listed the sector. */
	readonly places = new Uint16Array(PAGE_SECTORS);
	/** 1 if the copy in that place is known to have been usable. With 0, the place is a guess among the listed copies. */
	readonly wasUsable = new Uint8Array(PAGE_SECTORS);
}

/** The working state of one call of `Copies.page`. Sectors are identified by their offset in the page. */
interface PageScan {
	readonly page: number;
	readonly machines: CopyMachines;
	/** The result so far. */
	readonly copies: PageCopies;
	readonly lastSeen: LastSeen;
	/** 1 once the scan has met a copy of the sector, usable or not. */
	readonly isListed: Uint8Array;
	/**
	 * A mount or proxy storage (a "view") goes on listing the sectors of a disk that has failed. This names each such
	 * sector's disk, until a read has shown that the view still works (view-checks.ts).
	 */
	readonly failedDisks: ReturnType<ViewChecks['disksIn']>;
	/** The sectors that the scan has met in a view of their failed disk. Such a listing does not count as a copy. */
	readonly viewed: Map<number, OwnDisk>;
	/** By `storageKey`, the numbers for `PageCopies.storage`. */
	readonly storageNumbers: Map<string, number>;
}

export class Copies {
	/** One for each storage node of the miner, whether it is up or not. Each `poll` replaces the list. */
	inventories: readonly Inventory[] = [];
	/** The machines that the copies need. A `poll` that finds a change replaces it. */
	machines = new CopyMachines(new Machines([]), []);
	readonly viewChecks = new ViewChecks();
	/** By sector, why a check could not read a sector that no node lists. `MinerWatch.checkUnlisted` sets it. */
	unlisted: ReadonlyMap<number, SectorProblem> = new Map();
	/** The failed checks that each node has reported, by node name. Each `poll` replaces the map. */
	#failures: ReadonlyMap<string, readonly Failure[]> = new Map();
	/** Every place seen so far. Each has a single object, so callers can use a place as the key of a map. */
	readonly #places: Place[] = [];
	/** By `node:path`, the position in `#places` plus one. The number lets a sector's place fit in two bytes. */
	readonly #placeNumbers = new Map<string, number>();
	/** By page number. `page` and `restore` update the entries, and nothing removes them. */
	readonly #lastSeen = new Map<number, LastSeen>();

	/** Updates the inventories from the storage nodes. Returns true if anything has changed that the copies depend on. */
	async poll(
		queries: Queries,
		request: PollRequest,
		members: readonly StorageMember[],
		servers: Machines,
		signal: AbortSignal,
	): Promise<boolean> {
		const previous = new Map<NodeId, Inventory>(this.inventories.map((one) => [one.member.id, one]));
		const polled = members.map((member) => [previous.get(member.id) ?? new Inventory(member), member] as const);
		const changes = await Promise.all(polled.map(([one, member]) => one.poll(queries, request, member, signal)));
		this.inventories = polled.map(([one]) => one);
		this.#failures = new Map(this.inventories.map(({ member, failed }) => [member.name, failed]));
		const hasOtherNodes = previous.size !== members.length || members.some(({ id }) => !previous.has(id));
		const hasOtherViews = this.viewChecks.update(this.inventories);
		const hasChanged = changes.includes(true) || hasOtherNodes || hasOtherViews || servers !== this.machines.servers;
		if (hasChanged) this.machines = new CopyMachines(servers, this.inventories);
		return hasChanged;
	}

	/**
	 * Computes the usable copies of a page's sectors, and updates where each sector was last seen. A walk through the
	 * pages passes the same `machines` for all, because a poll in between would renumber the sets.
	 */
	page(page: number, machines: CopyMachines): PageCopies {
		const scan: PageScan = {
			page,
			machines,
			copies: new PageCopies(),
			lastSeen: this.#lastSeenIn(page),
			isListed: new Uint8Array(PAGE_SECTORS),
			failedDisks: this.viewChecks.disksIn(page, machines),
			viewed: new Map(),
			storageNumbers: new Map(),
		};
		for (const [position, inventory] of this.inventories.entries()) this.#scanNode(scan, inventory, position + 1);
		// If a sector in a view of a failed disk has no other copy, its alarm should name the disk instead of the view.
		for (const [offset, disk] of scan.viewed) {
			if (scan.copies.node[offset] !== NONE) continue;
			scan.lastSeen.places[offset] = this.#placeNumber(disk);
			scan.copies.last[offset] = LAST_COPY.viewed;
		}
		return scan.copies;
	}

	/** Adds every copy that one storage node lists in the page. */
	#scanNode(scan: PageScan, inventory: Inventory, nodeNumber: number): void {
		const failed = failedOffsets(inventory, scan.page);
		const paths = new Map<number, PathCopy | undefined>();
		// A run says that the sectors at the offsets `first` to `last` are on the path with this index.
		forEachRun(inventory.runs(scan.page), (first, last, index) => {
			const path = paths.getOrInsertComputed(index, () => this.#describePath(scan, inventory, nodeNumber, index));
			if (path === undefined) return;
			for (let offset = first; offset <= last; offset++) {
				const disk = scan.failedDisks[offset];
				const isViewOfFailedDisk = disk !== undefined && scan.machines.readsFrom(inventory, index, disk.node);
				if (isViewOfFailedDisk) scan.viewed.set(offset, disk);
				else scanCopy(scan, inventory, path, offset, failed.has(offset));
			}
		});
	}

	#describePath(scan: PageScan, inventory: Inventory, nodeNumber: number, index: number): PathCopy | undefined {
		const copy = copyAt(inventory, index);
		if (copy === undefined) return undefined;
		const storage = scan.storageNumbers.getOrInsert(storageKey(copy), scan.storageNumbers.size + 1);
		return {
			place: this.#placeNumber(copy),
			node: nodeNumber,
			storage: copy.problem === null ? storage : NONE,
			needed: scan.machines.neededBy(inventory, index),
			isDirect: !isProxied(inventory, copy.path),
			isPathWorking: inventory.paths[index]?.problem === null,
		};
	}

	/** Sets the place of a sector's last usable copy from a record that was made before this node started. */
	restore(sector: number, place: Place): void {
		const { places, wasUsable } = this.#lastSeenIn(pageOf(sector));
		places[sector % PAGE_SECTORS] = this.#placeNumber(place);
		wasUsable[sector % PAGE_SECTORS] = 1;
	}

	/** Why the sector failed its check on the node of its last usable copy. */
	lastFailure(sector: number): Failure | undefined {
		const place = this.lastSeen(sector);
		return place === null ? undefined : this.#failures.get(place.node)?.find(({ sectors }) => sectors.has(sector));
	}

	/** Where the sector's last usable copy was, or our best guess. Null if no node has ever listed the sector. */
	lastSeen(sector: number): Place | null {
		const number = this.#lastSeen.get(pageOf(sector))?.places[sector % PAGE_SECTORS] ?? 0;
		return number === 0 ? null : (this.#places[number - 1] as Place);
	}

	/**
	 * The sector's listed copies, with the one that was last usable at the end. If no copy is usable and that one is no
	 * longer listed, an entry at the end says what became of it.
	 */
	of(sector: number): readonly Copy[] {
		const found = this.listed(sector);
		const place = this.lastSeen(sector);
		const isLast = ({ node, path }: Place): number => Number(node === place?.node && path === place.path);
		if (found.some((copy) => copy.problem === null || isLast(copy))) return found.sort((a, b) => isLast(a) - isLast(b));
		// No listed copy explains the loss. Use the cause that a check has found, or else infer it from the last place.
		const { node, path = null, detail = null } = this.unlisted.get(sector) ?? {};
		if (node) return [...found, { node, path, id: null, problem: detail }];
		if (place === null) return found;
		const isStorage = this.inventories.some(({ member }) => member.name === place.node);
		const problem = isStorage ? FILES_GONE : `${place.node} is no longer a storage node of this miner`;
		return [...found, { ...place, id: null, problem }];
	}

	/** The copies that the inventories list, whether they are usable or not. */
	listed(sector: number): Copy[] {
		const owner = this.viewChecks.diskOf(sector, this.machines)?.node;
		return this.inventories.flatMap((inventory) =>
			inventory.pathsOf(sector).flatMap((index) => {
				const copy = copyAt(inventory, index);
				if (copy === undefined) return [];
				const hasLostDisk = owner !== undefined && this.machines.readsFrom(inventory, index, owner);
				const failure = hasLostDisk ? `its disk in ${owner} is unavailable` : failureOf(inventory, sector);
				return { ...copy, problem: copy.problem ?? failure };
			}),
		);
	}

	/** The number of storages with a usable copy of the sector. Proxy storage counts only if there is no other. */
	count(sector: number): number {
		const usable = this.listed(sector).filter(({ problem }) => problem === null);
		const direct = usable.filter(
			({ node, path }) => !this.inventories.some((one) => one.member.name === node && isProxied(one, path)),
		);
		return new Set((direct.length > 0 ? direct : usable).map(storageKey)).size;
	}

	withSpeeds(paths: readonly PathSummary[]): readonly PathSummary[] {
		const byNode = new Map(this.inventories.map(({ member, speeds }) => [member.name, speeds]));
		return paths.map((one) => {
			const speed = byNode.get(one.node)?.get(one.path);
			return speed === undefined ? one : { ...one, speed };
		});
	}

	#lastSeenIn(page: number): LastSeen {
		return this.#lastSeen.getOrInsertComputed(page, () => new LastSeen());
	}

	#placeNumber({ node, path }: Place): number {
		return this.#placeNumbers.getOrInsertComputed(`${node}:${path}`, () => this.#places.push({ node, path }));
	}
}

export const FILES_GONE = 'the replica or the cache is no longer there';

/** `index` is a position in the inventory's paths. */
export function copyAt({ member, paths, outage }: Inventory, index: number): Copy | undefined {
	const one = paths[index];
	return one && { node: member.name, path: one.path, id: one.id, problem: outage ?? one.problem };
}

/** Equal for paths that are the same storage, such as one NFS export on two nodes. */
function storageKey({ id, node, path }: Copy): string {
	return id ?? `${node}:${path}`;
}

function failureOf({ failed }: Inventory, sector: number): string | null {
	const group = failed.find(({ sectors }) => sectors.has(sector));
	if (group === undefined) return null;
	// A node reports failures in groups, and sends the detail only for the first sector of each.
	return group.sectors.bounds[0] === sector
		? `a check failed: ${group.detail}`
		: 'a check failed; `poster-node check` names the cause';
}

function failedOffsets({ failed }: Inventory, page: number): ReadonlySet<number> {
	return new Set(
		failed.flatMap(({ sectors }) => [...sectors.intersect(pageRange(page))].map((sector) => sector % PAGE_SECTORS)),
	);
}

/** Takes one listed copy of a sector: updates where the sector was last seen, and counts the copy if it is usable. */
function scanCopy(scan: PageScan, inventory: Inventory, path: PathCopy, offset: number, hasFailedCheck: boolean): void {
	const { copies, lastSeen, isListed } = scan;
	const isUsable = path.storage !== NONE && !hasFailedCheck;

	// After a start, we may never have seen a usable copy and must guess which one was lost last. Take the first that is
	// listed, but prefer a node that is up: one that is down may have been off for a long time.
	const needsGuess = lastSeen.wasUsable[offset] === 0 && copies.node[offset] === NONE;
	const isBestGuess = needsGuess && (isListed[offset] === 0 || inventory.outage === null);
	if (isUsable || isBestGuess) lastSeen.places[offset] = path.place;
	if (lastSeen.places[offset] === path.place) {
		const stateOfFiles = hasFailedCheck ? LAST_COPY.lost : LAST_COPY.intact;
		copies.last[offset] = path.isPathWorking ? stateOfFiles : LAST_COPY.unavailable;
	}
	isListed[offset] = 1;

	if (!isUsable) return;
	// Until the node answers, we have only its published holdings, and those include damaged sectors.
	lastSeen.wasUsable[offset] = Number(inventory.hasAnswered);
	addCopy(copies, offset, path, scan.machines);
}

/**
 * Records a usable copy. The miner software reads the same disks as the storage nodes. So beside a direct copy, proxy
 * storage is a further node that can serve the sector, but neither a further storage nor a spare for a machine.
 */
function addCopy(
	{ node, storage, direct, needed }: PageCopies,
	offset: number,
	copy: PathCopy,
	machines: CopyMachines,
): void {
	const hadDirect = direct[offset] === 1;
	// The first direct copy starts the count anew, and so replaces what proxy storage has recorded.
	const isFirst = copy.isDirect ? !hadDirect : node[offset] === NONE;
	recordCopy(node, offset, copy.node);
	if (isFirst) {
		storage[offset] = copy.storage;
		needed[offset] = copy.needed;
		direct[offset] = Number(copy.isDirect);
	} else if (copy.isDirect || !hadDirect) {
		recordCopy(storage, offset, copy.storage);
		needed[offset] = machines.common(needed[offset] as MachineSet, copy.needed);
	}
}

/** Records that `value` has a copy at the offset. A second, different value turns the entry into `SEVERAL`. */
function recordCopy(values: Uint16Array, offset: number, value: number): void {
	values[offset] = values[offset] === NONE || values[offset] === value ? value : SEVERAL;
}
