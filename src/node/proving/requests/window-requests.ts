/**
 * This node's open WindowPoSt requests, each for one partition. The node publishes their list to the mesh, and provers
 * claim them like due partitions. `prove` waits until `check` finds a proof, unreadable sectors or a reason to give up.
 *
 * A caller is usually the miner software. If it calls twice for the same partition and challenge, for example as a
 * retry, both `Call`s wait for one `Pending` request. `budgetMs` is a caller's time for the whole deadline, and
 * `holdMs` is how long it waits while no prover is in service.
 */

import { raceSignal } from 'race-signal';
import { minerAddress } from '../../../codec/chain/address.ts';
import type { Extension } from '../../../codec/mesh/extension.ts';
import {
	decodeOpenRequests,
	encodeOpenRequests,
	encodeTimeLeft,
	OPEN_REQUESTS_KEY,
	type OpenRequest,
	requestItem,
} from '../../../codec/mesh/requests.ts';
import type { SectorChallenge, VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import type { VanillaRecord } from '../../../codec/mesh/vanilla-wire.ts';
import type { RequestOutcome } from '../../../core/reader.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { WorkId } from '../../../domain/ids.ts';
import type { CallerTimes } from '../../../domain/limits/requests.ts';
import { limits } from '../../../domain/limits.ts';
import { circuitName } from '../../../domain/proofs/parameters.ts';
import { proofShape } from '../../../domain/proofs/proof.ts';
import type { WindowProgress, WindowProof } from '../../../ports/proof-service.ts';
import type { Needs } from '../../base/node-base.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import type { Answered } from './answered.ts';
import { type OpenBatch, retryMs } from './hand-back.ts';
import { invalidRequest, type ParsedRequest } from './parse-request.ts';

/** Later requests for a deadline get the time that remains, but at least this much. */
const REQUEST_LEAST_MS = 300_000;
/** How often a node lists the time left again, for provers that have restarted. */
export const REQUEST_RENEW_MS = 30_000;

export interface WindowRequestsParts extends Needs<'core' | 'clock' | 'enqueue'> {
	readonly slots: (challenge: SectorChallenge) => number;
	readonly manifestStore: Pick<ManifestStore, 'put'>;
	readonly onAnswered?: (request: Answered) => void;
}

interface Caller extends CallerTimes {
	readonly signal: AbortSignal;
	readonly onProgress: ((progress: WindowProgress) => void) | undefined;
	/** The caller has a prover of its own, so hand-back.ts decides when the mesh gives up. */
	readonly hasFallback?: boolean | undefined;
}

interface Call extends Caller {
	readonly dueAt: number;
	progress: WindowProgress | null;
}

/** Equal calls share one request. It has the longest of their times, and ends when the last one leaves. */
interface Pending extends Omit<OpenRequest, 'supplied'> {
	vanilla: ParsedRequest['vanilla'];
	/** When a prover was last in service. */
	proverSeenAt: number;
	readonly calls: Set<Call>;
	readonly outcome: PromiseWithResolvers<RequestOutcome>;
}

export class WindowRequests {
	readonly #parts: WindowRequestsParts;
	readonly #pending = new Map<WorkId, Pending>();
	/** When each recent deadline closes, by miner and randomness. */
	readonly #closes = new Map<string, number>();
	/** This node's published list, as the last `check` saw it. */
	#checkedList: Extension | undefined;
	/** When the time left was last published. */
	#timesPublishedAt = 0;

	constructor(parts: WindowRequestsParts) {
		this.#parts = parts;
	}

	async prove(request: ParsedRequest, caller: Caller): Promise<WindowProof> {
		const { manifestStore, enqueue } = this.#parts;
		const { miner, proofType, randomness, sectors, vanilla } = request;
		const sectorRoot = await manifestStore.put(sectors);
		enqueue({ type: 'manifest-held', root: sectorRoot, sectors: Bitfield.of(sectors.map(({ number }) => number)) });
		const listed = { miner, proofType, randomness, sectorRoot, sectorCount: sectors.length };
		const outcome = await this.#join({ ...request, ...listed }, caller);
		if ('proof' in outcome) {
			this.#parts.onAnswered?.(listed);
			return { proof: outcome.proof, skipped: [] };
		}
		const skipped = sectors.map(({ number }) => number).filter((number) => outcome.unreadable.has(number));
		const meshReadsSectors = vanilla === undefined;
		if (meshReadsSectors) return { proof: null, skipped };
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
		for (const { outcome } of this.#pending.values()) outcome.reject(nodeStopped());
		this.#pending.clear();
		this.#publishList();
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

	hasOpen(): boolean {
		return this.#pending.size > 0;
	}

	retryMs(): number {
		return retryMs(this.#parts.core);
	}

	/** Settles the requests that have ended. Call it after each new result, and periodically while a request is open. */
	check(): void {
		const { core, clock, slots } = this.#parts;
		const now = clock.now();
		for (const [work, pending] of this.#pending) {
			const outcome = core.requestOutcome(work);
			const hasProver = slots(pending) > 0;
			if (hasProver) pending.proverSeenAt = now;
			const holdMs = Math.max(...pending.calls.values().map((call) => call.holdMs));
			const hasWaitedTooLong = !hasFallback(pending) && now - pending.proverSeenAt >= holdMs;
			if (outcome !== null) pending.outcome.resolve(outcome);
			else if (hasWaitedTooLong) pending.outcome.reject(noProver(pending));
			else if (now >= dueAtOf(pending)) pending.outcome.reject(hasProver ? timedOut() : noProver(pending));
			else reportProgress(pending, core.requestProgress(work));
		}
		if (this.#pending.size > 0 && now - this.#timesPublishedAt >= REQUEST_RENEW_MS) this.#publishTimes();
		this.#withdrawLeftoverList();
	}

	/** After a restart, the mesh may still have the list of the previous run. Its callers are gone, so withdraw it. */
	#withdrawLeftoverList(): void {
		const { core } = this.#parts;
		const list = core
			.extensions(OPEN_REQUESTS_KEY)
			.find(({ from, body }) => from === core.self && body.key === OPEN_REQUESTS_KEY)?.body;
		if (list !== this.#checkedList && this.#pending.size === 0 && decodeOpenRequests(list).length > 0)
			this.#publishList();
		this.#checkedList = list;
	}

	/** The open requests of the callers that have a prover of their own, by deadline, oldest first. */
	batchesWithFallback(): readonly OpenBatch[] {
		const open = [...this.#pending].filter(([, pending]) => hasFallback(pending));
		const byDeadline = Map.groupBy(open, ([, { miner, randomness }]) => `${miner}/${randomness}`);
		return [...byDeadline.values()].map((requests) => {
			const [, { miner, proofType, randomness }] = requests[0] as [WorkId, Pending];
			const calls = requests.flatMap(([, pending]) => [...pending.calls]);
			return {
				miner,
				proofType,
				randomness,
				waiting: requests.map(([work]) => work),
				awaitsStorage: calls.some(({ progress }) => progress === 'stalled'),
				startedAt: Math.max(...calls.map(({ dueAt, budgetMs }) => dueAt - budgetMs)),
				fail: (error) => {
					for (const [, { outcome }] of requests) outcome.reject(error);
				},
			};
		});
	}

	/** Adds the call to an equal open request, or opens a new one, and waits for its outcome. */
	async #join(request: Omit<OpenRequest, 'supplied'> & ParsedRequest, caller: Caller): Promise<RequestOutcome> {
		const { core, clock } = this.#parts;
		caller.signal.throwIfAborted();
		const { id } = requestItem(core.config.network, request);
		const pending = this.#pending.get(id) ?? {
			...request,
			proverSeenAt: clock.now(),
			calls: new Set<Call>(),
			outcome: Promise.withResolvers<RequestOutcome>(),
		};
		const vanilla = pending.vanilla ?? request.vanilla;
		const changesList = !this.#pending.has(id) || vanilla !== pending.vanilla;
		const afterJoin = [...new Map(this.#pending).set(id, { ...pending, vanilla }).values()];
		const bytes = afterJoin.reduce((sum, each) => sum + suppliedBytes(each), 0);
		if (afterJoin.length > limits.openRequests || bytes > limits.requestVanillaBytes) throw tooMany(this.#pending.size);
		const call = { ...caller, dueAt: this.#dueAt(request, caller), progress: null };
		pending.vanilla = vanilla;
		pending.calls.add(call);
		this.#pending.set(id, pending);
		if (changesList) {
			this.#publishTimes();
			this.#publishList();
		}
		try {
			return await raceSignal(pending.outcome.promise, caller.signal);
		} finally {
			pending.calls.delete(call);
			if (pending.calls.size === 0 && this.#pending.delete(id)) this.#publishList();
		}
	}

	/**
	 * A request does not say when its deadline closes, so we count the caller's budget from its first request. A retry or
	 * a later batch is recognized by its randomness, and gets the same close.
	 */
	#dueAt({ miner, randomness }: SectorChallenge, { budgetMs }: CallerTimes): number {
		const now = this.#parts.clock.now();
		for (const [key, at] of this.#closes) {
			if (at <= now || this.#closes.size > limits.requestCallers) this.#closes.delete(key);
		}
		const key = `${miner}/${randomness}`;
		const closeAt = Math.min(this.#closes.get(key) ?? Number.POSITIVE_INFINITY, now + budgetMs);
		this.#closes.set(key, closeAt);
		return Math.max(closeAt, now + REQUEST_LEAST_MS);
	}

	#publishList(): void {
		const open = [...this.#pending.values()].map((each) => ({ ...each, supplied: each.vanilla !== undefined }));
		this.#parts.enqueue({ type: 'publish-extension', ...encodeOpenRequests(open) });
	}

	#publishTimes(): void {
		const now = this.#parts.clock.now();
		const times = [...this.#pending].map(([work, each]) => ({
			work,
			ms: Math.max(0, Math.floor(dueAtOf(each) - now)),
		}));
		this.#timesPublishedAt = now;
		this.#parts.enqueue({ type: 'publish-extension', ...encodeTimeLeft(times) });
	}
}

function suppliedBytes({ vanilla, proofType }: Pending): number {
	return (vanilla?.size ?? 0) * proofShape(proofType).vanillaBytes;
}

function hasFallback({ calls }: Pending): boolean {
	return calls.values().every((call) => call.hasFallback);
}

function dueAtOf({ calls }: Pending): number {
	return Math.max(...calls.values().map(({ dueAt }) => dueAt));
}

function reportProgress({ calls, vanilla }: Pending, progress: WindowProgress | null): void {
	// A prover's last report may date from before the vanilla proofs were supplied.
	if (progress === null || (progress === 'stalled' && vanilla !== undefined)) return;
	for (const call of calls) {
		if (call.progress === progress) continue;
		call.progress = progress;
		call.onProgress?.(progress);
	}
}

export function nodeStopped(): PosterError {
	return new PosterError('node-stopped', 'the node is shutting down', { advice: 'Retry after its restart.' });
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
			advice: 'Check the provers with `poster-node nodes`.',
		},
	);
}

function timedOut(): PosterError {
	return new PosterError('request-timeout', "the proof was not ready before the caller's deadline closed", {
		advice: '`poster-node claims` shows why a request waits.',
	});
}
