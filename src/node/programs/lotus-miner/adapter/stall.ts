import type { WindowProgress } from '../../../../ports/proof-service.ts';

/** Whether a request to the mesh is waiting for storage. A request can stall, go on, and stall again. */
export class Stall {
	#isStalled = false;
	#stalled = Promise.withResolvers<void>();

	onProgress(progress: WindowProgress): void {
		const wasStalled = this.#isStalled;
		this.#isStalled = progress === 'stalled';
		if (this.#isStalled) this.#stalled.resolve();
		else if (wasStalled) this.#stalled = Promise.withResolvers();
	}

	/** Resolves at once if the request is stalled now, and otherwise when it next stalls. */
	whenStalled(): Promise<void> {
		return this.#stalled.promise;
	}
}
