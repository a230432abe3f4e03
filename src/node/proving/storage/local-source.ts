/**
 * The sectors on this machine's storage paths. The paths can change while the node runs: wanted-paths.ts says which ones
 * to serve, and worker-switch.ts brings a vanilla worker for them into service.
 *
 * This file makes those workers look like one source. A path that stays keeps its alarm and its read queue when the
 * worker changes.
 */
import type { VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import type { ActorId, SectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Holdings, StorageProblem, VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';
import type { PathWorker } from './path-worker.ts';
import { type ListPaths, WantedPaths } from './wanted-paths.ts';
import { WorkerSwitch, type WorkerSwitchParts } from './worker-switch.ts';

/** A new vanilla worker notices a hung path within 60 s. Until then, the alarms of the previous worker hold. */
export const PATH_PROBLEM_MS = 65_000;
/** The read queue that unavailable paths share when there are many. */
const OUTAGE_QUEUE = -1;

export type LocalSourceParts = Pick<WorkerSwitchParts, 'open' | 'clock' | 'log'>;

/** What the previous worker had found. */
interface Inherited {
	readonly problems: PathWorker['problems'];
	/** The paths that the new worker has reported too. From then on, only its own findings count. */
	readonly confirmed: Set<string>;
	readonly untilMs: number;
}

export class LocalSource implements VanillaSource {
	readonly #clock: Clock;
	readonly #wanted: WantedPaths;
	readonly #workers: WorkerSwitch;
	/** The miners whose holdings have been requested. */
	readonly #miners = new Set<ActorId>();
	/** The read queue of each path. A path keeps its number when others are removed. */
	readonly #queues = new Map<string, number>();
	/** The unavailable paths of the latest scan. */
	#outages: ReadonlySet<string> = new Set();
	#inherited: Inherited | undefined;
	#listener = (): void => undefined;

	/** `paths` is kept equal to the paths in service, so that its other readers follow them too. */
	constructor({ open, clock, log }: LocalSourceParts, paths: string[], listPaths?: ListPaths) {
		const onSwitch = ({ problems }: PathWorker): void => {
			paths.splice(0, Infinity, ...this.#workers.current.paths);
			this.#assignQueues(paths);
			this.#inherited = { problems, confirmed: new Set(), untilMs: clock.now() + PATH_PROBLEM_MS };
			this.#listener();
		};
		const wantedPaths = (): readonly string[] => this.#wanted.all;
		this.#clock = clock;
		this.#wanted = new WantedPaths(log, [...paths], listPaths);
		this.#workers = new WorkerSwitch({ open, clock, log, wantedPaths, miners: this.#miners, onSwitch }, [...paths]);
		this.#assignQueues(paths);
	}

	/** Returns at once. The present paths stay in service until the new ones have been scanned. */
	configure(paths: readonly string[], listPaths?: ListPaths): void {
		this.#wanted.reload(paths, listPaths);
		this.#followPaths();
	}

	get listed(): readonly string[] {
		return this.#wanted.listed;
	}

	get dropped(): readonly string[] {
		return this.#wanted.dropped;
	}

	/** `listener` runs when other paths have come into service. */
	onSwitch(listener: () => void): void {
		this.#listener = listener;
	}

	/** This is a generator, so the worker is chosen when the read begins. One that was chosen earlier may have stopped. */
	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		yield* this.#workers.current.generate(request, signal);
	}

	async holdings(miner: ActorId): Promise<Holdings> {
		this.#miners.add(miner);
		this.#followPaths();
		const worker = this.#workers.current;
		const holdings = await worker.scan(miner);
		// Another worker has taken over meanwhile. Its folders have other numbers, and `folderOf` must agree with the result.
		if (worker !== this.#workers.current) return this.holdings(miner);
		const others = [...this.#inheritedProblems(miner, holdings.problems), ...this.#workers.unserved];
		const problems = others.length === 0 ? holdings.problems : [...holdings.problems, ...others];
		this.#outages = new Set(problems.filter(({ kind }) => kind !== 'slow').map(({ path }) => path));
		return { ...holdings, problems: this.#withRemovals(problems) };
	}

	folderOf(miner: ActorId, sector: SectorNumber): number | undefined {
		return this.#workers.current.source.folderOf(miner, sector);
	}

	pathOf(miner: ActorId, sector: SectorNumber): string | undefined {
		return this.#workers.current.paths[this.folderOf(miner, sector) ?? -1];
	}

	/**
	 * Each path has its own read queue, and a hung one blocks a read job. The hundreds of paths behind one dead file server
	 * would block all jobs, so they share a queue.
	 */
	queueOf(miner: ActorId, sector: SectorNumber): number | undefined {
		const path = this.pathOf(miner, sector);
		// A `storage.worker` can have more folders than the config lists.
		if (path === undefined) return this.folderOf(miner, sector);
		const isLargeOutage = this.#outages.size > limits.vanillaFirstReads / 2;
		return isLargeOutage && this.#outages.has(path) ? OUTAGE_QUEUE : this.#queues.get(path);
	}

	close(): Promise<void> {
		return this.#workers.close();
	}

	/** Works in the background, because a hung mount can block the list of paths. A change of the config does not wait for it. */
	#followPaths(): void {
		void this.#wanted.refresh(() => void this.#workers.update());
		void this.#workers.update();
	}

	#assignQueues(paths: readonly string[]): void {
		for (const path of paths) if (!this.#queues.has(path)) this.#queues.set(path, this.#queues.size);
	}

	/** Returns the same list if no path is being removed, because the miners share it. */
	#withRemovals(problems: readonly StorageProblem[]): readonly StorageProblem[] {
		const leaving = new Set(this.#workers.current.paths).difference(new Set(this.#wanted.all));
		if (leaving.size + this.dropped.length === 0) return problems;
		return problems.map((problem) => {
			if (leaving.has(problem.path)) return { ...problem, removal: 'under-way' };
			return this.dropped.includes(problem.path) ? { ...problem, removal: 'needs-reload' } : problem;
		});
	}

	/** The previous worker's problems that still hold. `found` are those of the worker in service. */
	#inheritedProblems(miner: ActorId, found: readonly StorageProblem[]): readonly StorageProblem[] {
		if (this.#inherited === undefined || this.#clock.now() >= this.#inherited.untilMs) return [];
		const { problems, confirmed } = this.#inherited;
		for (const { path } of found) confirmed.add(path);
		const { paths } = this.#workers.current;
		return (problems.get(miner) ?? []).filter(({ path }) => !confirmed.has(path) && paths.includes(path));
	}
}
