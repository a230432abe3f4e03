/**
 * This node's open WindowPoSt requests. It lists them in one statement, from which every core schedules them like due
 * partitions, and waits for their outcomes.
 */

import { minerAddress } from '../../../codec/address.ts';
import {
	decodeOpenRequests,
	encodeOpenRequests,
	OPEN_REQUESTS_KEY,
	type OpenRequest,
	requestItem,
} from '../../../codec/requests.ts';
import type { VanillaRecord } from '../../../codec/vanilla-wire.ts';
import type { RequestOutcome } from '../../../core/reader.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { Extension } from '../../../domain/envelope.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { circuitName } from '../../../domain/parameters.ts';
import { proofShape } from '../../../domain/proof.ts';
import type { SectorChallenge, VanillaRequest } from '../../../domain/vanilla.ts';
import type { WindowProof } from '../../../ports/proof-service.ts';
import type { Needs } from '../../base/node-base.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import { invalidRequest, type ParsedRequest } from './parse-request.ts';
import { SharedCalls } from './shared-calls.ts';

export interface WindowRequestsParts extends Needs<'core' | 'clock' | 'enqueue'> {
	readonly manifestStore: Pick<ManifestStore, 'put'>;
	readonly hasProver: (challenge: SectorChallenge) => boolean;
}

interface Pending extends OpenRequest, ParsedRequest {
	readonly startedAt: number;
	/** When a prover was last in service. */
	proverAt: number;
	readonly outcome: PromiseWithResolvers<RequestOutcome>;
}

export class WindowRequests {
	readonly #parts: WindowRequestsParts;
	readonly #calls = new SharedCalls<RequestOutcome>();
	readonly #pending = new Map<WorkId, Pending>();
	#checkedList: Extension | undefined;

	constructor(parts: WindowRequestsParts) {
		this.#parts = parts;
	}

	async prove(request: ParsedRequest, signal: AbortSignal): Promise<WindowProof> {
		const { core, manifestStore, enqueue } = this.#parts;
		const { sectors, vanilla } = request;
		const sectorRoot = await manifestStore.put(sectors);
		enqueue({ type: 'manifest-held', root: sectorRoot, sectors: Bitfield.of(sectors.map(({ number }) => number)) });
		const open = { ...request, sectorRoot, sectorCount: sectors.length, supplied: vanilla !== undefined };
		const { id } = requestItem(core.config.network, open);
		const outcome = await this.#calls.join(id, (abandoned) => this.#open(id, open, abandoned), signal);
		if ('proof' in outcome) return { proof: outcome.proof, skipped: [] };
		const skipped = sectors.map(({ number }) => number).filter((number) => outcome.unreadable.has(number));
		if (vanilla === undefined) return { proof: null, skipped };
		throw invalidRequest(
			`the vanilla proof does not verify for sector ${skipped.slice(0, limits.sectorsNamed).join(', ')}`,
		);
	}

	/** Fails the request's callers. Returns false if this node has none. */
	remove(work: WorkId): boolean {
		const advice = 'The caller may request the proof again.';
		const pending = this.#pending.get(work);
		pending?.outcome.reject(new PosterError('request-removed', 'the operator removed the request', { advice }));
		return pending !== undefined;
	}

	/** Withdraws every request, so that the provers need not wait for this node to fall silent. */
	close(): void {
		if (this.#pending.size === 0) return;
		const error = new PosterError('node-stopped', 'the node is shutting down', { advice: 'Retry after its restart.' });
		for (const { outcome } of this.#pending.values()) outcome.reject(error);
		this.#pending.clear();
		this.#publish();
	}

	/** The wanted vanilla proofs, if a caller supplied all of them. */
	supplied({ proofType, miner, randomness, sectors }: VanillaRequest): readonly VanillaRecord[] | undefined {
		for (const pending of this.#pending.values()) {
			if (pending.proofType !== proofType || pending.miner !== miner || pending.randomness !== randomness) continue;
			const records = sectors.flatMap(({ number }) => {
				const proof = pending.vanilla?.get(number);
				return proof === undefined ? [] : [{ sector: number, proof }];
			});
			if (records.length === sectors.length) return records;
		}
		return undefined;
	}

	/** Settles the requests that have ended. Call it periodically and after each new result. */
	check(): void {
		const { core, clock, hasProver } = this.#parts;
		const now = clock.now();
		for (const [work, pending] of this.#pending) {
			const outcome = core.requestOutcome(work);
			if (hasProver(pending)) pending.proverAt = now;
			if (outcome !== null) pending.outcome.resolve(outcome);
			else if (now - pending.proverAt >= limits.requestNoProverMs) pending.outcome.reject(noProver(pending));
			else if (now - pending.startedAt >= limits.requestMs) pending.outcome.reject(timedOut());
		}
		// The callers of a previous run are gone.
		const list = core
			.extensions(OPEN_REQUESTS_KEY)
			.find(({ from, body }) => from === core.self && body.key === OPEN_REQUESTS_KEY)?.body;
		if (list !== this.#checkedList && this.#pending.size === 0 && decodeOpenRequests(list).length > 0) this.#publish();
		this.#checkedList = list;
	}

	async #open(work: WorkId, request: OpenRequest & ParsedRequest, abandoned: AbortSignal): Promise<RequestOutcome> {
		const all = [...this.#pending.values(), request];
		const bytes = all.reduce(
			(sum, each) => sum + (each.vanilla?.size ?? 0) * proofShape(each.proofType).vanillaBytes,
			0,
		);
		if (all.length > limits.openRequests || bytes > limits.requestVanillaBytes) throw tooMany(this.#pending.size);
		const outcome = Promise.withResolvers<RequestOutcome>();
		const now = this.#parts.clock.now();
		this.#pending.set(work, { ...request, startedAt: now, proverAt: now, outcome });
		this.#publish();
		abandoned.addEventListener('abort', () => {
			this.#pending.delete(work);
			this.#publish();
		});
		return outcome.promise;
	}

	#publish(): void {
		this.#parts.enqueue({ type: 'publish-extension', ...encodeOpenRequests([...this.#pending.values()]) });
	}
}

export function tooMany(count: number): PosterError {
	return new PosterError('request-too-many', `${count} requests are already open on this node`, {
		advice: 'Retry when one of them has finished, or send fewer at once.',
	});
}

function noProver({ miner, proofType }: SectorChallenge): PosterError {
	return new PosterError(
		'request-no-prover',
		`no prover is in service for ${circuitName(proofType)} of ${minerAddress(miner)}`,
		{
			advice: 'Check the provers with `poster-node nodes`. Provers of release 0.1 do not take requests.',
		},
	);
}

function timedOut(): PosterError {
	return new PosterError('request-timeout', `the proof was not ready after ${limits.requestMs / 60_000} minutes`, {
		advice: '`poster-node claims` shows why a request waits.',
	});
}
