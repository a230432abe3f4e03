/**
 * Proxy storage serves sectors that this machine has not mounted. It lists them from the index of a lotus-miner or a
 * Curio cluster, and asks that program's storage machines for their vanilla proofs.
 *
 * Each server in `storage.proxy` gets one `ProxySource`. It wraps an inner source, which is the local storage or the
 * previous server's `ProxySource`. The inner source is read first.
 */
import type { CommittedSector } from '../../codec/mesh/manifest.ts';
import type { VanillaRequest } from '../../codec/mesh/vanilla.ts';
import { isPosterError } from '../../domain/errors.ts';
import type { ActorId, SectorNumber } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Http } from '../../ports/http.ts';
import type { Holdings, StorageProblem, VanillaResult, VanillaSource } from '../../ports/vanilla.ts';
import { errorText } from '../ports.ts';
import { RpcClient, type RpcTarget } from '../rpc-client.ts';
import { better, firstProof } from './first-proof.ts';
import { RemoteIndex } from './remote-index.ts';
import { type CheckVanilla, RemoteReader } from './remote-reader.ts';

/** Interval between `StorageList` calls. Lotus locks its whole index to answer one. */
export const PROXY_LIST_MS = 60_000;
/** `folderOf` adds this to the number of a remote storage path, so that it differs from every local one. */
const FIRST_REMOTE_PATH = 2 ** 16;

export class ProxySource implements VanillaSource {
	/** The servers of this source and of the proxy sources within it. */
	readonly targets: readonly RpcTarget[];
	readonly #rpc: RpcClient;
	readonly #reader: RemoteReader;
	readonly #inner: VanillaSource | undefined;
	readonly #clock: Clock;
	readonly #index = new RemoteIndex();
	readonly #closing = new AbortController();
	#freshUntilMs = 0;
	#problems: StorageProblem[] = [];

	constructor(target: RpcTarget, check: CheckVanilla, clock: Clock, inner?: VanillaSource, http?: Http) {
		this.targets = [...(inner instanceof ProxySource ? inner.targets : []), target];
		this.#rpc = new RpcClient(target, http);
		this.#reader = new RemoteReader(this.#rpc, check, clock);
		this.#inner = inner;
		this.#clock = clock;
	}

	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		for (const sector of request.sectors) {
			const remote = (): Promise<VanillaResult> => this.#read(request, sector, signal);
			if (this.#inner === undefined) {
				yield await remote();
				continue;
			}
			const results = Array.fromAsync(this.#inner.generate({ ...request, sectors: [sector] }, signal));
			const inner = results.then(([result]) => result as VanillaResult);
			const isOtherMiner = this.#index.isLoaded && this.#index.pages(request.miner).size === 0;
			// Explicit challenges come from a Lotus or Curio machine. Passing them back could loop.
			const isLocalOnly = isOtherMiner || request.challenges !== undefined;
			yield await (isLocalOnly ? inner : firstProof(this.#clock, request, inner, remote));
		}
	}

	async holdings(miner: ActorId): Promise<Holdings> {
		const [inner] = await Promise.all([this.#inner?.holdings(miner), this.#refresh()]);
		const pages = new Map(inner?.pages);
		for (const [page, sectors] of this.#index.pages(miner)) pages.set(page, pages.get(page)?.union(sectors) ?? sectors);
		return { ...inner, pages, problems: [...(inner?.problems ?? []), ...this.#problems, ...this.#reader.problems()] };
	}

	folderOf(miner: ActorId, sector: SectorNumber): number | undefined {
		const found = this.#index.find(miner, sector);
		return this.#inner?.folderOf(miner, sector) ?? (found && FIRST_REMOTE_PATH + found.path);
	}

	queueOf(miner: ActorId, sector: SectorNumber): number | undefined {
		return this.#inner?.queueOf?.(miner, sector) ?? this.folderOf(miner, sector);
	}

	async close(): Promise<void> {
		this.#closing.abort();
		await this.#inner?.close();
	}

	async #refresh(): Promise<void> {
		if (this.#clock.now() < this.#freshUntilMs) return;
		try {
			await this.#index.refresh(this.#rpc, this.#closing.signal);
			this.#freshUntilMs = this.#clock.now() + PROXY_LIST_MS;
			this.#problems = [];
		} catch (error) {
			// A server that starts is soon back. An answer that we cannot use, such as a huge one, would only repeat.
			const pauseMs = isPosterError(error, 'adapter-protocol') ? PROXY_LIST_MS : limits.adapterRetryMs;
			this.#freshUntilMs = this.#clock.now() + pauseMs;
			const advice = isPosterError(error) ? error.advice : undefined;
			this.#problems = [{ path: this.#rpc.label, kind: 'unavailable', reason: errorText(error), advice }];
		}
	}

	/**
	 * Around a snap deal, a sector has both a sealed and an updated replica. The request gives only comm_r, and not which
	 * of them is on chain. So we read the one that the index suggests, and then the other.
	 */
	async #read(request: VanillaRequest, sector: CommittedSector, signal: AbortSignal): Promise<VanillaResult> {
		const updated = this.#index.find(request.miner, sector.number)?.updated ?? false;
		try {
			const first = await this.#reader.read(request, { ...sector, updated }, signal);
			if ('proof' in first) return first;
			return better(await this.#reader.read(request, { ...sector, updated: !updated }, signal), first);
		} catch (error) {
			signal.throwIfAborted();
			return { sector: sector.number, failure: 'unavailable', detail: errorText(error) };
		}
	}
}
