/**
 * Runs the effect `request-proofs`. A proof that recovers sectors costs many times the usual gas. If the sender may be
 * unable to pay that, the submitter wants a fallback proof that skips them (docs/development/adr/0023). It requests
 * that proof from the mesh in the same way as miner software does.
 */

import type { EffectOf, RequestedProof } from '../../../core/api.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import type { WindowRequests } from './window-requests.ts';

export interface OwnRequestsParts extends Needs<'clock' | 'log' | 'enqueue'> {
	readonly manifestStore: Pick<ManifestStore, 'require'>;
	readonly window: Pick<WindowRequests, 'prove'>;
}

export class OwnRequests {
	readonly #parts: OwnRequestsParts;
	readonly #open = new Map<RequestedProof, AbortController>();

	constructor(parts: OwnRequestsParts) {
		this.#parts = parts;
	}

	/** Withdraws the requests that are no longer listed. Resolves when the new ones have ended. */
	async update({ proofs }: Pick<EffectOf<'request-proofs'>, 'proofs'>): Promise<void> {
		for (const [open, abort] of this.#open) {
			if (proofs.some((listed) => isSame(listed, open))) continue;
			abort.abort();
			this.#open.delete(open);
		}
		const added = proofs.filter((listed) => !this.#open.keys().some((open) => isSame(listed, open)));
		await Promise.all(added.map((request) => this.#prove(request)));
	}

	/** Repeats the request until it is answered or withdrawn. */
	async #prove(request: RequestedProof): Promise<void> {
		const { clock, log, enqueue, manifestStore, window } = this.#parts;
		const { work, skipped, leftMs } = request;
		const { miner, proofType, randomness } = work;
		const abort = new AbortController();
		const { signal } = abort;
		this.#open.set(request, abort);
		const budgetMs = Math.min(leftMs, limits.requestMs);
		while (!signal.aborted) {
			try {
				const sectors = (await manifestStore.require(work.sectorRoot)).filter(({ number }) => !skipped.has(number));
				const caller = { budgetMs, holdMs: limits.requestMs, signal, onProgress: undefined };
				const { proof } = await window.prove({ miner, proofType, randomness, sectors, vanilla: undefined }, caller);
				if (proof !== null) return enqueue({ type: 'requested-proof', work: work.id, skipped, proof });
			} catch (error) {
				if (signal.aborted) return;
				if (!isPosterError(error)) throw error;
				log.warn({ error, code: error.code, work: work.id }, 'the request for a fallback proof failed');
			}
			await clock.sleep(limits.gatherPauseMs, signal).catch(() => undefined);
		}
	}
}

function isSame(a: RequestedProof, b: RequestedProof): boolean {
	return a.work.id === b.work.id && a.skipped.equals(b.skipped);
}
