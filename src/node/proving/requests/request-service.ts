/**
 * The entry point for proofs that miner software requests, through an adapter or the control API. Every call passes
 * `#run`, which admits, logs and counts it. window-requests.ts and winning-requests.ts then get the proof from the
 * mesh.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { assert, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId, SectorNumber, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { circuitName } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { Offer, ProofRequest, ProofService, WindowProgress, WindowProof } from '../../../ports/proof-service.ts';
import type { Needs } from '../../base/node-base.ts';
import type { KnownProgram } from '../../programs/common/program.ts';
import { PROGRAMS } from '../../programs/index.ts';
import { WinningLog } from '../winning/request-log.ts';
import type { WinningProof, WinningRequests } from '../winning/winning-requests.ts';
import type { HandBack } from './hand-back.ts';
import { type ParsedRequest, parseRequest } from './parse-request.ts';
import type { RequestSlots } from './request-slots.ts';
import { SharedCalls } from './shared-calls.ts';
import { nodeStopped, tooMany, type WindowRequests } from './window-requests.ts';

type Kind = 'window' | 'winning';
/** Gets a block's vanilla proof from the miner software. Only the Lotus adapter passes one. */
type ReadVanilla = Parameters<ProofService['proveWinning']>[2];

export interface RequestServiceParts extends Needs<'clock' | 'log' | 'metrics'> {
	readonly window: WindowRequests;
	/** Undefined without [winning]. */
	readonly winning: Pick<WinningRequests, 'prove'> | undefined;
	readonly slots: RequestSlots;
	readonly handBack: Pick<HandBack, 'refusal'>;
	/** The proof types whose verifying key is here. */
	readonly verifiable: readonly PoStProofType[];
	readonly miners: () => readonly ActorId[];
	readonly hasStorage: (miner: ActorId) => boolean;
	readonly holds: ProofService['holds'];
}

export class RequestService implements ProofService {
	readonly winningLog: WinningLog;
	readonly #parts: RequestServiceParts;
	readonly #winningCalls = new SharedCalls<WinningProof>();
	readonly #callers = { window: 0, winning: 0 };
	#isDraining = false;

	constructor(parts: RequestServiceParts) {
		this.#parts = parts;
		this.winningLog = new WinningLog(parts.clock);
	}

	proveWindow(
		request: ProofRequest,
		signal: AbortSignal,
		onProgress?: (progress: WindowProgress) => void,
	): Promise<WindowProof> {
		const times = programOf(request)?.adapter.times ?? { budgetMs: limits.requestMs, holdMs: limits.requestNoProverMs };
		const caller = { ...times, signal, onProgress, hasFallback: request.hasFallback };
		return this.#run('window', request, signal, (parsed) => this.#parts.window.prove(parsed, caller));
	}

	async proveWinning(request: ProofRequest, signal: AbortSignal, read?: ReadVanilla): Promise<Uint8Array> {
		return (await this.winningProof(request, signal, read)).proof;
	}

	/** Also names the prover and the time that it took. */
	winningProof(request: ProofRequest, signal: AbortSignal, read?: ReadVanilla): Promise<WinningProof> {
		const { winning } = this.#parts;
		return this.winningLog.track(request, signal, (steps) => {
			// Equal calls share one proof, which is abandoned when the last of them leaves.
			const join = ({ sectors: [sector], vanilla, ...rest }: ParsedRequest): Promise<WinningProof> => {
				assert(sector !== undefined && winning !== undefined, 'the request was admitted');
				const challenge = { ...rest, sector };
				const prove = (abandoned: AbortSignal) =>
					winning.prove(challenge, abandoned, vanilla?.get(sector.number), read, steps);
				return this.#winningCalls.join(JSON.stringify(challenge), prove, signal);
			};
			return this.#run('winning', request, signal, join, read !== undefined);
		});
	}

	slots(kind: Kind, miner?: ActorId, proofType?: PoStProofType): number {
		const { slots, winning, verifiable } = this.#parts;
		const types = verifiable.filter((type) => type === (proofType ?? type));
		return this.#isDraining || (kind === 'winning' && winning === undefined) ? 0 : slots.count(kind, types, miner);
	}

