/** One vanilla worker, from its start until it has stopped. Its storage paths never change. */
import type { VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { isHung } from '../../../io/native/storage/storage-texts.ts';
import { detachments } from '../../../mounts/index.ts';
import type { Holdings, StorageProblem, VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';

export class PathWorker {
	readonly source: VanillaSource;
	readonly paths: readonly string[];
	/** From its latest scan of each miner. */
	readonly problems = new Map<ActorId, readonly StorageProblem[]>();
	/** The machine's count of detached mounts when this worker started. */
	readonly #detachments = detachments;
	/** The reads and scans in flight. */
	#calls = 0;
	#onIdle: (() => void) | undefined;

	constructor(source: VanillaSource, paths: readonly string[]) {
		this.source = source;
		this.paths = paths;
	}

	/** True if a path hangs, and a mount was detached since the worker's start. Its calls there may never return. */
	get mayWaitForever(): boolean {
		return this.#detachments !== detachments && this.problems.values().some((found) => found.some(isHung));
	}

	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		this.#calls++;
		try {
			yield* this.source.generate(request, signal);
		} finally {
			this.#endCall();
		}
	}

	async scan(miner: ActorId): Promise<Holdings> {
		this.#calls++;
		try {
			const holdings = await this.source.holdings(miner);
			this.problems.set(miner, holdings.problems);
			return holdings;
		} finally {
			this.#endCall();
		}
	}

	/** Stops the worker when its calls have ended. It must get no new ones. */
	async closeWhenIdle(): Promise<void> {
		if (this.#calls > 0) {
			const idle = Promise.withResolvers<void>();
			this.#onIdle = idle.resolve;
			await idle.promise;
		}
		await this.source.close();
	}

	#endCall(): void {
		this.#calls--;
		if (this.#calls === 0) this.#onIdle?.();
	}
}
