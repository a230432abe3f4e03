/**
 * The results of one job of the vanilla worker, which sends a frame for each sector and then `done`. Frames arrive
 * whether or not the consumer is ready, so their results wait here. The queue holds at most one for each sector.
 */

import { SECTOR_FAILURES, type SectorFailure, type VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import { type SectorNumber, sectorNumber } from '../../../domain/ids.ts';
import { proofShape } from '../../../domain/proofs/proof.ts';
import type { VanillaResult } from '../../../ports/vanilla.ts';
import { frameError, type NativeFrame, numberField, textField } from '../worker/frame.ts';

const FAILURES: ReadonlySet<string> = new Set(SECTOR_FAILURES);

export class ChunkResults {
	/** Whether the worker has sent `done`. Results may still be queued. */
	isDone = false;
	onDone: (() => void) | undefined;
	readonly #vanillaBytes: number;
	readonly #unanswered: Set<SectorNumber>;
	readonly #queue: VanillaResult[] = [];
	#failure: unknown;
	/** Wakes `read`. */
	#changed = Promise.withResolvers<void>();

	constructor({ proofType, sectors }: VanillaRequest) {
		this.#vanillaBytes = proofShape(proofType).vanillaBytes;
		this.#unanswered = new Set(sectors.map((sector) => sector.number));
	}

	/** Throws if the frame violates the protocol. */
	receive(frame: NativeFrame): void {
		if (frame.header['type'] === 'done') {
			this.isDone = true;
			this.onDone?.();
		} else this.#queue.push(this.#decode(frame));
		this.#changed.resolve();
	}

	/** `read` throws the first cause. */
	fail(cause: unknown): void {
		this.#failure ??= cause;
		this.#changed.resolve();
	}

	/** Yields the results as they arrive, until the worker is done. */
	async *read(): AsyncGenerator<VanillaResult> {
		for (;;) {
			yield* this.#queue.splice(0);
			if (this.#failure !== undefined) throw this.#failure;
			if (this.isDone && this.#queue.length === 0) break;
			await this.#changed.promise;
			this.#changed = Promise.withResolvers<void>();
		}
		if (this.#unanswered.size > 0) throw frameError(`no answer for ${this.#unanswered.size} sectors`);
	}

	#decode({ header, body }: NativeFrame): VanillaResult {
		const type = textField(header, 'type');
		const sector = sectorNumber(numberField(header, 'sector'));
		if (!this.#unanswered.delete(sector)) throw frameError(`a duplicate or unrequested result for sector ${sector}`);
		if (type === 'sector') {
			if (body.length !== this.#vanillaBytes) throw frameError(`a vanilla proof of ${body.length} bytes`);
			// Copy, because the cache would otherwise keep the whole pipe chunk alive.
			return { sector, proof: new Uint8Array(body) };
		}
		const code = textField(header, 'code');
		if (type !== 'sector-failed' || !FAILURES.has(code)) throw frameError(`a "${type}" frame with the code "${code}"`);
		const failure = { sector, failure: code as SectorFailure, detail: textField(header, 'detail') };
		return header['arriving'] === undefined ? failure : { ...failure, arriving: textField(header, 'arriving') };
	}
}
