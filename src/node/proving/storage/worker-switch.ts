/**
 * Replaces the vanilla worker when the storage paths change, because a worker's paths are fixed at its start.
 * It also replaces one that hangs on a detached mount, because only a new process is rid of those calls.
 *
 * Invariant: exactly one worker is in service. A successor takes over only after it has scanned for every miner.
 *
 * Example: the operator moves sectors from /old to /new, and reloads. Worker 0 goes on serving /old while worker 1 scans
 * /new. Then worker 1 gets all new reads, and worker 0 stops after its last one. If worker 1 does not start, worker 0
 * stays in service, and /new is reported as unavailable.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import type { StorageProblem, VanillaSource } from '../../../ports/vanilla.ts';
import type { Needs } from '../../base/node-base.ts';
import { PathWorker } from './path-worker.ts';

export interface WorkerSwitchParts extends Needs<'clock' | 'log'> {
	/** `generation` counts the workers, from 0. */
	readonly open: (paths: readonly string[], generation: number) => VanillaSource;
	readonly wantedPaths: () => readonly string[];
	/** The miners whose sectors a successor scans for. */
	readonly miners: ReadonlySet<ActorId>;
	/** Runs when a successor has taken over. */
	readonly onSwitch: (previous: PathWorker) => void;
}

export class WorkerSwitch {
	/** The worker in service. */
	current: PathWorker;
	/** The wanted paths that no worker could be started for. */
	unserved: readonly StorageProblem[] = [];
	readonly #parts: WorkerSwitchParts;
	/** Includes a successor that is scanning, and replaced workers that are finishing their reads. */
	readonly #running = new Set<PathWorker>();
	readonly #closing = new AbortController();
	readonly #failure: LastingError;
	#generation = 0;
	#isSwitching = false;

	constructor(parts: WorkerSwitchParts, paths: readonly string[]) {
		this.#parts = parts;
		this.#failure = new LastingError(parts.log, 'cannot start a vanilla worker for the changed storage paths');
		this.current = this.#start(paths);
	}

	/** Replaces the worker if it is no longer wanted. After a failure, the next call tries again. */
	async update(): Promise<void> {
		if (this.#isSwitching || this.#closing.signal.aborted) return;
		if (this.#isWanted(this.current)) {
			this.unserved = [];
			this.#failure.succeeded();
			return;
		}
		const successor = this.#start(this.#parts.wantedPaths());
		this.#isSwitching = true;
		try {
			await this.#warmUp(successor);
			if (this.#isWanted(successor)) this.#takeOver(successor);
		} catch (error) {
			if (!this.#closing.signal.aborted) this.#reportFailure(successor, error);
			return;
		} finally {
			this.#isSwitching = false;
			if (successor !== this.current) this.#retire(successor);
		}
		// The wanted paths may have changed again meanwhile.
		await this.update();
	}

	async close(): Promise<void> {
		this.#closing.abort();
		await Promise.all([...this.#running].map(({ source }) => source.close()));
	}

	#start(paths: readonly string[]): PathWorker {
		const worker = new PathWorker(this.#parts.open(paths, this.#generation++), paths);
		this.#running.add(worker);
		return worker;
	}

	/**
	 * A scan does not wait for a large path, but reports it as slow. If a path is being removed, its sectors may have moved
	 * to an added one. So the scan is then repeated until no added path is slow, for up to `limits.pathListingMs`.
	 */
	async #warmUp(successor: PathWorker): Promise<void> {
		const { clock, miners } = this.#parts;
		const { added, removed } = this.#changesOf(successor);
		const untilMs = clock.now() + limits.pathListingMs;
		const mustWaitFor = ({ path, kind }: StorageProblem): boolean =>
			kind === 'slow' && removed.length > 0 && added.includes(path);
		const mayWait = (): boolean => clock.now() < untilMs && this.#isWanted(successor);
		for (const miner of miners) {
			while ((await successor.scan(miner)).problems.some(mustWaitFor) && mayWait()) {
				await clock.sleep(limits.pathListingPollMs, this.#closing.signal);
			}
		}
		this.#closing.signal.throwIfAborted();
	}

	#takeOver(successor: PathWorker): void {
		const previous = this.current;
		const news = previous.mayWaitForever ? 'replaced a hung vanilla worker' : 'the storage paths have changed';
		this.#parts.log.info(this.#changesOf(successor), news);
		this.current = successor;
		this.#retire(previous);
		this.#parts.onSwitch(previous);
	}

	#reportFailure(successor: PathWorker, error: unknown): void {
		this.#failure.failed(error, {});
		const reason = 'the vanilla worker for this new path does not start';
		this.unserved = this.#changesOf(successor).added.map((path) => ({ path, kind: 'unavailable', reason }));
	}

	/** Nothing waits for the worker to stop, because a hung mount can delay that. */
	#retire(worker: PathWorker): void {
		worker
			.closeWhenIdle()
			.finally(() => this.#running.delete(worker))
			.catch((error: unknown) => this.#parts.log.warn({ error }, 'cannot stop a replaced vanilla worker'));
	}

	#isWanted({ paths, mayWaitForever }: PathWorker): boolean {
		return !mayWaitForever && isDeepStrictEqual(paths, this.#parts.wantedPaths());
	}

	#changesOf({ paths }: PathWorker): { added: string[]; removed: string[] } {
		return {
			added: paths.filter((path) => !this.current.paths.includes(path)),
			removed: this.current.paths.filter((path) => !paths.includes(path)),
		};
	}
}
