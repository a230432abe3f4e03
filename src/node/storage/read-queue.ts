/**
 * The order in which this machine's sectors are read: the sector of a won block at once, then what somebody waits for, in
 * the order of asking, then what is opened ahead.
 */

import { setBounded } from '../../domain/bounded-map.ts';
import { isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { CommittedSector } from '../../domain/manifest.ts';
import { isWindowProofType } from '../../domain/proof.ts';
import type { SectorChallenge, SectorFailure } from '../../domain/vanilla.ts';
import type { Log } from '../../ports/log.ts';
import type { OpenedSector, VanillaSource } from '../../ports/vanilla.ts';
import { type Folder, ReadRoom } from './read-room.ts';

export interface ReadFailure {
	readonly failure: SectorFailure;
	readonly detail: string;
}

export type ReadOutcome = { readonly proof: Uint8Array } | ReadFailure;

export interface SectorRead {
	/** Same for all sectors under one challenge. */
	readonly group: string;
	/** Names the sector, its commitment and the challenge. */
	readonly key: string;
	readonly challenge: SectorChallenge;
	readonly sector: CommittedSector;
	/** Where it lies. */
	readonly folder: Folder;
}

export interface ReadQueuePorts {
	readonly source: VanillaSource;
	readonly log: Log;
}

interface Task extends SectorRead {
	readonly outcome: PromiseWithResolvers<ReadOutcome>;
}

const STOPPED: ReadOutcome = { failure: 'unavailable', detail: 'this node stops' };
const CROWDED: ReadOutcome = { failure: 'unavailable', detail: 'too many sectors are asked for' };

export class ReadQueue {
	readonly #source: VanillaSource;
	readonly #log: Log;
	readonly #room: ReadRoom;
	readonly #stopping = new AbortController();
	readonly #urgent = new Map<string, Task>();
	readonly #ahead = new Map<string, Task>();
	readonly #running = new Map<string, Task>();
	readonly #failures = new Map<string, ReadFailure>();
	/** How often a worker died with a sector in work, since it was last answered for. */
	readonly #deaths = new Map<string, number>();
	readonly #jobs = new Set<Promise<void>>();
	#pumpsSoon = false;
	/** Sectors that the log has named in this epoch. */
	#named = 0;

	/** `sectors`: how many are read at a time, but for the share of each storage folder. */
	constructor({ source, log }: ReadQueuePorts, sectors: number) {
		this.#source = source;
		this.#log = log;
		this.#room = new ReadRoom(sectors);
	}

	/** Never rejects. A sector that is in the queue already is read once, at the higher of both ranks. */
	read(read: SectorRead, urgent: boolean): Promise<ReadOutcome> {
		if (this.#stopping.signal.aborted) return Promise.resolve(STOPPED);
		const asked = this.#running.get(read.key) ?? this.#urgent.get(read.key);
		if (asked !== undefined) return asked.outcome.promise;
		const isBlock = !isWindowProofType(read.challenge.proofType);
		if (urgent && !isBlock && this.#urgent.size >= limits.vanillaAsked) return Promise.resolve(CROWDED);
		const task = this.#ahead.get(read.key) ?? { ...read, outcome: Promise.withResolvers<ReadOutcome>() };
		if (urgent) this.#ahead.delete(read.key);
		(urgent ? this.#urgent : this.#ahead).set(read.key, task);
		this.#pump();
		return task.outcome.promise;
	}

	/** How the sector failed in this epoch: reading it again for everyone who asks costs time and tells nothing new. */
	failureOf(key: string): ReadFailure | undefined {
		return this.#failures.get(key);
	}

	/** An epoch passed: failures are forgotten. */
	pardon(): void {
		this.#failures.clear();
		this.#named = 0;
	}

	async stop(): Promise<void> {
		this.#stopping.abort(new Error('the reading queue stops'));
		for (const task of [...this.#urgent.values(), ...this.#ahead.values()]) task.outcome.resolve(STOPPED);
		this.#urgent.clear();
		this.#ahead.clear();
		await Promise.all(this.#jobs);
	}

	/** Who is answered just now asks for more first, before what is opened ahead takes the room. */
	#pumpSoon(): void {
		if (this.#pumpsSoon) return;
		this.#pumpsSoon = true;
		setImmediate(() => {
			this.#pumpsSoon = false;
			this.#pump();
		});
	}

	#pump(): void {
		// A block is due in seconds: its sector waits for no room.
		for (const task of this.#urgent.values()) {
			if (!isWindowProofType(task.challenge.proofType)) this.#start(task);
		}
		while (this.#jobs.size < limits.vanillaReadJobs) {
			const task = this.#next(this.#urgent) ?? this.#next(this.#ahead);
			if (task === undefined) return;
			this.#start(task);
		}
	}

	/** The first task that there is room for, else a suspect, if no other one is read. */
	#next(queue: ReadonlyMap<string, Task>): Task | undefined {
		const isSuspect = (task: Task): boolean => this.#isSuspect(task);
		const next = queue.values().find((task) => !isSuspect(task) && this.#room.hasFor(task.folder));
		return next ?? (this.#running.values().some(isSuspect) ? undefined : queue.values().find(isSuspect));
	}

	/** A worker also dies of itself, with all that it reads: they are read again at once, and one by one if it dies again. */
	#isSuspect({ key }: Task): boolean {
		return (this.#deaths.get(key) ?? 0) >= 2;
	}

	/** A job of its own for each sector: the worker takes one sector of each in turn. */
	#start(task: Task): void {
		this.#urgent.delete(task.key);
		this.#ahead.delete(task.key);
		this.#running.set(task.key, task);
		this.#room.enter(task.folder);
		const job = this.#run(task).finally(() => {
			this.#jobs.delete(job);
			this.#pumpSoon();
		});
		this.#jobs.add(job);
	}

	#leave(task: Task): void {
		this.#running.delete(task.key);
		this.#room.leave(task.folder);
	}

	async #run(task: Task): Promise<void> {
		try {
			const request = { ...task.challenge, sectors: [task.sector] };
			for await (const opened of this.#source.open(request, this.#stopping.signal)) this.#answer(task, opened);
		} catch (cause) {
			if (this.#running.get(task.key) === task) this.#lose(task, cause);
		}
	}

	#answer(task: Task, opened: OpenedSector): void {
		const outcome = outcomeOf(opened);
		// Nobody looked: by the next time the disk may answer again.
		if ('failure' in outcome && outcome.failure !== 'unavailable') this.#remember(task, outcome);
		this.#deaths.delete(task.key);
		this.#settle(task, outcome);
		this.#pumpSoon();
	}

	/** The worker is gone, and has said so itself. */
	#lose(task: Task, cause: unknown): void {
		if (this.#stopping.signal.aborted) this.#settle(task, STOPPED);
		else if (this.#isSuspect(task)) this.#setAside(task, cause);
		else {
			setBounded(this.#deaths, task.key, (this.#deaths.get(task.key) ?? 0) + 1, limits.vanillaDeaths);
			this.#leave(task);
			this.#urgent.set(task.key, task);
		}
	}

	/** For the rest of the epoch: the worker died with this sector while it read no other suspect. */
	#setAside(task: Task, error: unknown): void {
		const outcome: ReadFailure = {
			failure: 'unavailable',
			detail: isPosterError(error) ? error.message : String(error),
		};
		if (this.#named++ < limits.sectorsNamed) {
			this.#log.warn({ error, sector: task.sector.number }, 'no worker lives long enough to open a sector');
		}
		this.#remember(task, outcome);
		this.#settle(task, outcome);
	}

	#remember({ key }: Task, outcome: ReadFailure): void {
		if (this.#failures.size < limits.vanillaFailures) this.#failures.set(key, outcome);
	}

	#settle(task: Task, outcome: ReadOutcome): void {
		this.#leave(task);
		task.outcome.resolve(outcome);
	}
}

function outcomeOf(opened: OpenedSector): ReadOutcome {
	if ('proof' in opened) return { proof: opened.proof };
	return { failure: opened.failure, detail: opened.detail };
}
