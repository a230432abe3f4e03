/** Disks with sectors, and the vanilla worker that reads them. Its texts and times are those of docs/development/worker-protocol.md. */
import { hash } from 'node:crypto';
import { PAGE_SECTORS } from '../../../../src/codec/mesh/holdings-page.ts';
import { SECTOR_FAILURES, type VanillaRequest } from '../../../../src/codec/mesh/vanilla.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { assert, PosterError } from '../../../../src/domain/errors.ts';
import { hex32 } from '../../../../src/domain/ids.ts';
import { proofShape } from '../../../../src/domain/proofs/proof.ts';
import { withCause } from '../../../../src/io/native/storage/storage-texts.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import type { Trait } from '../../../../src/ports/machine.ts';
import type {
	Holdings,
	ReadFailure,
	StorageProblem,
	VanillaResult,
	VanillaSource,
} from '../../../../src/ports/vanilla.ts';
import { fakeVanilla } from '../../../support/fakes/fake-proofs.ts';

export type Outage = 'unmounted' | 'denied' | 'stale' | 'hung';
export type Damage = 'no-replica' | 'no-cache' | 'corrupt' | 'truncated' | 'arriving' | 'denied' | 'cache-denied';

const NO_FILES = 'no replica or no cache in any folder';
const READ_MS = 10;
/** A sector takes about this many reads in a row. */
const READS = 10;
/** The worker reports a stuck call after the first time, and gives up on its sector after the second. */
const STUCK_MS = 15_000;
const HUNG_MS = 30_000;
/** It then also reads another copy, or answers at once on a path that is known to hang. */
const SECOND_COPY_MS = 2_000;
const OUTAGES: Readonly<Record<Outage, string>> = {
	unmounted: ' has no sealed/, cache/, update/ or update-cache/: is it mounted, and is it the right path?',
	denied: '/sealed: Permission denied (os error 13)',
	stale: '/sealed: Stale file handle (os error 116)',
	hung: ' is not responding',
};

/** The commitment of a sector on the chain and on every disk. */
export function commROf(miner: number, sector: number) {
	return hex32(`${hash('sha256', `comm_r ${miner} ${sector}`).slice(0, 62)}00`);
}

export class Disk {
	readonly path: string;
	/** The id in its sectorstore.json, or null without that file. */
	id: string | null;
	readMs = READ_MS;
	/** The sectors whose files have a trait, such as being symbolic links, by their name. */
	readonly traits = new Map<string, Trait>();
	/** Counts the changes of the files. */
	version = 0;
	#outage: Outage | undefined;
	/** When a read, and when a scan, first met the current outage. */
	noticedMs: number | undefined;
	scannedMs: number | undefined;
	readonly #files = new Map<number, Map<number, Damage | undefined>>();

	/** `sectors` is by miner. */
	constructor(path: string, sectors: Readonly<Record<number, readonly number[]>> = {}) {
		this.path = path;
		this.id = path;
		for (const [miner, numbers] of Object.entries(sectors)) this.write(Number(miner), numbers);
	}

	get outage(): Outage | undefined {
		return this.#outage;
	}

	set outage(outage: Outage | undefined) {
		this.#outage = outage;
		this.noticedMs = undefined;
		this.scannedMs = undefined;
	}

