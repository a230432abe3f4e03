/**
 * Serves vanilla proofs to peers and to the local gatherer, and prefetches those of due partitions into a bounded
 * cache. The worker checks every proof that it generates.
 *
 * prefetch-plan.ts says what to prefetch, and proof-cache.ts keeps the results. Every read goes through read-queue.ts.
 * The core learns from `opened` events which sectors of a due partition could be read.
 */

import { pipe } from 'it-pipe';
import type { CommittedSector } from '../../../codec/mesh/manifest.ts';
import { ARRIVING, type SectorChallenge, type VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import { decodeVanillaRequest, VANILLA_PROTOCOL, type VanillaRecord } from '../../../codec/mesh/vanilla-wire.ts';
import type { EventOf } from '../../../core/api.ts';
import type { SectorNumber, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { proofShape } from '../../../domain/proofs/proof.ts';
import type { WorkItem } from '../../../domain/work.ts';
import type { BulkWriter, Streams } from '../../../ports/streams.ts';
import type { ReadFailure, VanillaSource } from '../../../ports/vanilla.ts';
import type { Needs } from '../../base/node-base.ts';
import { asRequest } from '../../base/runtime/as-request.ts';
import { SectorBatch, type SectorOutcomes } from '../gather/sector-batch.ts';
import type { LocalVanilla } from '../gather/work-gather.ts';
import { PrefetchPlan, type PrefetchWork, readOf } from './prefetch-plan.ts';
import { ProofCache } from './proof-cache.ts';
import { type ProofListener, type ReadOutcome, ReadQueue, type SectorRead } from './read-queue.ts';
import { FolderQueues, interleave, ReadLimiter } from './read-scheduling.ts';
import { RecordWriter } from './record-writer.ts';

/** A response counts as stalled if none of its reads finishes for this long. See `#shouldGiveWay`. */
export const VANILLA_STALL_MS = 10_000;

export interface VanillaServerPorts extends Needs<'clock' | 'log' | 'metrics'> {
	readonly source: VanillaSource;
}

export interface VanillaServerOptions {
	readonly cacheBytes: number;
	readonly emit: (event: EventOf<'opened'>) => void;
}

type FailureListener = (challenge: SectorChallenge, sector: CommittedSector, failure: ReadFailure) => void;

export class VanillaServer {
	readonly #ports: VanillaServerPorts;
	readonly #emit: VanillaServerOptions['emit'];
	readonly #queue: ReadQueue;
	readonly #cache: ProofCache;
	readonly #plan: PrefetchPlan;
	readonly #prefetchLimiter = new ReadLimiter();
	readonly #batches = new Map<WorkId, SectorBatch>();
	/** Sectors whose failure was logged. */
	readonly #logged = new Map<WorkId, Set<SectorNumber>>();
	/** Cache space reserved for prefetches in flight. */
	#prefetchBytes = 0;
	/** Responses that are reading from disk. */
	#responses = 0;
	#onFailure: FailureListener | undefined;

	constructor(ports: VanillaServerPorts, options: VanillaServerOptions) {
		this.#ports = ports;
		this.#emit = options.emit;
		this.#plan = new PrefetchPlan(ports.source);
		this.#queue = new ReadQueue(ports);
		this.#cache = new ProofCache(options.cacheBytes);
	}

	serveOn(streams: Streams): void {
		serveVanilla(streams, this);
	}

	/** Sets the one listener that sees every proof from the disks. It must not throw. */
	onProof(listener: ProofListener): void {
		this.#queue.onProof = listener;
	}

	/** Sets the one listener for damaged sectors of due partitions. Other requests may name an outdated replica. */
	onFailure(listener: FailureListener): void {
		this.#onFailure = listener;
	}

	/** Yields each requested sector once, in batches, cached proofs first. Reads at the consumer's pace. */
	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncGenerator<readonly VanillaRecord[]> {
		const missing = new FolderQueues<SectorRead>(({ folder }) => folder);
		const ready: VanillaRecord[] = [];
		for (const sector of interleave(request.sectors)) {
			const wanted = readOf(this.#ports.source, request, sector);
			const proof = this.#cache.take(wanted.key);
			const cached = proof === undefined ? this.#queue.failureOf(wanted.key) : { proof };
			if (cached === undefined) missing.add([wanted]);
			else ready.push(this.#countServed(recordOf(sector, cached), 'cache'));
			if (ready.length === limits.vanillaWindow) yield ready.splice(0);
		}
		// Served proofs are now evictable, so more prefetches may fit.
		this.#startPrefetches();
		this.#responses++;
		try {
			yield* this.#readAll(missing, ready, signal);
		} finally {
			this.#responses--;
		}
	}

	/**
	 * Reads the `missing` sectors, and yields their records as they collect in `ready`. If the response gives way to
	 * others, it reports the remaining sectors as unavailable, and the prover asks for them again.
	 */
	async *#readAll(
		missing: FolderQueues<SectorRead>,
		ready: VanillaRecord[],
		signal: AbortSignal,
	): AsyncGenerator<readonly VanillaRecord[]> {
		let wake = Promise.withResolvers<'stalled' | undefined>();
		const limiter = new ReadLimiter();
		const running = new Set<SectorRead>();
		const startRead = async (next: SectorRead): Promise<void> => {
			running.add(next);
			limiter.enter(next.folder);
			const outcome = await this.#read(next, true);
			limiter.leave(next.folder);
			running.delete(next);
			ready.push(this.#countServed(recordOf(next.sector, outcome), 'disk'));
			wake.resolve(undefined);
		};
		const abort = (): void => wake.resolve(undefined);
		signal.addEventListener('abort', abort, { once: true });
		try {
			for (;;) {
				signal.throwIfAborted();
				while (ready.length < limits.vanillaWindow) {
					const next = missing.take(limiter);
					if (next === undefined) break;
					void startRead(next);
				}
				if (ready.length > 0) {
					yield ready.splice(0);
					continue;
				}
				if (running.size === 0) return;
				const cancel = this.#ports.clock.after(VANILLA_STALL_MS, () => wake.resolve('stalled'));
				const cause = await wake.promise.finally(cancel);
				wake = Promise.withResolvers();
				if (cause === 'stalled' && ready.length === 0 && this.#shouldGiveWay([...running])) break;
			}
			const rest = [...running, ...missing.items()];
			this.#handToPrefetcher(running);
			yield rest.map(({ sector }) => ({ sector: sector.number, failure: 'unavailable' }));
		} finally {
			signal.removeEventListener('abort', abort);
			this.#handToPrefetcher(running);
		}
	}

	/**
	 * A peer has only a few streams, and those that wait for a bad path block its requests for healthy sectors. A stalled
	 * response therefore ends, provided that its late proofs can be kept for the next request.
	 */
	#shouldGiveWay(running: readonly SectorRead[]): boolean {
		const bytes = running.reduce((sum, { challenge }) => sum + bytesOf(challenge), this.#prefetchBytes);
		const canKeep = running.every((read) => this.#plan.wants(read)) && this.#cache.fits(bytes);
		return canKeep && this.#responses >= limits.bulkStreamsPerPeer;
	}

	/** The prefetcher caches the proofs of the reads that outlast their response. */
	#handToPrefetcher(running: Set<SectorRead>): void {
		for (const read of running) {
			if (this.#plan.wants(read) && this.#fitsCache(read.challenge)) void this.#prefetchSector(read);
		}
		running.clear();
	}

	/** Reads the sector from disk at the lowest priority. */
	check(challenge: SectorChallenge, sector: CommittedSector): Promise<ReadOutcome> {
		return this.#queue.check(readOf(this.#ports.source, challenge, sector));
	}

	/** Reads the leaves that a Lotus or Curio machine names, at the priority of a requested sector. */
	readLeaves(
		challenge: SectorChallenge & Required<Pick<VanillaRequest, 'challenges'>>,
		sector: CommittedSector,
	): Promise<ReadOutcome> {
		const read = readOf(this.#ports.source, challenge, sector);
		return this.#queue.read({ ...read, key: `${read.key}/${challenge.challenges.join()}`, challenge }, true);
	}

	/** Replaces the prefetch list, most urgent first. Drops the proofs of partitions that left it. */
	prefetch(works: readonly PrefetchWork[]): void {
		this.#plan.replace(works);
		this.#cache.retain((read) => this.#plan.wants(read));
		const ids = new Set(works.map(({ work }) => work.id));
		for (const [id, batch] of this.#batches) {
			if (ids.has(id)) continue;
			batch.drop();
			this.#batches.delete(id);
			this.#logged.delete(id);
		}
		this.#startPrefetches();
	}

	/** Call once per epoch to retry failed sectors. */
	epochPassed(): void {
		this.#queue.clearFailures();
		this.#plan.retryFailed();
		this.#startPrefetches();
	}

	async stop(): Promise<void> {
		this.#plan.replace([]);
		await this.#queue.stop();
		for (const batch of this.#batches.values()) batch.drop();
	}

	#fitsCache(challenge: SectorChallenge): boolean {
		return this.#cache.fits(this.#prefetchBytes + bytesOf(challenge));
	}

	#startPrefetches(): void {
		for (;;) {
			const next = this.#plan.next(this.#prefetchLimiter, (work) => this.#fitsCache(work));
			if (next === undefined) return;
			if (!this.#cache.has(next.key)) void this.#prefetchSector(next);
		}
	}

	async #prefetchSector(next: SectorRead): Promise<void> {
		const vanillaBytes = bytesOf(next.challenge);
		this.#prefetchLimiter.enter(next.folder);
		this.#prefetchBytes += vanillaBytes;
		const outcome = await this.#read(next, false);
		this.#prefetchLimiter.leave(next.folder);
		this.#prefetchBytes -= vanillaBytes;
		if ('proof' in outcome && this.#plan.wants(next) && !this.#cache.has(next.key)) {
			this.#cache.put(next, outcome.proof);
			this.#ports.metrics.gauge('poster_vanilla_cache_bytes', this.#cache.bytes);
		}
		this.#startPrefetches();
	}

	async #read(read: SectorRead, urgent: boolean): Promise<ReadOutcome> {
		const outcome = await this.#queue.read(read, urgent);
		for (const work of this.#plan.settle(read, outcome)) {
			if ('proof' in outcome) this.#batch(work.id).add(read.sector.number);
			else if (outcome.failure !== 'unavailable') {
				this.#batch(work.id).add(read.sector.number, outcome.arriving === undefined ? outcome.failure : ARRIVING);
				this.#logFailure(work, read.sector.number, outcome);
				this.#onFailure?.(read.challenge, read.sector, outcome);
			}
		}
		return outcome;
	}

	/** Logs a sector once per partition, although it is retried every epoch. */
	#logFailure(
		{ id, miner, deadline, partition }: WorkItem,
		sector: SectorNumber,
		{ failure, ...details }: ReadFailure,
	): void {
		const named = this.#logged.get(id) ?? new Set();
		if (named.size >= limits.sectorsNamed || named.has(sector)) return;
		this.#logged.set(id, named.add(sector));
		this.#ports.log.warn(
			{ miner, deadline, partition, sector, reason: failure, ...details },
			'cannot generate a vanilla proof',
		);
	}

	#batch(work: WorkId): SectorBatch {
		const emit = (outcomes: SectorOutcomes): void => this.#emit({ type: 'opened', work, ...outcomes });
		return this.#batches.getOrInsertComputed(work, () => new SectorBatch(this.#ports.clock, emit));
	}

	#countServed(record: VanillaRecord, from: 'cache' | 'disk'): VanillaRecord {
		this.#ports.metrics.count('poster_vanilla_served_total', { outcome: 'proof' in record ? from : record.failure });
		return record;
	}
}

export function serveVanilla(streams: Streams, local: LocalVanilla): void {
	streams.onPull(VANILLA_PROTOCOL, limits.vanillaRequestBytes, async (_peer, bytes, bulk, signal) => {
		const request = asRequest(() => decodeVanillaRequest(bytes));
		await pipe(local.generate(request, signal), (groups) => writeRecords(groups, bulk));
	});
}

/** Applies the stream's backpressure to `groups`. */
async function writeRecords(groups: AsyncIterable<readonly VanillaRecord[]>, bulk: BulkWriter): Promise<void> {
	const writer = new RecordWriter(bulk);
	for await (const records of groups) {
		for (const record of records) await writer.write(record);
		await writer.flush();
	}
	await writer.end();
}

function bytesOf({ proofType }: SectorChallenge): number {
	return proofShape(proofType).vanillaBytes;
}

function recordOf({ number }: CommittedSector, outcome: ReadOutcome): VanillaRecord {
	if ('proof' in outcome) return { sector: number, proof: outcome.proof };
	return { sector: number, failure: outcome.failure };
}
