/** Carries out `request-proofs`: a submitter lists them as ordinary open requests, and gets each proof as an event. */
import { encodeOpenRequests, encodeTimeLeft, requestItem } from '../../../src/codec/mesh/requests.ts';
import type { EffectOf } from '../../../src/core/api.ts';
import { limits } from '../../../src/domain/limits.ts';
import { REQUEST_RENEW_MS } from '../../../src/node/proving/requests/window-requests.ts';
import type { SimNode } from './node.ts';
import { noteSameProof } from './proofs.ts';

const POLL_MS = 500;

export class SecondProofs {
	readonly #node: SimNode;
	/** Counts the lists, so that only the latest one is renewed and polled. */
	#version = 0;

	constructor(node: SimNode) {
		this.#node = node;
	}

	request({ proofs }: EffectOf<'request-proofs'>): void {
		const node = this.#node;
		const { chain, heap } = node.world;
		const version = ++this.#version;
		let open = proofs.map(({ work, skipped, leftMs }) => {
			const sectors = chain.manifests.get(work.sectorRoot).subtract(skipped);
			const request = { ...work, ...chain.addManifest(sectors), supplied: false };
			const { id } = requestItem(node.config.network, request);
			noteSameProof(id, work.id, skipped);
			node.holdManifest(request.sectorRoot);
			return { id, request, work: work.id, skipped, dueAt: heap.now + leftMs };
		});
		let listedAt = Number.NEGATIVE_INFINITY;
		const poll = (): void => {
			if (version !== this.#version) return;
			if (heap.now - listedAt >= REQUEST_RENEW_MS) {
				listedAt = heap.now;
				const left = (dueAt: number): number => Math.max(0, Math.min(dueAt - heap.now, limits.requestMs));
				node.give({
					type: 'publish-extension',
					...encodeTimeLeft(open.map(({ id, dueAt }) => ({ work: id, ms: left(dueAt) }))),
				});
				node.give({ type: 'publish-extension', ...encodeOpenRequests(open.map(({ request }) => request)) });
			}
			for (const entry of open) {
				const outcome = node.reader().requestOutcome(entry.id);
				if (outcome === null || !('proof' in outcome)) continue;
				open = open.filter((other) => other !== entry);
				listedAt = Number.NEGATIVE_INFINITY;
				node.give({ type: 'requested-proof', work: entry.work, skipped: entry.skipped, proof: outcome.proof });
			}
			if (open.length > 0 || listedAt < 0) node.later(POLL_MS, poll);
		};
		poll();
	}
}