	get miners(): number[] {
		return [...this.#files.keys()];
	}

	/** Stores the sectors, whole or with damage. */
	write(miner: number, sectors: readonly number[], damage?: Damage): void {
		const files = this.#files.get(miner) ?? new Map();
		for (const sector of sectors) files.set(sector, damage);
		this.#files.set(miner, files);
		this.version++;
	}

	delete(miner: number, sectors: readonly number[]): void {
		for (const sector of sectors) this.#files.get(miner)?.delete(sector);
		this.version++;
	}

	/** The miner's sectors, apart from those with one of these kinds of damage. */
	sectors(miner: number, ...without: readonly Damage[]): number[] {
		const all = [...(this.#files.get(miner) ?? [])];
		return all.flatMap(([sector, damage]) => (without.includes(damage as Damage) ? [] : sector));
	}

	/** Undefined if the sector can be read. */
	failureOf(miner: number, sector: number): ReadFailure | undefined {
		const files = this.#files.get(miner);
		if (!files?.has(sector)) return { failure: 'missing', detail: NO_FILES };
		const name = `s-t0${miner}-${sector}`;
		const replica = `${this.path}/sealed/${name}`;
		const pAux = `${this.path}/cache/${name}/p_aux`;
		if (this.outage === 'denied') return { failure: 'unreadable', detail: `${pAux}: Permission denied (os error 13)` };
		if (this.outage !== undefined) return { failure: 'unavailable', detail: this.path + OUTAGES[this.outage] };
		const failures: Record<Damage, ReadFailure> = {
			'no-replica': { failure: 'missing', detail: NO_FILES },
			'no-cache': { failure: 'missing', detail: NO_FILES },
			corrupt: {
				failure: 'failed',
				detail: `${replica}: the replica or its tree is corrupt`,
			},
			truncated: { failure: 'short', detail: `${replica} is shorter than the sector` },
			arriving: { failure: 'short', detail: `${replica} is shorter than the sector`, arriving: replica },
			denied: { failure: 'unreadable', detail: `${replica}: Permission denied (os error 13)` },
			'cache-denied': { failure: 'unreadable', detail: `${pAux}: Permission denied (os error 13)` },
		};
		return failures[files.get(sector) as Damage];
	}
}

/** The sectors that a machine last saw, by path and miner. It is in the home, so it outlasts a restart. */
export type SectorIndex = Map<string, { readonly version: number; readonly sectors: ReadonlyMap<number, Bitfield> }>;

export interface SourceParts {
	readonly clock: Clock;
	readonly index: SectorIndex;
	/** Throws if the worker cannot run. */
	readonly requireWorker: () => void;
}

export class DiskSource implements VanillaSource {
	readonly #parts: SourceParts;
	readonly #disks: readonly Disk[];
	readonly #read = new Set<Disk>();
	/** A scan returns the same objects for as long as their content stays the same. */
	readonly #kept = new Map<string, { readonly stamp: string; readonly value: unknown }>();
	#isClosed = false;

	constructor(parts: SourceParts, disks: readonly Disk[]) {
		this.#parts = parts;
		this.#disks = disks;
	}

	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		signal.throwIfAborted();
		this.#requireWorker();
		const { clock } = this.#parts;
		const startMs = clock.now();
		const reads = request.sectors.map((sector) => ({ sector, ms: this.#readMs(request.miner, sector.number) }));
		for (const { sector, ms } of reads.sort((a, b) => a.ms - b.ms)) {
			if (clock.now() < startMs + ms) await clock.sleep(startMs + ms - clock.now(), signal);
			this.#requireWorker();
			yield { sector: sector.number, ...this.#open(request, sector) };
		}
	}

	async holdings(miner: number): Promise<Holdings> {
		await this.#parts.clock.nextTurn();
		this.#requireWorker();
		const held = this.#disks.map((disk) => this.#indexed(disk, miner));
		const stamp = held.map(({ bounds }) => bounds.join()).join(';');
		const problems = this.#disks.flatMap((disk) => this.#problemOf(disk) ?? []);
		const paths = this.#disks.map((disk) => ({
			path: disk.path,
			id: disk.id,
			...(this.#read.has(disk) && { speed: { readMs: disk.readMs, sectorsPerSecond: 1000 / disk.readMs } }),
		}));
		return {
			...this.#keep(`${miner}`, stamp, () => pagesOf(held)),
			problems: this.#keep('problems', JSON.stringify(problems), () => problems),
			paths: this.#keep('paths', JSON.stringify(paths), () => paths),
		};
	}

	folderOf(miner: number, sector: number): number | undefined {
		const { index } = this.#parts;
		const folder = this.#disks.findIndex(({ path }) => index.get(path)?.sectors.get(miner)?.has(sector));
		return folder < 0 ? undefined : folder;
	}

	async close(): Promise<void> {
		this.#isClosed = true;
	}

	#open({ miner, ...request }: VanillaRequest, { number, commR }): { proof: Uint8Array } | ReadFailure {
		const good = this.#disks.find((disk) => disk.failureOf(miner, number) === undefined);
		if (good === undefined) {
			const failures = this.#disks.map((disk) => disk.failureOf(miner, number) as ReadFailure);
			const rank = ({ failure, detail }: ReadFailure) =>
				2 * SECTOR_FAILURES.indexOf(failure) + Number(detail[0] === '/');
			return failures.reduce((worst, one) => (rank(one) > rank(worst) ? one : worst));
		}
		const name = `s-t0${miner}-${number}`;
		const found = commROf(miner, number);
		if (commR !== found)
			return { failure: 'mismatch', detail: `${good.path}/cache/${name}/p_aux belongs to comm_r ${found}` };
		if (proofShape(request.proofType).sectorSize !== SECTOR_BYTES)
			return { failure: 'short', detail: `${good.path}/sealed/${name} has another size` };
		this.#read.add(good);
		return { proof: fakeVanilla({ ...request, miner }, { number, commR }) };
	}

	#readMs(miner: number, sector: number): number {
		const now = this.#parts.clock.now();
		const holders = this.#disks.filter((disk) => disk.failureOf(miner, sector)?.failure !== 'missing');
		const hung = holders.filter(({ outage }) => outage === 'hung');
		for (const disk of hung) disk.noticedMs ??= now;
		const good = holders.filter((disk) => disk.failureOf(miner, sector) === undefined);
		if (good.length > 0) return Math.min(...good.map(({ readMs }) => READS * readMs));
		return Math.max(READ_MS, ...hung.map(({ noticedMs = now }) => Math.max(SECOND_COPY_MS, noticedMs + HUNG_MS - now)));
	}

	#problemOf(disk: Disk): StorageProblem | undefined {
		const { path, outage, readMs } = disk;
		const now = this.#parts.clock.now();
		if (outage === undefined) {
			const isSlow = this.#read.has(disk) && READS * readMs >= STUCK_MS;
			return isSlow
				? { path, kind: 'slow', reason: `a sector of ${path} took ${(READS * readMs) / 1000} s` }
				: undefined;
		}
		disk.scannedMs ??= now;
		const isPlain = outage !== 'hung' || now - (disk.noticedMs ?? now) >= STUCK_MS;
		if (isPlain) return withCause({ path, kind: 'unavailable', reason: path + OUTAGES[outage] });
		if (now - disk.scannedMs < HUNG_MS) return undefined;
		return withCause({ path, kind: 'slow', reason: `a scan takes more than ${HUNG_MS / 1000} s` });
	}

	/** A path with an outage keeps its last known sectors. */
	#indexed(disk: Disk, miner: number): Bitfield {
		const { index } = this.#parts;
		if (disk.outage === undefined && index.get(disk.path)?.version !== disk.version) {
			const complete = (id: number) =>
				[id, Bitfield.of(disk.sectors(id, 'no-replica', 'no-cache', 'cache-denied'))] as const;
			index.set(disk.path, { version: disk.version, sectors: new Map(disk.miners.map(complete)) });
		}
		return index.get(disk.path)?.sectors.get(miner) ?? Bitfield.empty;
	}

