/**
 * What is to be opened before anybody asks: the open work items of this machine's sectors, the most urgent first, and
 * what became of each sector. A sector that failed is tried again in a later epoch, not sooner: two failures that are an
 * epoch apart are what the core may tell others as a refusal.
 */
import type { Bitfield } from '../../domain/bitfield.ts';
import type { SectorNumber } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { type CommittedSector, type Manifest, manifestIndex } from '../../domain/manifest.ts';
import type { SectorChallenge } from '../../domain/vanilla.ts';
import type { WorkItem } from '../../domain/work.ts';
import type { VanillaSource } from '../../ports/vanilla.ts';
import { FolderLines } from './folder-lines.ts';
import type { ReadOutcome, SectorRead } from './read-queue.ts';
import type { ReadRoom } from './read-room.ts';
import { spread } from './spread.ts';

export interface AheadWork {
	readonly work: WorkItem;
	readonly manifest: Manifest;
	/** Those of the manifest that lie on this machine. */
	readonly sectors: Bitfield;
}

interface Progress {
	readonly work: WorkItem;
	readonly sectors: Bitfield;
	readonly group: string;
	readonly manifest: Manifest;
	/** Not asked for yet, in the order of reading. */
	readonly waiting: FolderLines<SectorNumber>;
	readonly failed: Set<SectorNumber>;
	readonly done: Set<SectorNumber>;
}

export function challengeGroup({ proofType, miner, randomness }: SectorChallenge): string {
	return `${proofType}/${miner}/${randomness}`;
}

/** The commitment is part of it: a request with a wrong one must not spoil the answer to a right one. */
export function sectorKey(group: string, { number, commR }: CommittedSector): string {
	return `${group}/${number}/${commR}`;
}

export function readOf(
	source: Pick<VanillaSource, 'folderOf'>,
	{ proofType, miner, randomness }: SectorChallenge,
	sector: CommittedSector,
): SectorRead {
	const challenge = { proofType, miner, randomness };
	const group = challengeGroup(challenge);
	return { group, key: sectorKey(group, sector), challenge, sector, folder: source.folderOf(miner, sector.number) };
}

export class AheadPlan {
	readonly #source: Pick<VanillaSource, 'folderOf'>;
	/** In the order of urgency. */
	#works: readonly Progress[] = [];
	#byGroup: ReadonlyMap<string, readonly Progress[]> = new Map();

	constructor(source: Pick<VanillaSource, 'folderOf'>) {
		this.#source = source;
	}

	/** Replaces the list. What is known of an item that stays is kept. */
	replace(works: readonly AheadWork[]): void {
		const known = new Map(this.#works.map((progress) => [progress.work.id, progress]));
		this.#works = works.slice(0, limits.vanillaWorks).map((next) => {
			const progress = known.get(next.work.id);
			if (progress === undefined) return this.#begin(next);
			return progress.sectors.equals(next.sectors) ? progress : this.#goOn(progress, next);
		});
		this.#byGroup = Map.groupBy(this.#works, ({ group }) => group);
	}

	/** The next sector to open that there is room for, asked for once; undefined when there is none, or no memory for it. */
	next(room: ReadRoom, fits: (work: WorkItem) => boolean): SectorRead | undefined {
		for (const progress of this.#works) {
			while (fits(progress.work)) {
				const number = progress.waiting.take(room);
				if (number === undefined) break;
				const sector = progress.manifest[manifestIndex(progress.manifest, number)];
				if (sector !== undefined && !progress.done.has(number)) return readOf(this.#source, progress.work, sector);
			}
		}
		return undefined;
	}

	/** Notes the outcome of a sector, opened ahead or on request; returns the open items that it belongs to. */
	settle(read: SectorRead, outcome: ReadOutcome): readonly WorkItem[] {
		const owners = this.#owners(read);
		for (const { done, failed } of owners) {
			if ('proof' in outcome) done.add(read.sector.number);
			else failed.add(read.sector.number);
		}
		return owners.map(({ work }) => work);
	}

	/** Lets failed sectors be tried again, after those that were not tried yet: a disk that hangs keeps no other waiting. */
	retryFailed(): void {
		for (const progress of this.#works) {
			progress.waiting.add(progress.failed);
			progress.failed.clear();
		}
	}

	/** Whether the sector belongs to an item of the list. */
	wants(read: SectorRead): boolean {
		return this.#owners(read).length > 0;
	}

	#owners({ group, sector }: SectorRead): readonly Progress[] {
		const works = this.#byGroup.get(group) ?? [];
		return works.filter(
			({ manifest, sectors }) =>
				sectors.has(sector.number) && manifest[manifestIndex(manifest, sector.number)]?.commR === sector.commR,
		);
	}

	#begin({ work, manifest, sectors }: AheadWork): Progress {
		return {
			work,
			sectors,
			group: challengeGroup(work),
			manifest,
			waiting: this.#lines(work, orderOf(manifest, sectors)),
			failed: new Set(),
			done: new Set(),
		};
	}

	/** Another set of sectors of the same item: those that stay are where they were, the ones asked for included. */
	#goOn(before: Progress, { sectors }: AheadWork): Progress {
		const stays = (number: SectorNumber): boolean => sectors.has(number);
		const added = orderOf(before.manifest, sectors.subtract(before.sectors));
		return {
			...before,
			sectors,
			waiting: this.#lines(before.work, [...before.waiting.items().filter(stays), ...added]),
			failed: new Set([...before.failed].filter(stays)),
			done: new Set([...before.done].filter(stays)),
		};
	}

	#lines({ miner }: WorkItem, sectors: Iterable<SectorNumber>): FolderLines<SectorNumber> {
		return new FolderLines((sector) => this.#source.folderOf(miner, sector), sectors);
	}
}

/** In which those of the manifest are read that lie here. */
function orderOf(manifest: Manifest, sectors: Bitfield): readonly SectorNumber[] {
	return spread(manifest.map(({ number }) => number).filter((number) => sectors.has(number)));
}
