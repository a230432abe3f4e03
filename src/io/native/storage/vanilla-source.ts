/** Implements `VanillaSource` with `poster-native vanilla`, which indexes and reads the local sectors. */

import { addAbortListener } from 'node:events';
import type { VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import { chunksOf } from '../../../domain/collections/chunks.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId, SectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Holdings, VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';
import type { NativeFrame } from '../worker/frame.ts';
import { type NativeChild, stuck } from '../worker/native-child.ts';
import { encodeSectorList } from '../worker/sector-list.ts';
import { ChunkResults } from './chunk-results.ts';
import { ObstacleNotes } from './obstacles.ts';
import { NO_TABLE, SectorIndex } from './sector-index.ts';
import { SilenceWatch } from './silence-watch.ts';

/** Sectors per job of the vanilla worker (800 KB of proofs). An urgent request waits for at most one such job. */
const VANILLA_CHUNK_SECTORS = 32;
/**
 * A vanilla worker with pending sectors is killed after this long without any response. It answers a sector after 30 s
 * without progress, and at least every 90 s.
 */
export const VANILLA_SILENCE_MS = 120_000;

/** A worker without incremental scans (sector-index.ts) checks every file each time, so it is asked less often. */
const FULL_SCAN_PAUSE_MS = 60_000;

export class NativeVanillaSource implements VanillaSource {
	readonly #child: NativeChild;
	readonly #silence: SilenceWatch;
	readonly #obstacles: ObstacleNotes;
	readonly #clock: Clock;
	readonly #indexDir: string | undefined;
	readonly #indexes = new Map<ActorId, { readonly index: SectorIndex; readonly freshUntil: number }>();
	#table = NO_TABLE;

	/** The worker keeps its sector index in `indexDir` across restarts. */
	constructor(child: NativeChild, clock: Clock, indexDir?: string) {
		this.#child = child;
		this.#clock = clock;
		this.#obstacles = new ObstacleNotes(clock);
		this.#indexDir = indexDir;
		this.#silence = new SilenceWatch(clock, VANILLA_SILENCE_MS);
	}

	/** Requests one chunk at a time, so a slow consumer holds one chunk of proofs and no worker thread. */
	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		for (const sectors of chunksOf(request.sectors, VANILLA_CHUNK_SECTORS)) {
			for await (const result of this.#generateChunk({ ...request, sectors }, signal)) {
				yield 'proof' in result ? result : { ...result, detail: await this.#obstacles.ofSector(result.detail) };
			}
		}
	}

	async holdings(miner: ActorId): Promise<Holdings> {
		const holdings = await this.#scan(miner);
		const problems = await this.#obstacles.ofPaths(holdings.problems);
		return problems === holdings.problems ? holdings : { ...holdings, problems };
	}

	async #scan(miner: ActorId): Promise<Holdings> {
		const { index, freshUntil } = this.#indexes.get(miner) ?? { index: new SectorIndex(), freshUntil: 0 };
		if (this.#clock.now() < freshUntil) return index.holdings;
		try {
			const table = this.#table;
			const header = {
				type: 'scan',
				minerId: miner,
				since: index.version,
				index: this.#indexDir,
				copies: true,
				table: table.tag,
			};
			// If this scan fails, the next one must ask for all pages.
			index.version = 0;
			const frame = await this.#child.request(header, new Uint8Array(0), undefined, limits.holdingsAnswerMs);
			await index.apply(frame, table);
			this.#table = index.table;
			const isIncremental = index.version > 0;
			this.#indexes.set(miner, { index, freshUntil: isIncremental ? 0 : this.#clock.now() + FULL_SCAN_PAUSE_MS });
			return index.holdings;
		} catch (cause) {
			throw unavailable(cause);
		}
	}

	folderOf(miner: ActorId, sector: SectorNumber): number | undefined {
		return this.#indexes.get(miner)?.index.folderOf(sector);
	}

	close(): Promise<void> {
		return this.#child.close();
	}

	async *#generateChunk(request: VanillaRequest, signal: AbortSignal): AsyncGenerator<VanillaResult> {
		const results = new ChunkResults(request);
		try {
			yield* this.#runJob(request, results, signal);
		} catch (cause) {
			throw signal.aborted ? signal.reason : unavailable(cause);
		}
	}

	/** Runs one job of the worker, and cancels it after a failure or if the consumer stops early. */
	async *#runJob(request: VanillaRequest, results: ChunkResults, signal: AbortSignal): AsyncGenerator<VanillaResult> {
		const fail = (cause: unknown): void => results.fail(cause);
		const onFrame = (frame: NativeFrame): void => {
			this.#silence.recordActivity();
			results.receive(frame);
		};
		signal.throwIfAborted();
		const job = await this.#child.open({ frame: onFrame, lost: fail }, signal);
		using _ = addAbortListener(signal, () => fail(signal.reason));
		// Let the worker's exit fail the jobs. If they failed earlier, their retries would reach the same worker.
		const stopSilenceWatch = this.#silence.wait(() => job.kill(stuck(VANILLA_SILENCE_MS)));
		// A worker that is done owes no response, however slow the consumer is.
		results.onDone = stopSilenceWatch;
		try {
			const { proofType, miner, randomness, challenges, sectors } = request;
			const header = { type: 'open', proofType, minerId: miner, randomness, challenges };
			job.send(header, encodeSectorList(sectors)).catch(fail);
			yield* results.read();
		} finally {
			stopSilenceWatch();
			job.close();
			// A failed write means that the worker has exited.
			if (!results.isDone) job.send({ type: 'cancel' }).catch(() => undefined);
		}
	}
}

function unavailable(cause: unknown): PosterError {
	return new PosterError('vanilla-unavailable', 'the vanilla worker did not respond', {
		cause,
		advice: isPosterError(cause) ? cause.advice : undefined,
	});
}
