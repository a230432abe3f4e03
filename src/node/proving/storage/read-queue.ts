/** Orders sector reads: WinningPoSt first, then requested sectors in arrival order, then prefetches, then checks. */

import { setBounded } from '../../../domain/bounded-map.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { CommittedSector } from '../../../domain/manifest.ts';
import { isWindowProofType } from '../../../domain/proof.ts';
import type { SectorChallenge, SectorFailure } from '../../../domain/vanilla.ts';
import type { Log } from '../../../ports/log.ts';
import type { VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';
import { type Folder, ReadLimiter } from './read-scheduling.ts';

export interface ReadFailure {
	readonly failure: SectorFailure;
	readonly detail: string;
}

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

export interface ReadQueuePorts {
	readonly source: VanillaSource;
	readonly log: Log;
}

interface Task extends SectorRead {
	readonly outcome: PromiseWithResolvers<ReadOutcome>;
	isCheck?: boolean;
}

const STOPPED: ReadOutcome = { failure: 'unavailable', detail: 'the node is shutting down' };
const QUEUE_FULL: ReadOutcome = { failure: 'unavailable', detail: 'the read queue is full' };

export class ReadQueue {
	readonly #source: VanillaSource;
	readonly #log: Log;
	readonly #limiter: ReadLimiter;
	readonly #stopping = new AbortController();
	readonly #urgent = new Map<string, Task>();
	readonly #prefetches = new Map<string, Task>();
	readonly #checks = new Map<string, Task>();
	readonly #checksAtOnce: number;
	readonly #running = new Map<string, Task>();
	readonly #failures = new Map<string, ReadFailure>();
	/** How often the worker crashed while reading each sector, since the sector's last result. */
	readonly #crashes = new Map<string, number>();
	readonly #jobs = new Set<Promise<void>>();
	#pumpsSoon = false;
	/** The number of sectors logged in this epoch. */
	#logged = 0;

	/** `sectors` limits concurrent reads. See `ReadLimiter`. */
	constructor({ source, log }: ReadQueuePorts, sectors: number) {
		this.#source = source;
		this.#log = log;
		this.#limiter = new ReadLimiter(sectors);
		this.#checksAtOnce = Math.ceil(sectors / 2);
	}

	/** Never rejects. Duplicate requests share one read at the higher priority. */
	read(read: SectorRead, urgent: boolean): Promise<ReadOutcome> {
		if (this.#stopping.signal.aborted) return Promise.resolve(STOPPED);
		const asked = this.#running.get(read.key) ?? this.#urgent.get(read.key);
		if (asked !== undefined) return asked.outcome.promise;
		const isBlock = !isWindowProofType(read.challenge.proofType);
		if (urgent && !isBlock && this.#urgent.size >= limits.vanillaAsked) return Promise.resolve(QUEUE_FULL);
		const task = this.#prefetches.get(read.key) ?? this.#checks.get(read.key) ?? taskOf(read);
		task.isCheck = false;
		this.#checks.delete(read.key);
		if (urgent) this.#prefetches.delete(read.key);
		(urgent ? this.#urgent : this.#prefetches).set(read.key, task);
		this.#pump();
		return task.outcome.promise;
	}

	/** Like `read`, at the lowest priority. A failure is not cached. */
	check(read: SectorRead): Promise<ReadOutcome> {
		if (this.#stopping.signal.aborted) return Promise.resolve(STOPPED);
		const { key } = read;
		const asked = this.#running.get(key) ?? this.#urgent.get(key) ?? this.#prefetches.get(key) ?? this.#checks.get(key);
		if (asked !== undefined) return asked.outcome.promise;
		if (this.#checks.size >= limits.checkQueue) return Promise.resolve(QUEUE_FULL);
		const task = { ...taskOf(read), isCheck: true };
		this.#checks.set(key, task);
		this.#pumpSoon();
		return task.outcome.promise;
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
		for (const queue of [this.#urgent, this.#prefetches, this.#checks]) {
			for (const task of queue.values()) task.outcome.resolve(STOPPED);
			queue.clear();
		}
		await Promise.all(this.#jobs);
	}

	/** Deferred, so that a request that was just served can queue more reads before prefetches take the capacity. */
	#pumpSoon(): void {
		if (this.#pumpsSoon) return;
		this.#pumpsSoon = true;
		setImmediate(() => {
			this.#pumpsSoon = false;
			this.#pump();
		});
	}

	#pump(): void {
		// A WinningPoSt is due within seconds, so it bypasses the limits.
		for (const task of this.#urgent.values()) {
			if (!isWindowProofType(task.challenge.proofType)) this.#start(task);
		}
		while (this.#jobs.size < limits.vanillaReadJobs) {
			const task = this.#next(this.#urgent) ?? this.#next(this.#prefetches) ?? this.#nextCheck();
			if (task === undefined) return;
			this.#start(task);
		}
	}

	/** While sectors are read for a proof, only one check runs at a time. */
	#nextCheck(): Task | undefined {
		if (this.#checks.size === 0) return undefined;
		const checks = [...this.#running.values()].filter(({ isCheck }) => isCheck).length;
		const isProving = checks < this.#running.size;
		return checks < (isProving ? 1 : this.#checksAtOnce) ? this.#next(this.#checks) : undefined;
	}

	/** The first task within the limits. Suspects come last and run one at a time. */
	#next(queue: ReadonlyMap<string, Task>): Task | undefined {
		const isSuspect = (task: Task): boolean => this.#isSuspect(task);
		const next = queue.values().find((task) => !isSuspect(task) && this.#limiter.allows(task.folder));
		return next ?? (this.#running.values().some(isSuspect) ? undefined : queue.values().find(isSuspect));
	}

	/** One crash may be unrelated to the sector. After two, the sector is suspected of causing them. */
	#isSuspect({ key }: Task): boolean {
		return (this.#crashes.get(key) ?? 0) >= 2;
	}

	/** Each sector is a separate job, because the worker serves jobs round robin. */
	#start(task: Task): void {
		this.#urgent.delete(task.key);
		this.#prefetches.delete(task.key);
		this.#checks.delete(task.key);
		this.#running.set(task.key, task);
		this.#limiter.enter(task.folder);
		const job = this.#run(task).finally(() => {
			this.#jobs.delete(job);
			this.#pumpSoon();
		});
		this.#jobs.add(job);
	}

	#leave(task: Task): void {
		this.#running.delete(task.key);
		this.#limiter.leave(task.folder);
	}

	async #run(task: Task): Promise<void> {
		try {
			const request = { ...task.challenge, sectors: [task.sector] };
			for await (const generated of this.#source.generate(request, this.#stopping.signal))
				this.#answer(task, generated);
		} catch (cause) {
			if (this.#running.get(task.key) === task) this.#onCrash(task, cause);
		}
	}

	#answer(task: Task, generated: VanillaResult): void {
		const outcome = outcomeOf(generated);
		// `unavailable` is not cached, because the disk may be back for the next request.
		if ('failure' in outcome && outcome.failure !== 'unavailable') this.#remember(task, outcome);
		this.#crashes.delete(task.key);
		this.#settle(task, outcome);
		this.#pumpSoon();
	}

	/** Handles a worker crash, which the adapter has already logged. */
	#onCrash(task: Task, cause: unknown): void {
		if (this.#stopping.signal.aborted) this.#settle(task, STOPPED);
		else if (this.#isSuspect(task)) this.#setAside(task, cause);
		else {
			setBounded(this.#crashes, task.key, (this.#crashes.get(task.key) ?? 0) + 1, limits.vanillaDeaths);
			this.#leave(task);
			(task.isCheck ? this.#checks : this.#urgent).set(task.key, task);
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
		this.#remember(task, outcome);
		this.#settle(task, outcome);
	}

	#remember({ key, isCheck }: Task, outcome: ReadFailure): void {
		if (!isCheck && this.#failures.size < limits.vanillaFailures) this.#failures.set(key, outcome);
	}

	#settle(task: Task, outcome: ReadOutcome): void {
		this.#leave(task);
		task.outcome.resolve(outcome);
	}
}

function taskOf(read: SectorRead): Task {
	return { ...read, outcome: Promise.withResolvers<ReadOutcome>() };
}

function outcomeOf(generated: VanillaResult): ReadOutcome {
	if ('proof' in generated) return { proof: generated.proof };
	return { failure: generated.failure, detail: generated.detail };
}
