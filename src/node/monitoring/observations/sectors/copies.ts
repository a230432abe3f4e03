/** Combines the inventories of all storage nodes for one miner, one page of sector numbers at a time. */
import { PAGE_SECTORS } from '../../../../codec/mesh/holdings-page.ts';
import type { NodeId } from '../../../../domain/ids.ts';
import type { Queries } from '../../../base/messaging/queries.ts';
import { forEachRun, pageOf, pageRange } from '../../../proving/storage/pages.ts';
import type { PathSummary, SectorProblem } from './api.ts';
import { type Failure, Inventory, type Wanted } from './inventory.ts';
import type { StorageMember } from './members.ts';

export interface Place {
	readonly node: string;
	readonly path: string | null;
}

export type Copy = Omit<PathSummary, 'sectors' | 'speed'>;

export const NONE = 0;
export const SEVERAL = 0xffff;

/** The usable copies by offset in the page. Each value is `NONE`, `SEVERAL` or a number from 1. */
export interface PageCopies {
	/** The position in `inventories`, plus one. */
	readonly node: Uint16Array;
	readonly storage: Uint16Array;
	/** The state of the copy at `lastSeen`, as its node last reported it. */
	readonly last: Uint8Array;
	/** 1 if a usable copy is read without proxy storage. */
	readonly direct: Uint8Array;
}

/** `lost`: the files are gone or damaged. `unavailable`: the path is. */
export const LAST_COPY = { lost: 0, unavailable: 1, sound: 2 } as const;

/** By offset in the page. */
interface LastSeen {
	readonly places: Uint16Array;
	/** 0 if no copy is known to have been usable. The place is then that of a listed copy. */
	readonly wasUsable: Uint8Array;
}

export class Copies {
	inventories: readonly Inventory[] = [];
	/** Why a check could not read a sector that no node lists, by sector. */
	unlisted: ReadonlyMap<number, SectorProblem> = new Map();
	/** By node name. */
	#failures: ReadonlyMap<string, readonly Failure[]> = new Map();
	readonly #places: Place[] = [];
	/** Positions in `#places`, plus one. */
	readonly #placeNumbers = new Map<string, number>();
	/** By page and offset: the place number of the last usable copy. It outlives the copy, so that an alarm can name the loss. */
	readonly #lastSeen = new Map<number, LastSeen>();

	/** Returns true if anything changed. */
	async poll(
		queries: Queries,
		wanted: Wanted,
		members: readonly StorageMember[],
		signal: AbortSignal,
	): Promise<boolean> {
		const known = new Map<NodeId, Inventory>(this.inventories.map((one) => [one.member.id, one]));
		const polled = members.map((member) => [known.get(member.id) ?? new Inventory(member), member] as const);
		const changes = await Promise.all(polled.map(([one, member]) => one.poll(queries, wanted, member, signal)));
		this.inventories = polled.map(([one]) => one);
		this.#failures = new Map(this.inventories.map(({ member, failed }) => [member.name, failed]));
		return changes.includes(true) || known.size !== members.length || members.some(({ id }) => !known.has(id));
	}