	#keep<T>(name: string, stamp: string, make: () => T): T {
		if (this.#kept.get(name)?.stamp !== stamp) this.#kept.set(name, { stamp, value: make() });
		return this.#kept.get(name)?.value as T;
	}

	#requireWorker(): void {
		try {
			assert(!this.#isClosed, 'the source is open');
			this.#parts.requireWorker();
		} catch (cause) {
			throw new PosterError('vanilla-unavailable', 'the vanilla worker did not respond', {
				cause,
				advice: cause.advice,
			});
		}
	}
}

/** Every simulated sector has 32 GiB. */
export const WINDOW_TYPE = 13;
export const WINNING_TYPE = 3;
export const SEAL_TYPE = 8;
export const SECTOR_BYTES = proofShape(WINDOW_TYPE).sectorSize;

/** `held` is by path. */
function pagesOf(held: readonly Bitfield[]): Pick<Holdings, 'pages' | 'copies'> {
	const all = held.reduce((union, some) => union.union(some), Bitfield.empty);
	const pages = new Map();
	const copies = new Map();
	for (const page of new Set([...all].map((sector) => Math.floor(sector / PAGE_SECTORS)))) {
		const first = page * PAGE_SECTORS;
		const range = Bitfield.ofBounds([first, first + PAGE_SECTORS]);
		const runs = held.flatMap((some, path) =>
			some.intersect(range).runs.flatMap(({ start, end }) => [start - first, end - 1 - first, path]),
		);
		pages.set(page, all.intersect(range));
		copies.set(page, Uint16Array.from(runs));
	}
	return { pages, copies };
}
