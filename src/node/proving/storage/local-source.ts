/**
 * The sectors on this machine's storage paths, which change with a reload and with the files of Lotus and Damocles.
 * A vanilla worker's paths are fixed, so other paths need another worker. It takes over once it has listed its sectors.
 */
import { isDeepStrictEqual } from 'node:util';
import type { VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import type { ActorId, SectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { Holdings, StorageProblem, VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';

/** A new vanilla worker notices a hung path within 60 s. Until then, the alarms of the previous worker hold. */
export const PATH_PROBLEM_MS = 65_000;

export interface LocalSourceParts {
	/** `generation` counts the workers, from 0. */
	readonly open: (paths: readonly string[], generation: number) => VanillaSource;
	readonly clock: Clock;
	readonly log: Log;
}

/** Lists the paths that Lotus and Damocles have now. */
export type ListPaths = () => Promise<readonly string[]>;

/** The read queue that unavailable paths share when there are many. */
const OUTAGE_QUEUE = -1;

interface Worker {
	readonly source: VanillaSource;
	readonly paths: readonly string[];
	/** The reads and scans in flight. */
	calls: number;
	/** From its latest scan of each miner. */
	readonly problems: Map<ActorId, readonly StorageProblem[]>;
}

export class LocalSource implements VanillaSource {
	readonly #parts: LocalSourceParts;
	readonly #inService: string[];
	readonly #miners = new Set<ActorId>();
	/** Includes a successor that is listing its sectors, and replaced workers that are finishing their reads. */
	readonly #workers = new Set<Worker>();
	/** Each path keeps its number when others are removed. */
	readonly #queues = new Map<string, number>();
	readonly #closing = new AbortController();
	#generation = 0;
	#current: Worker;
	#configured: readonly string[];
	#listPaths: ListPaths | undefined;
	#listed: readonly string[] = [];
	/** Only a reload lets a listing remove paths. An unmounted store drops out of Damocles' scan, and needs its alarm. */
	#mayUnlist = false;
	/** The listed paths that the latest listing lacks. */
	dropped: readonly string[] = [];
	#isListing = false;
	#hasWarned = false;
	#isSwitching = false;
	/** The paths that no worker could be started for. */
	#unserved: readonly StorageProblem[] = [];
	/** The unavailable paths of the latest scan. */
	#outages: ReadonlySet<string> = new Set();
	/** A new worker takes a while to notice that a path hangs. Until then, the previous worker's findings hold. */
	#inherited: { readonly from: Worker; readonly confirmed: Set<string>; readonly untilMs: number } | undefined;
	#onSwitch = (): void => undefined;

	/** `paths` is kept equal to the paths in service, so that its other readers follow them too. */
	constructor(parts: LocalSourceParts, paths: string[], listPaths?: ListPaths) {
		this.#parts = parts;
		this.#inService = paths;
		this.#configured = [...paths];
		this.#listPaths = listPaths;
		this.#current = this.#open(this.#configured);
	}

	/** Returns at once. The present paths stay in service until the new ones have been listed. */
	configure(paths: readonly string[], listPaths?: ListPaths): void {
		this.#configured = paths;
		this.#listPaths = listPaths;
		this.#mayUnlist = true;
		this.dropped = [];
		if (listPaths === undefined) this.#listed = [];
		void this.#list();
		void this.#switch();
	}

	/** The paths that came from Lotus and Damocles. */
	get listed(): readonly string[] {
		return this.#listed;
	}

	/** `listener` runs when other paths have come into service. */
	onSwitch(listener: () => void): void {
		this.#onSwitch = listener;
	}

	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		const worker = this.#current;
		worker.calls++;
		try {
			yield* worker.source.generate(request, signal);
		} finally {
			this.#release(worker);
		}
	}

	/** Does not wait for a listing, because a hung mount can block it. */
	async holdings(miner: ActorId): Promise<Holdings> {
		this.#miners.add(miner);
		void this.#list();
		void this.#switch();
		const worker = this.#current;
		const holdings = await this.#scan(worker, miner);
		// `folderOf` must agree with the result.
		if (worker !== this.#current) return this.holdings(miner);
		const others = [...this.#inheritedProblems(miner, holdings.problems), ...this.#unserved];
		const problems = others.length === 0 ? holdings.problems : [...holdings.problems, ...others];
		this.#outages = new Set(problems.filter(({ kind }) => kind !== 'slow').map(({ path }) => path));
		return { ...holdings, problems };
	}

	folderOf(miner: ActorId, sector: SectorNumber): number | undefined {
		return this.#current.source.folderOf(miner, sector);
	}

	pathOf(miner: ActorId, sector: SectorNumber): string | undefined {
		return this.#current.paths[this.folderOf(miner, sector) ?? -1];
	}

	/** Each hung path takes a read job, so the hundreds behind one dead file server would leave none for the others. */
	queueOf(miner: ActorId, sector: SectorNumber): number | undefined {
		const folder = this.folderOf(miner, sector);
		const path = this.#current.paths[folder ?? -1] ?? '';
		if (this.#outages.size > limits.vanillaFirstReads / 2 && this.#outages.has(path)) return OUTAGE_QUEUE;
		// A `storage.worker` can have more folders than the config lists.
		return this.#queues.get(path) ?? folder;
	}

	async close(): Promise<void> {
		this.#closing.abort();
		await Promise.all([...this.#workers].map(({ source }) => source.close()));
	}

	#wanted(): string[] {
		return [...new Set([...this.#configured, ...this.#listed])];
	}

	#open(paths: readonly string[]): Worker {
		for (const path of paths) if (!this.#queues.has(path)) this.#queues.set(path, this.#queues.size);
		const worker = { source: this.#parts.open(paths, this.#generation++), paths, calls: 0, problems: new Map() };
		this.#workers.add(worker);
		return worker;
	}

	async #scan(worker: Worker, miner: ActorId): Promise<Holdings> {
		worker.calls++;
		try {
			const holdings = await worker.source.holdings(miner);
			worker.problems.set(miner, holdings.problems);
			return holdings;
		} finally {
			this.#release(worker);
		}
	}

	/** Closes a worker that is out of service after its last call. Nothing waits, because a hung mount can delay it. */
	#release(worker: Worker): void {
		if (--worker.calls > 0 || worker === this.#current) return;
		const closed = worker.source.close().finally(() => this.#workers.delete(worker));
		closed.catch((error: unknown) => this.#parts.log.warn({ error }, 'cannot stop a replaced vanilla worker'));
	}

	async #switch(): Promise<void> {
		const paths = this.#wanted();
		if (this.#isSwitching || this.#closing.signal.aborted) return;
		if (isDeepStrictEqual(paths, this.#current.paths)) {
			this.#unserved = [];
			return;
		}
		const added = paths.filter((path) => !this.#current.paths.includes(path));
		const removed = this.#current.paths.filter((path) => !paths.includes(path));
		const successor = this.#open(paths);
		this.#isSwitching = true;
		successor.calls++;
		try {
			await this.#warmUp(successor, removed.length > 0 ? added : []);
			if (isDeepStrictEqual(paths, this.#wanted())) {
				this.#parts.log.info({ added, removed }, 'the storage paths have changed');
				this.#takeOver(successor);
			}
		} catch (error) {
			if (this.#closing.signal.aborted) return;
			this.#parts.log.error({ error }, 'cannot start a vanilla worker for the changed storage paths');
			const reason = 'the vanilla worker for this new path does not start';
			this.#unserved = added.map((path) => ({ path, kind: 'unavailable', reason }));
			return;
		} finally {
			this.#isSwitching = false;
			this.#release(successor);
		}
		await this.#switch();
	}

	/** Sectors may have moved from a removed path to one of `awaited`, whose first listing can outlast a scan. */
	async #warmUp(successor: Worker, awaited: readonly string[]): Promise<void> {
		const { clock } = this.#parts;
		const untilMs = clock.now() + limits.pathListingMs;
		const isListing = ({ path, kind }: StorageProblem): boolean => kind === 'slow' && awaited.includes(path);
		const isWanted = (): boolean => isDeepStrictEqual(successor.paths, this.#wanted());
		for (const miner of this.#miners) {
			while ((await this.#scan(successor, miner)).problems.some(isListing) && clock.now() < untilMs && isWanted()) {
				await clock.sleep(limits.pathListingPollMs, this.#closing.signal);
			}
		}
		this.#closing.signal.throwIfAborted();
	}

	#takeOver(successor: Worker): void {
		const from = this.#current;
		from.calls++;
		this.#current = successor;
		this.#inService.splice(0, Infinity, ...successor.paths);
		this.#inherited = { from, confirmed: new Set(), untilMs: this.#parts.clock.now() + PATH_PROBLEM_MS };
		this.#release(from);
		this.#onSwitch();
	}

	#inheritedProblems(miner: ActorId, found: readonly StorageProblem[]): readonly StorageProblem[] {
		if (this.#parts.clock.now() >= (this.#inherited?.untilMs ?? 0)) this.#inherited = undefined;
		if (this.#inherited === undefined) return [];
		const { from, confirmed } = this.#inherited;
		for (const { path } of found) confirmed.add(path);
		return (from.problems.get(miner) ?? []).filter(
			({ path }) => !confirmed.has(path) && this.#inService.includes(path),
		);
	}

	async #list(): Promise<void> {
		const listPaths = this.#listPaths;
		if (listPaths === undefined || this.#isListing) return;
		this.#isListing = true;
		try {
			const paths = await listPaths();
			// A reload has replaced the sources meanwhile.
			if (listPaths !== this.#listPaths) return;
			this.#listed = [...new Set(this.#mayUnlist ? paths : [...this.#listed, ...paths])];
			this.dropped = [...new Set(this.#listed).difference(new Set(paths))];
			this.#mayUnlist = false;
			this.#hasWarned = false;
			void this.#switch();
		} catch (error) {
			if (!this.#hasWarned) this.#parts.log.warn({ error }, 'cannot check for new storage paths');
			this.#hasWarned = true;
		} finally {
			this.#isListing = false;
		}
	}
}
