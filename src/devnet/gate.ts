/**
 * Holds back RPC calls to simulate a full node that hangs. The chain keeps advancing, and control methods always pass.
 */
import { RpcError } from './rpc-error.ts';

/** Calls that may wait while the API is frozen. */
const DEVNET_WAITING = 1024;
export const CONTROL_NAMESPACE = 'Devnet';

export class Gate {
	#opened: PromiseWithResolvers<void> | undefined;
	#waiting = 0;

	get frozen(): boolean {
		return this.#opened !== undefined;
	}

	freeze(): void {
		this.#opened ??= Promise.withResolvers();
	}

	thaw(): void {
		this.#opened?.resolve();
		this.#opened = undefined;
	}

	/** Resolves when the gate is open. Rejects if too many calls are waiting. */
	async pass(method = ''): Promise<void> {
		if (this.#opened === undefined || method.startsWith(`${CONTROL_NAMESPACE}.`)) return;
		if (this.#waiting >= DEVNET_WAITING) throw new RpcError('too many calls are waiting');
		this.#waiting++;
		await this.#opened.promise.finally(() => this.#waiting--);
	}
}
