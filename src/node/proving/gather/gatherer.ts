/**
 * Runs the core's gather effects, with one `WorkGather` per partition. Vanilla proofs never pass through the core.
 *
 * To gather is to fetch a partition's vanilla proofs into a spool, from which a slot then proves. The core splits the
 * sectors into shares, and names a storage node for each share.
 */
import type { EffectOf, HowFound } from '../../../core/api.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { NodeId, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { WorkItem } from '../../../domain/work.ts';
import type { Random } from '../../../ports/random.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { Spool } from '../../../ports/vanilla.ts';
import type { EventHub } from '../../base/runtime/event-hub.ts';
import type { StepTimes } from '../../base/runtime/step-times.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import { type Probe, type ProbeResult, runProbe } from './probe.ts';
import { spoolOf } from './spool-folder.ts';
import { type GatherEvent, type GatherPorts, WorkGather } from './work-gather.ts';

export interface GathererPorts extends GatherPorts {
	readonly random: Random;
	readonly manifestStore: ManifestStore;
	readonly times: StepTimes;
	readonly hub: Pick<EventHub, 'emit'>;
}

export interface GathererOptions {
	/** Shares assigned to this id are read from local storage. */
	readonly self: NodeId;
	readonly enqueue: (event: GatherEvent) => void;
}

export class Gatherer {
	readonly #ports: GathererPorts;
	readonly #options: GathererOptions;
	readonly #streams = new Semaphore(limits.gatherStreams);
	readonly #gathers = new Map<WorkId, WorkGather>();
	/** How the core found each peer that a gather has asked. Null once that peer is reported as a holder. */
	readonly #howFound = new Map<WorkId, Map<NodeId, HowFound | null>>();
	/** Gathers that are still closing their spool. A new gather of the same partition waits for that. */
	readonly #stopping = new Map<WorkId, Promise<void>>();

	constructor(ports: GathererPorts, options: GathererOptions) {
		this.#ports = ports;
		this.#options = options;
	}

	/** Effect `gather`. Answers: `gathered`, one `gather-ended` per share, or one `gather-lost`. */
	gather({ work, shares }: EffectOf<'gather'>): void {
		let gather = this.#gathers.get(work.id);
		if (gather === undefined) {
			gather = new WorkGather(this.#ports, {
				work,
				manifest: this.#ports.manifestStore.require(work.sectorRoot),
				before: this.#stopping.get(work.id),
				self: this.#options.self,
				streams: this.#streams,
				emit: (event) => {
					// After a checker crash, keep the spool so that a retry can resume it.
					if (event.type === 'gather-lost') void this.#stop(work.id, event.code === 'check-unavailable');
					if (event.type === 'gathered' && event.ok.size > 0) this.#reportHolder(work.id, event.peer);
					this.#options.enqueue(event);
				},
			});
			this.#gathers.set(work.id, gather);
		}
		const howFound = this.#howFound.getOrInsert(work.id, new Map());
		for (const { peer, found } of shares) if (howFound.get(peer) !== null) howFound.set(peer, found);
		gather.add(shares);
	}

	/** `claims --detail` and the demo show the peers that have delivered a sector. */
	#reportHolder(work: WorkId, peer: NodeId): void {
		const howFound = this.#howFound.get(work);
		const found = howFound?.get(peer);
		if (!found) return;
		howFound?.set(peer, null);
		this.#ports.hub.emit('holder', { work, peer, found });
	}

	/**
	 * Effect `gather-stop`. Without `keep`, the spool is removed. With it, the spool stays until its space is needed, and
	 * `ready` also reserves it for proving. Resolves when that is done. No event follows the call.
	 */
	async stop({ work, keep, ready = false }: EffectOf<'gather-stop'>): Promise<void> {
		const wasRunning = this.#gathers.has(work);
		await this.#stop(work, keep, ready);
		// Release a spool that an earlier stop reserved for proving, unless a new gather uses it.
		const isUsedAgain = keep && this.#gathers.has(work);
		if (wasRunning || ready || isUsedAgain) return;
		await this.#ports.spools.release(work, keep).catch((error) => this.#reportDeleteFailure(work, error));
	}

	/**
	 * Closes and returns a partition's spool. Rejects with `spool-missing`, `check-unavailable`, `spool-io` or the
	 * signal's reason.
	 */
	async spool(work: WorkItem, signal: AbortSignal): Promise<Spool> {
		const gather = this.#gathers.get(work.id);
		if (gather !== undefined) {
			this.#noteTimes(work.id, gather);
			await gather.finish();
		}
		await this.#stopping.get(work.id);
		// A cancelled job has already released the spool and must not reserve it again.
		signal.throwIfAborted();
		const { spools, manifestStore } = this.#ports;
		if (!spools.use(work.id)) throw new PosterError('spool-missing', "the partition's spool file no longer exists");
		return spoolOf(spools.path(work.id), await manifestStore.require(work.sectorRoot));
	}

	/** Whether vanilla proofs of a partition are being fetched. */
	get isFetching(): boolean {
		return this.#gathers.values().some(({ isFetching }) => isFetching);
	}

	/** Fetches a few sectors as for a partition, and discards them. Rejects only with an unexpected error. */
	probe(probe: Probe): Promise<ProbeResult> {
		return runProbe(this.#ports, this.#options.self, probe);
	}

	/** Stops all gathers and keeps their spools. */
	async close(): Promise<void> {
		for (const work of [...this.#gathers.keys()]) void this.#stop(work, true);
		await Promise.all(this.#stopping.values());
	}

	#stop(work: WorkId, keep: boolean, ready = false): Promise<void> {
		const gather = this.#gathers.get(work);
		if (gather === undefined) return this.#stopping.get(work) ?? Promise.resolve();
		this.#gathers.delete(work);
		this.#howFound.delete(work);
		if (keep) this.#noteTimes(work, gather);
		const stopped = gather
			.stop(keep, ready)
			.catch((error) => this.#reportDeleteFailure(work, error))
			.finally(() => {
				if (this.#stopping.get(work) === stopped) this.#stopping.delete(work);
			});
		this.#stopping.set(work, stopped);
		return stopped;
	}

	/** A file that could not be deleted still counts towards the size limit. Eviction tries again. */
	#reportDeleteFailure(work: WorkId, error: unknown): void {
		if (!isPosterError(error)) throw error;
		this.#ports.metrics.count('poster_spool_failed_total', { code: error.code });
		this.#ports.log.warn({ error, code: error.code, work }, 'cannot delete a spool file');
	}

	#noteTimes(work: WorkId, { times: { openMs, transferMs, checkMs } }: WorkGather): void {
		this.#ports.times.set(work, 'open', openMs);
		this.#ports.times.set(work, 'transfer', transferMs);
		this.#ports.times.set(work, 'check', checkMs);
	}
}
