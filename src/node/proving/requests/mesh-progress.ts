/**
 * Tells from the provers' leases when the mesh last advanced on any partition. A request that waits in a queue sees
 * others advance. A retry counts only once it is further than the attempts before it.
 */
import type { CoreReader } from '../../../core/reader.ts';
import type { WorkId } from '../../../domain/ids.ts';

/** The partitions whose furthest attempt is remembered. */
const MAX_KNOWN = 4_096;

export class MeshProgress {
	readonly #core: Pick<CoreReader, 'members' | 'requestProgress'>;
	readonly #furthest = new Map<WorkId, number>();
	#firstGathers: ReadonlySet<WorkId> = new Set();
	#advancedMs = -Infinity;

	constructor(core: Pick<CoreReader, 'members' | 'requestProgress'>) {
		this.#core = core;
	}

	/** Call this periodically. */
	advancedMs(now: number): number {
		const gathers = new Set<WorkId>();
		const leases = this.#core.members('prover').flatMap(({ isUp, record }) => (isUp && record?.leases) || []);
		for (const { work, phase, permille } of leases) {
			const [mark, furthest] = [phase === 'gather' ? 0 : 1 + permille, this.#furthest.get(work) ?? -1];
			// A gather reports no progress, and slow disks would delay the caller's own prover as much.
			const isFirstGather = mark === 0 && (furthest < 0 || this.#firstGathers.has(work));
			if (isFirstGather && this.#core.requestProgress(work) !== 'stalled') gathers.add(work);
			if (mark > furthest || gathers.has(work)) this.#advancedMs = now;
			this.#furthest.set(work, Math.max(mark, furthest));
		}
		this.#firstGathers = gathers;
		const excess = Math.max(0, this.#furthest.size - MAX_KNOWN);
		for (const work of this.#furthest.keys().take(excess)) this.#furthest.delete(work);
		return this.#advancedMs;
	}
}
