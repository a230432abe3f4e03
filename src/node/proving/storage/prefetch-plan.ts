/**
 * Once a challenge is known, a storage node generates its vanilla proofs before a prover asks for them. This file tells
 * vanilla-server.ts which sector to prefetch next, most urgent partition first.
 *
 * A failed sector is retried in the next epoch, because the core tells the mesh that it cannot serve a sector only
 * after failures in two different epochs.
 */
import { type CommittedSector, type Manifest, manifestIndex } from '../../../codec/mesh/manifest.ts';
import type { SectorChallenge } from '../../../codec/mesh/vanilla.ts';
import type { Bitfield } from '../../../domain/bitfield.ts';
import type { ActorId, SectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { WorkItem } from '../../../domain/work.ts';
import type { VanillaSource } from '../../../ports/vanilla.ts';
import type { ReadOutcome, SectorRead } from './read-queue.ts';
import { FolderQueues, interleave, type ReadLimiter } from './read-scheduling.ts';

export interface PrefetchWork {
	readonly work: WorkItem;
	readonly manifest: Manifest;
	/** The manifest's sectors that are stored locally. */
	readonly sectors: Bitfield;
}

interface Progress extends PrefetchWork {
	readonly group: string;
	/** Sectors not requested yet, in reading order. */
	readonly waiting: FolderQueues<SectorNumber>;
	readonly failed: Set<SectorNumber>;
	readonly done: Set<SectorNumber>;
}

/** A key for the challenge, which all partitions of a deadline share. */
export function challengeGroup({ proofType, miner, randomness }: SectorChallenge): string {
	return `${proofType}/${miner}/${randomness}`;
}

/** Includes comm_r, so that a request with a wrong commitment cannot poison the result for the right one. */
export function sectorKey(group: string, { number, commR }: CommittedSector): string {
	return `${group}/${number}/${commR}`;
}

type Folders = Pick<VanillaSource, 'folderOf' | 'queueOf'>;

function queueOf(source: Folders, miner: ActorId, sector: SectorNumber): number | undefined {
	return source.queueOf?.(miner, sector) ?? source.folderOf(miner, sector);
}

export function readOf(
	source: Folders,
	{ proofType, miner, randomness }: SectorChallenge,
	sector: CommittedSector,
): SectorRead {
	const challenge = { proofType, miner, randomness };
	const group = challengeGroup(challenge);
	return { group, key: sectorKey(group, sector), challenge, sector, folder: queueOf(source, miner, sector.number) };
}

export class PrefetchPlan {
	readonly #source: Folders;
	/** Most urgent first. */
	#works: readonly Progress[] = [];
	#byGroup: ReadonlyMap<string, readonly Progress[]> = new Map();

	constructor(source: Folders) {
		this.#source = source;
	}

	/** Replaces the list and keeps the progress of partitions that remain. */
	replace(works: readonly PrefetchWork[]): void {
		const previous = new Map(this.#works.map((progress) => [progress.work.id, progress]));
		this.#works = works.slice(0, limits.vanillaWorks).map((next) => {
			const progress = previous.get(next.work.id);
			if (progress === undefined) return this.#begin(next);
			return progress.sectors.equals(next.sectors) ? progress : this.#update(progress, next);
		});
		this.#byGroup = Map.groupBy(this.#works, ({ group }) => group);
	}

	/** Takes the next sector that fits both the read limit and the cache. */
	next(limiter: ReadLimiter, fits: (work: WorkItem) => boolean): SectorRead | undefined {
		for (const progress of this.#works) {
			while (fits(progress.work)) {
				const number = progress.waiting.take(limiter);
				if (number === undefined) break;
				const sector = progress.manifest[manifestIndex(progress.manifest, number)];
				if (sector !== undefined && !progress.done.has(number)) return readOf(this.#source, progress.work, sector);
			}
		}
		return undefined;
	}

	/**
	 * Records the outcome of any read and returns the listed partitions that want the sector. A sector that is still
	 * being copied may not be indexed yet, so every partition that contains it is returned.
	 */
	settle(read: SectorRead, outcome: ReadOutcome): readonly WorkItem[] {
		const wanting = this.#partitionsWanting(read);
		for (const { done, failed } of wanting) {
			if ('proof' in outcome) done.add(read.sector.number);
			else failed.add(read.sector.number);
		}
		return ('arriving' in outcome ? this.#partitionsWith(read) : wanting).map(({ work }) => work);
	}

	/** Queues failed sectors behind the untried ones, so that a hung disk does not delay those. */
	retryFailed(): void {
		for (const progress of this.#works) {
			progress.waiting.add(progress.failed);
			progress.failed.clear();
		}
	}

	/** Whether the sector belongs to a listed partition. */
	wants(read: SectorRead): boolean {
		return this.#partitionsWanting(read).length > 0;
	}

	#partitionsWanting(read: SectorRead): readonly Progress[] {
		return this.#partitionsWith(read).filter(({ sectors }) => sectors.has(read.sector.number));
	}

	#partitionsWith({ group, sector }: SectorRead): readonly Progress[] {
		const works = this.#byGroup.get(group) ?? [];
		return works.filter(({ manifest }) => manifest[manifestIndex(manifest, sector.number)]?.commR === sector.commR);
	}

	#begin({ work, manifest, sectors }: PrefetchWork): Progress {
		return {
			work,
			sectors,
			group: challengeGroup(work),
			manifest,
			waiting: this.#queues(work, orderOf(manifest, sectors)),
			failed: new Set(),
			done: new Set(),
		};
	}

	/** Applies a changed sector set. Remaining sectors keep their progress, including reads in flight. */
	#update(before: Progress, { sectors }: PrefetchWork): Progress {
		const stays = (number: SectorNumber): boolean => sectors.has(number);
		const added = orderOf(before.manifest, sectors.subtract(before.sectors));
		return {
			...before,
			sectors,
			waiting: this.#queues(before.work, [...before.waiting.items().filter(stays), ...added]),
			failed: new Set([...before.failed].filter(stays)),
			done: new Set([...before.done].filter(stays)),
		};
	}

	#queues({ miner }: WorkItem, sectors: Iterable<SectorNumber>): FolderQueues<SectorNumber> {
		return new FolderQueues((sector) => queueOf(this.#source, miner, sector), sectors);
	}
}

/** The manifest's local sectors in reading order. */
function orderOf(manifest: Manifest, sectors: Bitfield): readonly SectorNumber[] {
	return interleave(manifest.map(({ number }) => number).filter((number) => sectors.has(number)));
}