	page(page: number): PageCopies {
		const [node, storage] = [new Uint16Array(PAGE_SECTORS), new Uint16Array(PAGE_SECTORS)];
		const { places, wasUsable } = this.#lastSeenIn(page);
		const [isListed, states] = [new Uint8Array(PAGE_SECTORS), new Uint8Array(PAGE_SECTORS)];
		const direct = new Uint8Array(PAGE_SECTORS);
		const storages = new Map<string, number>();
		this.inventories.forEach((inventory, position) => {
			const hasFailed = failedIn(inventory, page);
			const paths = new Map<number, { place: number; storage: number }>();
			forEachRun(inventory.runs(page), (first, last, index) => {
				const copy = paths.has(index) ? undefined : copyAt(inventory, index);
				if (copy !== undefined) {
					const key = storageKey(copy);
					if (!storages.has(key)) storages.set(key, storages.size + 1);
					const storage = copy.problem === null ? (storages.get(key) as number) : NONE;
					paths.set(index, { place: this.#numberOf(copy), storage });
				}
				const path = paths.get(index);
				const state = inventory.paths[index]?.problem === null ? LAST_COPY.sound : LAST_COPY.unavailable;
				const isDirect = !isProxied(inventory, inventory.paths[index]?.path);
				for (let offset = first; path !== undefined && offset <= last; offset++) {
					const isUsable = path.storage !== NONE && !hasFailed.has(offset);
					// Without a history, a node that is up is taken to have lost its copy later than one that is down.
					const isGuess =
						wasUsable[offset] === 0 && node[offset] === NONE && (isListed[offset] === 0 || inventory.outage === null);
					if (isUsable || isGuess) places[offset] = path.place;
					if (places[offset] === path.place)
						states[offset] = state === LAST_COPY.sound && hasFailed.has(offset) ? LAST_COPY.lost : state;
					isListed[offset] = 1;
					if (!isUsable) continue;
					wasUsable[offset] = Number(inventory.hasAnswered);
					add(node, offset, position + 1);
					add(storage, offset, path.storage);
					if (isDirect) direct[offset] = 1;
				}
			});
		});
		return { node, storage, last: states, direct };
	}

	/** Sets the place of a sector's last usable copy, as an earlier run saw it. */
	restore(sector: number, place: Place): void {
		const { places, wasUsable } = this.#lastSeenIn(pageOf(sector));
		places[sector % PAGE_SECTORS] = this.#numberOf(place);
		wasUsable[sector % PAGE_SECTORS] = 1;
	}

	/** Why the sector failed its check on the node of its last usable copy. */
	lastFailure(sector: number): Failure | undefined {
		const place = this.lastSeen(sector);
		return place === null ? undefined : this.#failures.get(place.node)?.find(({ sectors }) => sectors.has(sector));
	}

	lastSeen(sector: number): Place | null {
		const number = this.#lastSeen.get(pageOf(sector))?.places[sector % PAGE_SECTORS] ?? 0;
		return number === 0 ? null : (this.#places[number - 1] as Place);
	}

	/** Every copy of the sector, ending with the last usable one, even if that is gone. */
	of(sector: number): readonly Copy[] {
		const [found, place] = [this.listed(sector), this.lastSeen(sector)];
		const isLast = ({ node, path }: Place): number => Number(node === place?.node && path === place.path);
		if (found.some((copy) => copy.problem === null || isLast(copy))) return found.sort((a, b) => isLast(a) - isLast(b));
		const { node, path = null, detail = null } = this.unlisted.get(sector) ?? {};
		if (node) return [...found, { node, path, id: null, problem: detail }];
		if (place === null) return found;
		const isStorage = this.inventories.some(({ member }) => member.name === place.node);
		const problem = isStorage ? FILES_GONE : `${place.node} is no longer a storage node of this miner`;
		return [...found, { ...place, id: null, problem }];
	}

	listed(sector: number): Copy[] {
		return this.inventories.flatMap((inventory) =>
			inventory.pathsOf(sector).flatMap((index) => {
				const copy = copyAt(inventory, index);
				return copy === undefined ? [] : { ...copy, problem: copy.problem ?? failureOf(inventory, sector) };
			}),
		);
	}

	withSpeeds(paths: readonly PathSummary[]): readonly PathSummary[] {
		const byNode = new Map(this.inventories.map(({ member, speeds }) => [member.name, speeds]));
		return paths.map((one) => {
			const speed = byNode.get(one.node)?.get(one.path);
			return speed === undefined ? one : { ...one, speed };
		});
	}

	#lastSeenIn(page: number): LastSeen {
		const seen = this.#lastSeen.get(page) ?? {
			places: new Uint16Array(PAGE_SECTORS),
			wasUsable: new Uint8Array(PAGE_SECTORS),
		};
		this.#lastSeen.set(page, seen);
		return seen;
	}

	#numberOf({ node, path }: Place): number {
		const key = `${node}:${path}`;
		if (!this.#placeNumbers.has(key)) this.#placeNumbers.set(key, this.#places.push({ node, path }));
		return this.#placeNumbers.get(key) as number;
	}
}

export const FILES_GONE = 'the replica or the cache is no longer there';

/** `index` is a position in the inventory's paths. */
export function copyAt({ member, paths, outage }: Inventory, index: number): Copy | undefined {
	const one = paths[index];
	return one && { node: member.name, path: one.path, id: one.id, problem: outage ?? one.problem };
}

/** A node lists the sectors of its proxy storage without a path. */
export function isProxied({ member }: Inventory, path: string | null | undefined): boolean {
	return path === null && member.hasProxy === true;
}

/** Equal for paths that are the same storage, such as one NFS export on two nodes. */
export function storageKey({ id, node, path }: Copy): string {
	return id ?? `${node}:${path}`;
}

function failureOf({ failed }: Inventory, sector: number): string | null {
	const group = failed.find(({ sectors }) => sectors.has(sector));
	if (group === undefined) return null;
	return group.sectors.bounds[0] === sector
		? `a check failed: ${group.detail}`
		: 'a check failed; `poster-node check` names the cause';
}

function failedIn({ failed }: Inventory, page: number): ReadonlySet<number> {
	return new Set(
		failed.flatMap(({ sectors }) => [...sectors.intersect(pageRange(page))].map((sector) => sector % PAGE_SECTORS)),
	);
}

function add(values: Uint16Array, offset: number, value: number): void {
	values[offset] = values[offset] === NONE || values[offset] === value ? value : SEVERAL;
}