	offer(kind: Kind, miner: ActorId, proofType: PoStProofType): Offer {
		const offer = this.#parts.slots.offer(kind, proofType, miner);
		const mayBeLate = kind === 'window' && offer.state === 'offered';
		return (mayBeLate ? this.#parts.handBack.refusal(miner) : undefined) ?? offer;
	}

	retryMs(): number {
		return this.#isDraining ? 0 : this.#parts.window.retryMs();
	}

	hasStorage(miner: ActorId): boolean {
		return this.#parts.hasStorage(miner);
	}

	holds(miner: ActorId, sectors: readonly SectorNumber[]): boolean {
		return this.#parts.holds(miner, sectors);
	}

	miners(): readonly ActorId[] {
		return this.#parts.miners();
	}

	/** Fails the callers of a WindowPoSt request and withdraws it. Returns false if this node has none. */
	remove(work: WorkId): boolean {
		return this.#parts.window.remove(work);
	}

	/**
	 * Refuses further WindowPoSt calls, before the node stops. WinningPoSt is still served, because a block cannot wait
	 * for a restart. So is Curio: refusals would use up its five attempts at once, and it moves to another node only when
	 * the connection closes.
	 */
	drain(): void {
		this.#isDraining = true;
	}

	openCalls(): number {
		return this.#callers.window + this.#callers.winning;
	}

	async #run<T extends Partial<WindowProof>>(
		kind: Kind,
		request: ProofRequest,
		signal: AbortSignal,
		prove: (parsed: ParsedRequest) => Promise<T>,
		softwareReads = false,
	): Promise<T> {
		const { clock, log, metrics } = this.#parts;
		const { source } = request;
		const facts = { source, kind, miner: minerAddress(request.miner) };
		const startedMs = clock.now();
		let outcome = 'cancelled';
		this.#callers[kind]++;
		try {
			const result = await prove(this.#admit(kind, request, softwareReads));
			const { skipped = [] } = result;
			outcome = skipped.length === 0 ? 'good' : 'skipped';
			if (outcome === 'good') log.info({ ...facts, ms: clock.now() - startedMs }, 'a requested proof was delivered');
			else
				log.warn(
					{ ...facts, skipped: skipped.length, first: skipped.slice(0, limits.sectorsNamed) },
					'requested sectors are unreadable',
				);
			return result;
		} catch (error) {
			if (signal.aborted) log.info(facts, 'the caller cancelled its request');
			signal.throwIfAborted();
			outcome = isPosterError(error) ? error.code : 'error';
			log.warn({ ...facts, code: outcome, error }, 'a requested proof failed');
			throw error;
		} finally {
			this.#callers[kind]--;
			metrics.count('poster_requests_total', { source, kind, outcome });
		}
	}

	#admit(kind: Kind, request: ProofRequest, softwareReads: boolean): ParsedRequest {
		const { winning, verifiable, hasStorage } = this.#parts;
		const wouldGiveUp = programOf(request)?.givesUpOn.includes('call');
		if (this.#isDraining && kind === 'window' && !wouldGiveUp) throw nodeStopped();
		if (this.#callers[kind] > limits.requestCallers) throw tooMany(limits.requestCallers);
		const parsed = parseRequest(kind, request, this.miners());
		const { proofType, miner, vanilla } = parsed;
		if (kind === 'winning' && winning === undefined) {
			throw unsupported(
				'WinningPoSt is not enabled on this node',
				'Add a [winning] section to config.toml on this node and on the provers.',
			);
		}
		if (!verifiable.includes(proofType)) {
			throw unsupported(
				`this node has no verifying key for ${circuitName(proofType)}`,
				'Run `poster-node params fetch` for that sector size, and restart the node.',
			);
		}
		if (vanilla === undefined && !softwareReads && !hasStorage(miner)) {
			throw new PosterError('request-no-storage', `the mesh has no storage node for ${minerAddress(miner)}`, {
				advice: 'Add a [storage] section on a member, and grant it the storage role.',
			});
		}
		return parsed;
	}
}

function unsupported(message: string, advice: string): PosterError {
	return new PosterError('request-unsupported', message, { advice });
}

function programOf({ source }: ProofRequest): KnownProgram | undefined {
	return Object.entries(PROGRAMS).find(([kind]) => kind === source)?.[1];
}
