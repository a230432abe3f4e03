/**
 * The storage role's bulk side: opens sectors of announced items ahead into a bounded cache and serves vanilla proofs,
 * to peers over a stream and to this node's own gathering. Every proof was checked by the worker that made it.
 */
import { pipe } from 'it-pipe';
import { decodeVanillaRequest, VANILLA_PROTOCOL, type VanillaRecord } from '../../codec/vanilla-wire.ts';
import type { EventOf } from '../../core/api.ts';
import type { SectorNumber, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { CommittedSector } from '../../domain/manifest.ts';
import { proofShape } from '../../domain/proof.ts';
import type { OpenRequest } from '../../domain/vanilla.ts';
import type { WorkItem } from '../../domain/work.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { Metrics } from '../../ports/metrics.ts';
import type { BulkWriter, Streams } from '../../ports/streams.ts';
import type { VanillaSource } from '../../ports/vanilla.ts';
import { SectorBatch } from '../gather/sector-batch.ts';
import { asRequest } from '../runtime/as-request.ts';
import { AheadPlan, type AheadWork, readOf } from './ahead-plan.ts';
import { FolderLines } from './folder-lines.ts';
import { ProofCache } from './proof-cache.ts';
import { type ReadFailure, type ReadOutcome, ReadQueue, type SectorRead } from './read-queue.ts';
import { ReadRoom } from './read-room.ts';
import { RecordWriter } from './record-writer.ts';
import { spread } from './spread.ts';

export interface VanillaServerPorts {
	readonly source: VanillaSource;
	readonly clock: Clock;
	readonly log: Log;
	readonly metrics: Metrics;
}

export interface VanillaServerOptions {
	readonly cacheBytes: number;
	/** Sectors that the source opens at the same time; undefined when it decides itself. */
	readonly threads: number | undefined;
	readonly emit: (event: EventOf<'opened'>) => void;
}

export class VanillaServer {
	readonly #source: VanillaSource;
	readonly #clock: Clock;
	readonly #log: Log;
	readonly #metrics: Metrics;
	readonly #emit: VanillaServerOptions['emit'];
	readonly #queue: ReadQueue;
	readonly #cache: ProofCache;
	/** Sectors asked of the reading queue at a time, by one request and ahead of time: twice what is read at once. */
	readonly #window: number;
	readonly #plan: AheadPlan;
	readonly #aheadRoom: ReadRoom;
	readonly #batches = new Map<WorkId, SectorBatch>();
	/** Sectors that the log has named as not to be opened. */
	readonly #named = new Map<WorkId, Set<SectorNumber>>();
	/** Vanilla bytes that reading ahead will bring. */
	#aheadBytes = 0;

	constructor(ports: VanillaServerPorts, options: VanillaServerOptions) {
		this.#source = ports.source;
		this.#clock = ports.clock;
		this.#log = ports.log;
		this.#metrics = ports.metrics;
		this.#emit = options.emit;
		this.#window = Math.max(limits.vanillaWindow, 2 * (options.threads ?? 0));
		this.#plan = new AheadPlan(ports.source);
		this.#aheadRoom = new ReadRoom(this.#window);
		this.#queue = new ReadQueue(ports, this.#window);
		this.#cache = new ProofCache(options.cacheBytes);
	}

	/** Answers peers. */
	serveOn(streams: Streams): void {
		streams.onPull(VANILLA_PROTOCOL, limits.vanillaRequestBytes, async (_peer, bytes, bulk, signal) => {
			const request = asRequest(() => decodeVanillaRequest(bytes));
			await pipe(this.open(request, signal), (groups) => writeRecords(groups, bulk));
		});
	}

	/**
	 * The sectors of the request in any order, each once, in groups of what is there at the moment: what is cached first.
	 * Reads no faster than the groups are taken.
	 */
	async *open(request: OpenRequest, signal: AbortSignal): AsyncGenerator<readonly VanillaRecord[]> {
		const missing = new FolderLines<SectorRead>(({ folder }) => folder);
		const ready: VanillaRecord[] = [];
		for (const sector of spread(request.sectors)) {
			const wanted = readOf(this.#source, request, sector);
			const proof = this.#cache.take(wanted.key);
			const known = proof === undefined ? this.#queue.failureOf(wanted.key) : { proof };
			if (known === undefined) missing.add([wanted]);
			else ready.push(this.#served(recordOf(sector, known), 'cache'));
			if (ready.length === limits.vanillaWindow) yield ready.splice(0);
		}
		// Room in the cache: what was read gives way.
		this.#pumpAhead();
		let wake = Promise.withResolvers<void>();
		const room = new ReadRoom(this.#window);
		const read = async (next: SectorRead): Promise<void> => {
			room.enter(next.folder);
			const outcome = await this.#read(next, true);
			room.leave(next.folder);
			ready.push(this.#served(recordOf(next.sector, outcome), 'disk'));
			wake.resolve();
		};
		const abort = (): void => wake.resolve();
		signal.addEventListener('abort', abort, { once: true });
		try {
			for (;;) {
				signal.throwIfAborted();
				while (ready.length < this.#window) {
					const next = missing.take(room);
					if (next === undefined) break;
					void read(next);
				}
				if (ready.length > 0) {
					yield ready.splice(0);
					continue;
				}
				if (room.isEmpty) return;
				await wake.promise;
				wake = Promise.withResolvers<void>();
			}
		} finally {
			signal.removeEventListener('abort', abort);
		}
	}

	/** Replaces the list, most urgent first. Proofs of items that left it are dropped. */
	openAhead(works: readonly AheadWork[]): void {
		this.#plan.replace(works);
		this.#cache.retain((read) => this.#plan.wants(read));
		const ids = new Set(works.map(({ work }) => work.id));
		for (const [id, batch] of this.#batches) {
			if (ids.has(id)) continue;
			batch.drop();
			this.#batches.delete(id);
			this.#named.delete(id);
		}
		this.#pumpAhead();
	}

	/** To be called once in each epoch: what failed is tried again. */
	epochPassed(): void {
		this.#queue.pardon();
		this.#plan.retryFailed();
		this.#pumpAhead();
	}

	async stop(): Promise<void> {
		this.#plan.replace([]);
		await this.#queue.stop();
		for (const batch of this.#batches.values()) batch.drop();
	}

	#pumpAhead(): void {
		const bytesOf = ({ proofType }: Pick<WorkItem, 'proofType'>): number => proofShape(proofType).vanillaBytes;
		const fits = (work: WorkItem): boolean => this.#cache.fits(this.#aheadBytes + bytesOf(work));
		for (;;) {
			const next = this.#plan.next(this.#aheadRoom, fits);
			if (next === undefined) return;
			if (!this.#cache.has(next.key)) void this.#readAhead(next, bytesOf(next.challenge));
		}
	}

	async #readAhead(next: SectorRead, vanillaBytes: number): Promise<void> {
		this.#aheadRoom.enter(next.folder);
		this.#aheadBytes += vanillaBytes;
		const outcome = await this.#read(next, false);
		this.#aheadRoom.leave(next.folder);
		this.#aheadBytes -= vanillaBytes;
		if ('proof' in outcome && this.#plan.wants(next) && !this.#cache.has(next.key)) {
			this.#cache.put(next, outcome.proof);
			this.#metrics.gauge('poster_vanilla_cache_bytes', this.#cache.bytes);
		}
		this.#pumpAhead();
	}

	async #read(read: SectorRead, urgent: boolean): Promise<ReadOutcome> {
		const outcome = await this.#queue.read(read, urgent);
		for (const work of this.#plan.settle(read, outcome)) {
			if ('proof' in outcome) this.#batch(work.id).add(read.sector.number);
			else if (outcome.failure !== 'unavailable') {
				this.#batch(work.id).add(read.sector.number, outcome.failure);
				this.#name(work, read.sector.number, outcome);
			}
		}
		return outcome;
	}

	/** Each once while its item is open, although it is tried in each epoch. */
	#name({ id, miner, deadline, partition }: WorkItem, sector: SectorNumber, { failure, detail }: ReadFailure): void {
		const named = this.#named.get(id) ?? new Set();
		if (named.size >= limits.sectorsNamed || named.has(sector)) return;
		this.#named.set(id, named.add(sector));
		this.#log.warn({ miner, deadline, partition, sector, reason: failure, detail }, 'a sector cannot be opened');
	}

	#batch(work: WorkId): SectorBatch {
		let batch = this.#batches.get(work);
		if (batch === undefined) {
			batch = new SectorBatch(this.#clock, (outcomes) => this.#emit({ type: 'opened', work, ...outcomes }));
			this.#batches.set(work, batch);
		}
		return batch;
	}

	#served(record: VanillaRecord, from: 'cache' | 'disk'): VanillaRecord {
		this.#metrics.count('poster_vanilla_served_total', { outcome: 'proof' in record ? from : record.failure });
		return record;
	}
}

/** Taken as fast as the stream takes them, and no faster. */
async function writeRecords(groups: AsyncIterable<readonly VanillaRecord[]>, bulk: BulkWriter): Promise<void> {
	const writer = new RecordWriter(bulk);
	for await (const records of groups) {
		for (const record of records) await writer.write(record);
		await writer.flush();
	}
	await writer.end();
}

function recordOf({ number }: CommittedSector, outcome: ReadOutcome): VanillaRecord {
	if ('proof' in outcome) return { sector: number, proof: outcome.proof };
	return { sector: number, failure: outcome.failure };
}
