/**
 * Orders the sector reads of each storage path: WinningPoSt first, then requested sectors in arrival order, then
 * prefetches, then checks. The paths are independent, so a slow or hung one delays only its own sectors.
 *
 * One sector may crash the worker, which ends all reads in flight. Those are queued again. A sector that was in flight
 * at two crashes is a suspect, and only one suspect is read at a time. If the worker crashes then, that sector fails
 * for the rest of the epoch.
 */

import type { CommittedSector } from '../../../codec/mesh/manifest.ts';
import type { SectorChallenge } from '../../../codec/mesh/vanilla.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { ActorId, SectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isWindowProofType } from '../../../domain/proofs/proof.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { ReadFailure, VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';
import type { Needs } from '../../base/node-base.ts';
import { type Folder, ReadLimiter } from './read-scheduling.ts';

/** Requested sectors that may queue for one storage path. That allows 32 responses with `limits.vanillaWindow` each. */
export const VANILLA_ASKED = 1024;
/** Sectors remembered as being read during a worker crash. They are retried one at a time. */
const CRASHES_REMEMBERED = 4096;
/** Failed sectors remembered for the rest of the epoch; beyond that they are read again when asked for. */
const VANILLA_FAILURES = 4096;

export type ReadOutcome = { readonly proof: Uint8Array } | ReadFailure;

export interface SectorRead {
	/** Same for all sectors under one challenge. */
	readonly group: string;
	/** Identifies the sector, its commitment and the challenge. */
	readonly key: string;
	readonly challenge: SectorChallenge;
	readonly sector: CommittedSector;
	readonly folder: Folder;
}

export type ProofListener = (miner: ActorId, sector: SectorNumber, proof: Uint8Array) => void;

export interface ReadQueuePorts extends Needs<'clock' | 'log'> {
	readonly source: VanillaSource;
}

/** Most urgent first. A WinningPoSt is due within seconds, so it bypasses the limits. */
const PRIORITIES = ['block', 'requested', 'prefetch', 'check'] as const;
type Priority = (typeof PRIORITIES)[number];

interface Task extends SectorRead {
	readonly outcome: PromiseWithResolvers<ReadOutcome>;
	priority: Priority;
}

/** The prefetcher and WinningPoSt limit themselves. */
const QUEUE_LIMITS: Partial<Record<Priority, number>> = { requested: VANILLA_ASKED, check: limits.checkQueue };

const STOPPED: ReadOutcome = { failure: 'unavailable', detail: 'the node is shutting down' };
const QUEUE_FULL: ReadOutcome = { failure: 'unavailable', detail: 'the read queue is full' };

export class ReadQueue {
	readonly #source: VanillaSource;
	readonly #clock: Clock;
	readonly #log: Log;
	readonly #limiter = new ReadLimiter();
	readonly #runningChecks = new ReadLimiter(limits.checksPerPath);
	readonly #stopping = new AbortController();
	/** Waiting and running tasks, by key. */
	readonly #tasks = new Map<string, Task>();
	readonly #waiting = new Map(PRIORITIES.map((priority) => [priority, new Map<Folder, Set<Task>>()]));
	readonly #running = new Set<Task>();
	readonly #failures = new Map<string, ReadFailure>();
	/** How often the worker crashed while reading each sector, since the sector's last result. */
	readonly #crashes = new Map<string, number>();
	readonly #jobs = new Set<Promise<void>>();
	#isStartScheduled = false;
	/** The number of sectors logged in this epoch. */
	#logged = 0;
	/** Called for every proof that the source returns. */
	onProof: ProofListener | undefined;

	constructor({ source, clock, log }: ReadQueuePorts) {
		this.#clock = clock;
		this.#source = source;
		this.#log = log;
	}

	/** Never rejects. Duplicate requests share one read at the higher priority. */
	read(read: SectorRead, urgent: boolean): Promise<ReadOutcome> {
		const isBlock = !isWindowProofType(read.challenge.proofType);
		const windowPriority = urgent ? 'requested' : 'prefetch';
		const outcome = this.#add(read, isBlock ? 'block' : windowPriority);
		this.#startReads();
		return outcome;
	}

	/** Like `read`, at the lowest priority. A failure is not cached. */
	check(read: SectorRead): Promise<ReadOutcome> {
		this.#startReadsSoon();
		return this.#add(read, 'check');
	}

	/** The sector's failure in this epoch. It is cached so that each further request does not hit the disk. */
	failureOf(key: string): ReadFailure | undefined {
		return this.#failures.get(key);
	}

	/** Call once per epoch. */
	clearFailures(): void {
		this.#failures.clear();
		this.#logged = 0;
	}

	async stop(): Promise<void> {
		this.#stopping.abort(new Error('the read queue was stopped'));
		for (const task of this.#tasks.values()) task.outcome.resolve(STOPPED);
		for (const queues of this.#waiting.values()) queues.clear();
		await Promise.all(this.#jobs);
	}

	#add(read: SectorRead, priority: Priority): Promise<ReadOutcome> {
		if (this.#stopping.signal.aborted) return Promise.resolve(STOPPED);
		const existing = this.#tasks.get(read.key);
		const isUrgentEnough = existing && PRIORITIES.indexOf(existing.priority) <= PRIORITIES.indexOf(priority);
		if (existing && (this.#running.has(existing) || isUrgentEnough)) return existing.outcome.promise;
		// The read is new, or it waits at a lower priority and moves up.
		const task = existing ?? { ...read, priority, outcome: Promise.withResolvers<ReadOutcome>() };
		const queue = this.#queueOf(task.folder, priority);
		if (queue.size >= (QUEUE_LIMITS[priority] ?? Number.POSITIVE_INFINITY)) return Promise.resolve(QUEUE_FULL);
		this.#queueOf(task.folder, task.priority).delete(task);
		task.priority = priority;
		queue.add(task);
		this.#tasks.set(task.key, task);
		return task.outcome.promise;
	}

	#queueOf(folder: Folder, priority: Priority): Set<Task> {
		const queues = this.#waiting.get(priority) as Map<Folder, Set<Task>>;
		return queues.getOrInsert(folder, new Set());
	}

	/** Deferred, so that a request that was just served can queue more reads before prefetches take the capacity. */
	#startReadsSoon(): void {
		if (this.#isStartScheduled) return;
		this.#isStartScheduled = true;
		void this.#clock.nextTurn().then(() => {
			this.#isStartScheduled = false;
			this.#startReads();
		});
	}

	#startReads(): void {
		for (const [priority, queues] of this.#waiting) {
			// Each round starts one read per path, so that the paths share the free jobs.
			for (let before = -1; before < this.#running.size;) {
				before = this.#running.size;
				for (const [folder, queue] of queues) {
					const task = this.#next(folder, priority, queue);
					if (task !== undefined && queue.delete(task)) this.#start(task);
					if (queue.size === 0) queues.delete(folder);
				}
			}
		}
	}

	/** The path's next task, if the limits allow it. Suspects come last and run one at a time. */
	#next(folder: Folder, priority: Priority, queue: ReadonlySet<Task>): Task | undefined {
		const [first] = queue;
		if (priority === 'block') return first;
		if (!this.#limiter.allows(folder) || (priority === 'check' && !this.#allowsCheck(folder))) return undefined;
		const isSuspect = (task: Task): boolean => this.#isSuspect(task);
		const next = queue.values().find((task) => !isSuspect(task));
		return next ?? (this.#running.values().some(isSuspect) ? undefined : first);
	}

	/** While sectors are read for a proof, each path runs only one check at a time. */
	#allowsCheck(folder: Folder): boolean {
		const checks = this.#runningChecks;
		const isReadingForProof = checks.total < this.#limiter.total;
		return isReadingForProof ? checks.readsOf(folder) === 0 : checks.allows(folder);
	}

	/** One crash may be unrelated to the sector. After two, the sector is suspected of causing them. */
	#isSuspect({ key }: Task): boolean {
		return (this.#crashes.get(key) ?? 0) >= 2;
	}

	/** Each sector is a separate job, because the worker serves jobs round robin. */
	#start(task: Task): void {
		this.#running.add(task);
		this.#limiter.enter(task.folder);
		if (task.priority === 'check') this.#runningChecks.enter(task.folder);
		const job = this.#run(task).finally(() => {
			this.#jobs.delete(job);
			this.#startReadsSoon();
		});
		this.#jobs.add(job);
	}

	#leave(task: Task): void {
		this.#running.delete(task);
		this.#limiter.leave(task.folder);
		if (task.priority === 'check') this.#runningChecks.leave(task.folder);
	}

	async #run(task: Task): Promise<void> {
		try {
			const request = { ...task.challenge, sectors: [task.sector] };
			for await (const generated of this.#source.generate(request, this.#stopping.signal))
				this.#onResult(task, generated);
		} catch (cause) {
			if (this.#running.has(task)) this.#onCrash(task, cause);
		}
	}

	#onResult(task: Task, generated: VanillaResult): void {
		const { sector: _sector, ...outcome } = generated;
		// `unavailable` is not cached, because the disk may be back for the next request.
		if ('failure' in outcome && outcome.failure !== 'unavailable') this.#cacheFailure(task, outcome);
		this.#crashes.delete(task.key);
		this.#settle(task, outcome);
		this.#startReadsSoon();
		if ('proof' in outcome) this.onProof?.(task.challenge.miner, task.sector.number, outcome.proof);
	}

	/** Handles a worker crash, which the adapter has already logged. */
	#onCrash(task: Task, cause: unknown): void {
		if (this.#stopping.signal.aborted) this.#settle(task, STOPPED);
		else if (this.#isSuspect(task)) this.#setAside(task, cause);
		else {
			setBounded(this.#crashes, task.key, (this.#crashes.get(task.key) ?? 0) + 1, CRASHES_REMEMBERED);
			this.#leave(task);
			this.#queueOf(task.folder, task.priority).add(task);
		}
	}

	/** The worker crashed with this sector as the only suspect, so skip reading it for the rest of the epoch. */
	#setAside(task: Task, error: unknown): void {
		const outcome: ReadFailure = {
			failure: 'unavailable',
			detail: isPosterError(error) ? error.message : String(error),
		};
		if (this.#logged++ < limits.sectorsNamed) {
			this.#log.warn({ error, sector: task.sector.number }, 'the vanilla worker keeps crashing on a sector');
		}
		this.#cacheFailure(task, outcome);
		this.#settle(task, outcome);
	}

	#cacheFailure({ key, priority }: Task, outcome: ReadFailure): void {
		if (priority !== 'check' && this.#failures.size < VANILLA_FAILURES) this.#failures.set(key, outcome);
	}

	#settle(task: Task, outcome: ReadOutcome): void {
		this.#leave(task);
		this.#tasks.delete(task.key);
		task.outcome.resolve(outcome);
	}
}
