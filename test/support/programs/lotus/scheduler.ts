/** `poStScheduler` of Lotus b835fab70 (storage/sealer/sched_post.go). Lotus has one for each kind of proof. */
import { EventEmitter, once } from 'node:events';
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { setInterval as every } from 'node:timers/promises';
import { CALLBACK_TOKEN } from './api.ts';
import { checkWorker, HEARTBEAT_MS } from './worker-calls.ts';

/** StackedDrg2KiBV1_1. */
const SEAL_PROOF = 5;

class ConnectionError extends Error {}

export class MinerPanic extends Error {}

export class PostScheduler extends EventEmitter {
	readonly #workers = new Set();
	readonly #task: string;
	readonly #note: (text: string) => void;

	constructor(task: string, note: (text: string) => void) {
		super();
		this.#task = task;
		this.#note = note;
	}

	/** `CanSched` */
	get hasWorker(): boolean {
		return this.#workers.values().some(({ enabled }) => enabled);
	}

	/** `MaybeAddWorker`. Only this and the end of a call wake the calls that wait. */
	add({ url, session, info }, signal: AbortSignal): void {
		const worker = { url, session, info, enabled: true, calls: 0 };
		this.#workers.add(worker);
		this.#note(`a worker registered, with ${info.IgnoreResources ? 'no limit' : `${info.Resources.CPUs} cores`}`);
		this.#watch(worker, signal).catch(() => undefined);
		this.emit('wake');
	}

	/** `Schedule`. WindowPoSt waits for a free worker, even if none is left. WinningPoSt does not wait. */
	async schedule(waits: boolean, method: string, params: unknown[], signal: AbortSignal) {
		const ready = () => [...this.#workers].filter((worker) => worker.enabled && this.#hasRoom(worker));
		if (this.#workers.size === 0 || (!waits && ready().length === 0)) throw new Error("can't find post worker");
		while (ready().length === 0) {
			this.#note('a partition waits in the queue of Lotus');
			await once(this, 'wake', { signal });
		}
		try {
			for (const worker of ready().sort(() => Math.random() - 0.5)) {
				if (!this.#workers.has(worker)) throw new MinerPanic('lotus-miner panicked on a removed candidate');
				// `withResources` in sched_resources.go
				while (!this.#hasRoom(worker)) await once(this, 'wake', { signal });
				worker.calls++;
				try {
					return await call(worker.url, method, params, signal);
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

	/** The limits on calls and threads of `CanHandleRequest` in sched_resources.go. */
	#hasRoom({ info, calls }): boolean {
		const { MaxConcurrent, MaxParallelism } = info.Resources.Resources[this.#task][SEAL_PROOF];
		if (MaxConcurrent > 0 && calls >= MaxConcurrent) return false;
		return info.IgnoreResources || (calls + 1) * MaxParallelism <= info.Resources.CPUs;
	}

	/** `watch`. It wakes no call when it enables or removes a worker. */
	async #watch(worker, signal: AbortSignal): Promise<void> {
		for await (const _ of every(HEARTBEAT_MS, undefined, { signal })) {
			const state = await checkWorker(worker, call(worker.url, 'Session', [], AbortSignal.timeout(HEARTBEAT_MS / 2)));
			if (state === 'removed') break;
			const enabled = state === 'enabled';
			if (enabled !== worker.enabled) this.#note(`Lotus ${state} a worker`);
			worker.enabled = enabled;
			this.emit('checked');
		}
		this.#note('Lotus removed a worker');
		this.#workers.delete(worker);
	}
}

/** A call of Lotus has no timeout, whereas `fetch` gives up after five minutes. */
async function call(url: string, method: string, params: unknown[], signal: AbortSignal) {
	const headers = { authorization: `Bearer ${CALLBACK_TOKEN}` };
	const response = await new Promise((resolve, reject) => {
		request(url, { method: 'POST', headers, signal, agent: false }, resolve)
			.on('error', ({ message }) => reject(new ConnectionError(message)))
			.end(JSON.stringify({ jsonrpc: '2.0', id: 1, method: `Filecoin.${method}`, params }));
	});
	const { result, error } = await json(response);
	if (error) throw new Error(error.message);
	return result;
}
