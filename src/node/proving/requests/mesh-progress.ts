/**
 * Follows the leases of one miner's provers while a caller waits, and tells whether their work leads anywhere. Work on
 * other partitions counts too, because the caller's requests may be queued behind them.
 *
 * hand-back.ts uses this to decide when the caller, a lotus-miner, should prove the deadline itself. If attempts keep
 * failing, new ones are no longer trusted: their progress does not count until some proof has been finished.
 *
 * A lease is a prover's announcement that it works on a partition. Each `update` compares the leases with those of the
 * last one. Example: `retryMs` is 4 minutes, and attempts fail at minutes 1 and 6. A third that starts at minute 7 is
 * not trusted, so its progress does not move `advancedAt`.
 */
import type { Lease } from '../../../codec/mesh/lease.ts';
import type { CoreReader, MemberView } from '../../../core/reader.ts';
import type { NodeId, WorkId } from '../../../domain/ids.ts';

/**
 * A prover reports no progress while it fetches vanilla proofs, so we count that whole phase as progress. This holds
 * only for a partition's first few leases, because more than that mean that the fetch keeps failing.
 */
const COUNTED_GATHERS = 3;
/** The failed partitions that are remembered. */
const MAX_FAILED = 256;

/** One run of a proof on one prover. */
interface Attempt {
	readonly holder: NodeId;
	readonly work: WorkId;
	readonly startedAt: number;
	permille: number;
}

export interface ProgressTimes {
	/** Failures within this time may all come from one short fault. */
	readonly retryMs: number;
	/** Some engines report no progress, so an attempt counts as advancing for this long after its start. */
	readonly silentMs: number;
}

interface Caller {
	readonly waiting: readonly WorkId[];
	/** A wait for storage is no fault of the provers, so it counts as progress. */
	readonly awaitsStorage: boolean;
	/** Whether the mesh offers a slot for the caller's miner and proof type. */
	readonly isOffered: boolean;
}

type ProgressCore = Pick<CoreReader, 'hasResult' | 'requestProgress'>;

export class MeshProgress {
	/** When an attempt last advanced, or a proof was finished. */
	advancedAt: number;
	/** When a trusted attempt last ended without a proof. */
	endedAt = -Infinity;
	readonly #core: ProgressCore;
	#attempts = new Map<string, Attempt>();
	/** The partitions whose attempts have ended without a proof since the last finished proof. */
	readonly #failed = new Set<WorkId>();
	#firstFailureAt: number | undefined;
	#failingSince = Infinity;
	/**
	 * Whether work on other partitions counts. A slot is offered again after one valid proof. If a proof has finished and
	 * there is still no offer, the slots that work cannot serve this caller, perhaps because of its sector size.
	 */
	#mayBeQueued = true;

	constructor(core: ProgressCore, now: number) {
		this.#core = core;
		this.advancedAt = now;
	}

	/** True if attempts have failed for longer than one short fault explains, and no proof has been finished since. */
	get keepsFailing(): boolean {
		return this.#failingSince < Infinity;
	}

	/** True while a proof runs that began before the provers kept failing. It may be on a healthy slot. */
	get hasTrustedAttempt(): boolean {
		return this.#attempts.values().some((attempt) => this.#isTrusted(attempt));
	}

	/** Call this periodically, with the provers that are up and the caller's open requests. */
	update(provers: readonly MemberView[], caller: Caller, times: ProgressTimes, now: number): void {
		const { waiting, awaitsStorage, isOffered } = caller;
		if (isOffered) this.#mayBeQueued = true;
		const isRelevant = ({ work }: Pick<Lease, 'work'>): boolean => this.#mayBeQueued || waiting.includes(work);
		const leases = provers.flatMap(({ id, record }) =>
			(record?.leases ?? [])
				.filter(isRelevant)
				.map((lease) => ({ ...lease, holder: id, key: `${id}/${lease.work}/${lease.term}` })),
		);
		// Only its prover's release shows how the proof of another partition has ended, so follow it until then.
		const proving = leases.filter(
			({ phase, work }) => phase === 'prove' || (phase === 'verify' && !waiting.includes(work)),
		);
		const ended = [...this.#attempts].filter(
			([key, attempt]) => isRelevant(attempt) && !proving.some((lease) => lease.key === key),
		);
		for (const [, attempt] of ended) {
			// The caller's own proof helps only once this node has verified it. Until then it counts as failed.
			if (waiting.includes(attempt.work) || hasFailed(attempt, provers)) this.#noteFailure(attempt, times, now);
			else this.#noteProof(now);
		}
		// A prover keeps listing a failure after its retry has succeeded, so the result must correct it.
		if (this.#failed.values().some((work) => this.#core.hasResult(work))) this.#noteProof(now);

		this.#attempts = new Map(proving.map((lease) => [lease.key, this.#follow(lease, times, now)]));
		const isGathering = leases.some(
			({ phase, term, work }) =>
				phase === 'gather' && term <= COUNTED_GATHERS && this.#core.requestProgress(work) !== 'stalled',
		);
		if ((isGathering && !this.keepsFailing) || (awaitsStorage && isOffered)) this.advancedAt = now;
	}

	#follow(lease: Lease & { holder: NodeId; key: string }, times: ProgressTimes, now: number): Attempt {
		const { holder, work, permille } = lease;
		const newAttempt: Attempt = { holder, work, permille, startedAt: now };
		const attempt = this.#attempts.get(lease.key) ?? newAttempt;
		const hasAdvanced = permille > attempt.permille;
		const maySilentlyAdvance = now - attempt.startedAt <= times.silentMs;
		if ((hasAdvanced || maySilentlyAdvance) && this.#isTrusted(attempt)) this.advancedAt = now;
		if (hasAdvanced) attempt.permille = permille;
		return attempt;
	}

	/**
	 * An engine that makes invalid proofs reports progress like a healthy one. So once the provers keep failing, only
	 * the attempts that began before then count as progress.
	 */
	#isTrusted({ startedAt }: Attempt): boolean {
		return startedAt < this.#failingSince;
	}

	#noteFailure(attempt: Attempt, { retryMs }: ProgressTimes, now: number): void {
		if (this.#failed.size < MAX_FAILED) this.#failed.add(attempt.work);
		this.#firstFailureAt ??= now;
		if (this.#isTrusted(attempt)) this.endedAt = now;
		if (!this.keepsFailing && now - this.#firstFailureAt >= retryMs) this.#failingSince = now;
	}

	#noteProof(now: number): void {
		// The next update sets this again if a slot is offered.
		this.#mayBeQueued = false;
		this.#failed.clear();
		this.#firstFailureAt = undefined;
		this.#failingSince = Infinity;
		this.advancedAt = now;
	}
}

/** True if the prover has gone, or has released the partition because of a fault. */
function hasFailed({ holder, work }: Attempt, provers: readonly MemberView[]): boolean {
	const record = provers.find(({ id }) => id === holder)?.record;
	const reason = record?.ended.find((lease) => lease.work === work)?.reason;
	return record == null || reason === 'failed' || reason === 'unverified';
}
