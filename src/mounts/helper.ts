/**
 * The node's end of the helper process. It starts the process on demand, and again after it has died.
 *
 * A call to a hung mount keeps one of the helper's threads (see index.ts). So each folder may use only a few of them,
 * and the rest stay free for healthy folders.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { dirname, extname, join } from 'node:path';
import { Semaphore } from '../ports/semaphore.ts';
import type { CallAnswer, CallRequest, SystemError } from './calls.ts';

/**
 * I/O threads of the helper process that reads parameters, spools and key files, and the most that one folder may take.
 */
const MOUNT_THREADS = 64;
const MOUNT_FOLDER_THREADS = 4;
/** Calls that may run or wait for one folder. Further ones fail, so that a hung mount cannot fill the memory. */
export const MOUNT_FOLDER_CALLS = 256;
/** The extension is .ts in a checkout and .js in the published package. */
const PROGRAM = join(import.meta.dirname, `program${extname(import.meta.filename)}`);

export class Helper {
	#child: ChildProcess | undefined;
	#lastId = 0;
	readonly #running = new Map<number, PromiseWithResolvers<unknown> & { readonly request: CallRequest }>();
	/** The folders that have running or waiting calls. */
	readonly #folders = new Map<string, { readonly threads: Semaphore; calls: number }>();

	/** Rejects with the system's error, with EBUSY if too many calls wait for the folder, and with EIO if the process dies. */
	async call(request: Omit<CallRequest, 'id'>): Promise<unknown> {
		const name = dirname(String(request.args[0]));
		const folder = this.#folders.get(name) ?? { threads: new Semaphore(MOUNT_FOLDER_THREADS), calls: 0 };
		if (folder.calls >= MOUNT_FOLDER_CALLS) throw errorOf({ message: `${name} does not respond`, code: 'EBUSY' });
		this.#folders.set(name, folder);
		folder.calls++;
		const release = await folder.threads.acquire(new AbortController().signal);
		try {
			return await this.#send({ ...request, id: ++this.#lastId });
		} finally {
			release();
			if (--folder.calls === 0) this.#folders.delete(name);
		}
	}

	/** Ends the process. Running calls get no answer, because nobody waits for them any more. */
	close(): void {
		const child = this.#child;
		this.#child = undefined;
		child?.removeAllListeners('message').kill('SIGKILL');
		child?.unref();
		child?.channel?.unref();
	}

	/** Moves the running calls to a new process, which looks their paths up again. No call does harm if it runs twice. */
	repeatCalls(): void {
		if (this.#running.size === 0) return;
		this.close();
		this.#child = this.#start();
		for (const { request } of this.#running.values()) this.#child.send?.(request);
	}

	#send(request: CallRequest): Promise<unknown> {
		const answer = Promise.withResolvers<unknown>();
		this.#child ??= this.#start();
		this.#running.set(request.id, { ...answer, request });
		// The method is missing if the process could not be started. Its `error` event then fails the call.
		this.#child.send?.(request);
		return answer.promise.finally(() => this.#running.delete(request.id));
	}

	#start(): ChildProcess {
		const child = fork(PROGRAM, {
			env: { ...process.env, UV_THREADPOOL_SIZE: String(MOUNT_THREADS) },
			execArgv: [],
			serialization: 'advanced',
			// A process that the kernel cannot kill must not hold the node's stderr open.
			stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
		});
		child.on('message', ({ id, value, error }: CallAnswer) => {
			if (error === undefined) this.#running.get(id)?.resolve(value);
			else this.#running.get(id)?.reject(errorOf(error));
		});
		const fail = (): void => {
			if (this.#child !== child) return;
			this.close();
			for (const { reject } of this.#running.values())
				reject(errorOf({ message: 'the file helper process died', code: 'EIO' }));
		};
		return child.on('error', fail).on('disconnect', fail);
	}
}

function errorOf({ message, code, syscall = 'helper' }: SystemError): Error {
	return Object.assign(new Error(message), { code, syscall });
}
