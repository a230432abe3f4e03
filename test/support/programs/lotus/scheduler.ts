/** `poStScheduler` of Lotus b835fab70 (storage/sealer/sched_post.go). */
import { EventEmitter, once } from 'node:events';
import { ConnectionError } from './worker-calls.ts';

/** StackedDrg2KiBV1_1. */
const SEAL_PROOF = 5;

export class MinerPanic extends Error {}

export class PostScheduler extends EventEmitter {
	/** By session. */
	readonly workers = new Map();

	/** Lotus tries its workers in any order. Here the newest comes first, so that a run repeats. */
	enabled(kind: string) {
		return [...this.workers.values()].filter((worker) => worker.kind === kind && worker.enabled).reverse();
	}

	/** `MaybeAddWorker`. Only this and the end of a call wake the calls that wait. */
	add(worker: { readonly session: string }): void {
		this.workers.set(worker.session, { ...worker, enabled: true, calls: 0 });
		this.emit('wake');
	}

	/** `Schedule`. WindowPoSt waits for a free worker, even if none is left. WinningPoSt does not wait. */
	async schedule<T>(kind: string, ask: (url: string) => Promise<T>): Promise<T> {
		const ready = () => this.enabled(kind).filter(hasRoom);
		if (kind === 'winning' && ready().length === 0) throw new Error("can't find post worker");
		while (ready().length === 0) await once(this, 'wake');
		try {
			for (const worker of ready()) {
				if (!this.workers.has(worker.session)) throw new MinerPanic('lotus-miner panicked on a removed candidate');
				// `withResources` in sched_resources.go
				while (!hasRoom(worker)) await once(this, 'wake');
				worker.calls++;
				try {
					return await ask(worker.url);
				} catch (error) {
					if (!(error instanceof ConnectionError)) throw error;
				} finally {
					worker.calls--;
				}
			}
			throw new Error('got RPC errors from all workers');
		} finally {
			this.emit('wake');
		}
	}

	/** One round of `watch`. It wakes no call when it enables or removes a worker. */
	async watch(sessionOf: (url: string) => Promise<string>): Promise<void> {
		for (const worker of this.workers.values()) {
			const session = await sessionOf(worker.url).catch(() => undefined);
			worker.enabled = session !== undefined;
			if (worker.enabled && session !== worker.session) this.workers.delete(worker.session);
		}
		this.emit('checked');
	}
}

/** The limits on calls and threads of `CanHandleRequest` in sched_resources.go. A simulated lotus-worker has none. */
function hasRoom({ info, kind, calls }): boolean {
	const { MaxConcurrent, MaxParallelism } = info.Resources?.Resources[`post/v0/${kind}proof`][SEAL_PROOF] ?? {};
	if (MaxConcurrent > 0 && calls >= MaxConcurrent) return false;
	return info.IgnoreResources || (calls + 1) * MaxParallelism <= info.Resources.CPUs;
}
