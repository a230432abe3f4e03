/**
 * Decides when a deadline goes back to a caller that has a prover of its own, which only lotus-miner has.
 *
 * After one failed call, Lotus discards every finished proof of the deadline and starts again
 * (storage/wdpost/wdpost_run.go:482). We do not know how long its own prover needs, or whether it works. So a deadline
 * goes back as soon as even the mesh's best case (best-case.ts) misses the close, and never otherwise. Provers that have
 * stalled or kept failing for the retry time (mesh-progress.ts) have no best case any more.
 *
 * Example: the only prover needs 22 epochs for each of three partitions, and restarts in epoch 44. The mesh keeps the
 * deadline while the prover is away, because its second proof may have gone on. When it is back in epoch 46 without that
 * proof, the other two would end at 90, and the deadline goes back at once.
 */

import type { SectorChallenge } from '../../../codec/mesh/vanilla.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { epochsToClose } from '../../../domain/chain/chain-timing.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId, Hex32, WorkId } from '../../../domain/ids.ts';
import type { Offer } from '../../../ports/proof-service.ts';
import { coarseDuration } from '../../../text/format.ts';
import { BestCase } from './best-case.ts';
import { MeshProgress } from './mesh-progress.ts';
import type { PaceTimes } from './proof-pace.ts';
import type { RequestSlots } from './request-slots.ts';

/** The time in which the mesh may recover: a fault of two minutes, and as long again to reconnect and claim. */
const RETRY_EPOCHS = 8;
/** A prover's progress and its finished proof reach this node within this time. */
const REPORT_EPOCHS = 2;
/** Leases and results arrive separately, so a miss must be predicted for this long. */
const SETTLE_EPOCHS = 0.4;
/** A message lands in the epoch after it was sent. */
const SEND_EPOCHS = 1;
/** An engine that reports no progress gets this many times its usual time. */
const SILENT_PROOFS = 1.5;
/** Lotus starts one epoch after the challenge, and the deadline closes this much later. */
const DEADLINE_EPOCHS = epochsToClose(1);
/** How long a caller should do without a mesh that has failed it: half the time from the challenge to the close. */
const YIELD_EPOCHS = epochsToClose(0) / 2;
/** A test network can have shorter epochs, but nodes do not react faster there. */
const LEAST_EPOCH_MS = 2_000;
const TOO_SLOW = 'the provers are too slow to finish before the deadline closes';

type Core = Pick<
	CoreReader,
	'members' | 'hasResult' | 'requestProgress' | 'currentRandomness' | 'requestedDeadline' | 'longEpochMs'
>;

type Slots = Pick<RequestSlots, 'offer' | 'windowSlotsOf' | 'shortfalls'>;

/** The open requests of one deadline. They fail together, because Lotus waits for all before it starts again. */
export interface OpenBatch extends SectorChallenge {
	readonly waiting: readonly WorkId[];
	/** A prover cannot get some sectors. The adapter reads those through the caller, or reports them as skipped. */
	readonly awaitsStorage: boolean;
	/** When the caller made its first request for the deadline. */
	readonly startedAt: number;
	readonly fail: (error: PosterError) => void;
}

/** A deadline that the caller works on. */
interface Deadline {
	readonly miner: ActorId;
	readonly randomness: Hex32;
	/** The highest partition that Lotus has asked for in its current attempt, or -1. */
	lastRequested: number;
	/** When its proofs must be ready. */
	dueAt: number;
	/** Since when the best case has ended later. */
	lateSince?: number | undefined;
	/**
	 * Its calls were failed because of that. Without the cancelled proofs the best case may look better again, but Lotus
	 * has started over, and would discard its own proofs if the mesh took its next batch and failed it.
	 */
	isGivenUp?: true;
	/** It became late only after Lotus had started. The plan has not predicted that, so the adapter raises an alarm. */
	isSurprise?: boolean;
	/** Set while calls are open. */
	progress?: MeshProgress | undefined;
}

function epochsToMs(core: Pick<Core, 'longEpochMs'>, epochs: number): number {
	return epochs * Math.max(core.longEpochMs(), LEAST_EPOCH_MS);
}

export function retryMs(core: Pick<Core, 'longEpochMs'>): number {
	return epochsToMs(core, RETRY_EPOCHS);
}

export class HandBack {
	readonly #core: Core;
	readonly #slots: Slots;
	readonly #bestCase: BestCase;
	#deadlines: readonly Deadline[] = [];
	#late = new Map<ActorId, Deadline>();
	#updatedAt = Infinity;
	#resumedAt = -Infinity;

	constructor(core: Core, slots: Slots) {
		this.#core = core;
		this.#slots = slots;
		this.#bestCase = new BestCase(core, slots);
	}

	/** The time between two calls of `update`. */
	pauseMs(): number {
		return epochsToMs(this.#core, SETTLE_EPOCHS / 4);
	}

	/** Replaces the slots' offer while the mesh is too slow for the miner's current deadline. */
	refusal(miner: ActorId): Offer | undefined {
		const deadline = this.#late.get(miner);
		return deadline && { state: deadline.isSurprise ? 'withdrawn' : 'overloaded' };
	}

	/** Judges the deadline of each batch, and the current deadline of each miner that has none open. */
	update(miners: readonly ActorId[], batches: readonly OpenBatch[], now: number): void {
		// After a freeze of this node, the provers seem to have stalled until their reports have arrived.
		const reportMs = epochsToMs(this.#core, REPORT_EPOCHS);
		if (now - this.#updatedAt > reportMs) this.#resumedAt = now;
		this.#updatedAt = now;
		if (now - this.#resumedAt < reportMs) return;

		this.#bestCase.update(this.#times(), now);
		const idle = miners.filter((miner) => !batches.some((batch) => batch.miner === miner));
		const judged = [
			// The miner that asked last is last in the queue.
			...batches.toReversed().map((batch) => ({ deadline: this.#deadlineOf(batch.miner, batch.randomness), batch })),
			...idle.flatMap((miner) => this.#currentDeadline(miner, now)).map((deadline) => ({ deadline, batch: undefined })),
		];
		this.#deadlines = judged.map(({ deadline }) => deadline);
		this.#late = new Map();
		for (const { deadline, batch } of judged) {
			const reason = this.#reasonToHandBack(deadline, batch, now);
			if (reason === TOO_SLOW) this.#late.set(deadline.miner, deadline);
			if (reason !== undefined && batch !== undefined) this.#fail(deadline, batch, reason);
		}
	}

	/** The one decision. Returns undefined while the mesh keeps the deadline. */
	#reasonToHandBack(deadline: Deadline, batch: OpenBatch | undefined, now: number): string | undefined {
		const core = this.#core;
		if (deadline.isGivenUp) return TOO_SLOW;
		deadline.progress = batch && (deadline.progress ?? new MeshProgress(core, now));
		const failure = batch && deadline.progress && this.#whyProversFail(deadline.progress, batch, now);
		if (failure !== undefined) return failure;

		const others = this.#deadlines.filter((other) => other !== deadline && other.progress !== undefined);
		const { proofs, close, closesInMs, lastRequested } = core.requestedDeadline(deadline, others);
		deadline.lastRequested = lastRequested;
		const guessedCloseAt = (batch?.startedAt ?? Infinity) + epochsToMs(core, DEADLINE_EPOCHS);
		deadline.dueAt = (closesInMs === null ? guessedCloseAt : now + closesInMs) - SEND_EPOCHS * core.longEpochMs();
		const leftMs = deadline.dueAt - now;
		// A path's speed only predicts the reading. Later, the sectors may have been read, and finished proofs are at stake.
		const hasJustBegun = batch === undefined ? lastRequested === -1 : now - batch.startedAt < retryMs(core);
		const readMs = hasJustBegun ? this.#readingLeftMs(deadline.miner, close, leftMs) : 0;
		const isLate = leftMs > 0 && this.#bestCase.endMs(proofs, leftMs, this.#times(), now, readMs) > leftMs;
		deadline.lateSince = isLate ? (deadline.lateSince ?? now) : undefined;
		return now - (deadline.lateSince ?? now) >= epochsToMs(core, SETTLE_EPOCHS) ? TOO_SLOW : undefined;
	}

	/** The storage nodes start to read at the challenge. */
	#readingLeftMs(miner: ActorId, close: number | undefined, leftMs: number): number {
		const wholeMs = close === undefined ? 0 : (this.#slots.shortfalls.get(miner)?.readMs(close) ?? 0);
		const elapsedMs = DEADLINE_EPOCHS * this.#core.longEpochMs() - leftMs;
		return wholeMs - Math.max(0, elapsedMs);
	}

	#whyProversFail(progress: MeshProgress, batch: OpenBatch, now: number): string | undefined {
		const core = this.#core;
		const offer = this.#slots.offer('window', batch.proofType, batch.miner);
		const isOffered = offer.state === 'offered';
		const provers = core.members('prover', batch.miner).filter(({ isUp }) => isUp);
		const silentMs = isOffered ? epochsToMs(core, SILENT_PROOFS * offer.proofEpochs) : 0;
		progress.update(provers, { ...batch, isOffered }, { retryMs: retryMs(core), silentMs }, now);

		const idleMs = now - progress.advancedAt;
		if (idleMs >= retryMs(core)) return `the provers made no progress for ${coarseDuration(idleMs)}`;
		const mayGetProof = progress.hasTrustedAttempt || now - progress.endedAt < epochsToMs(core, REPORT_EPOCHS);
		return progress.keepsFailing && !mayGetProof ? 'the provers failed again after a retry' : undefined;
	}

	#fail(deadline: Deadline, batch: OpenBatch, reason: string): void {
		const isOffered = this.#slots.offer('window', batch.proofType, batch.miner).state === 'offered';
		if (reason === TOO_SLOW) {
			deadline.isGivenUp = true;
			deadline.isSurprise ??= (deadline.lateSince ?? 0) >= batch.startedAt;
		}
		// The slots are now free for the other deadlines, which may therefore fit.
		for (const other of this.#deadlines) if (other.progress !== undefined) other.lateSince = undefined;
		deadline.progress = undefined;
		deadline.lastRequested = -1;
		batch.fail(
			new PosterError(isOffered ? 'request-timeout' : 'request-no-prover', reason, {
				advice: 'Run `poster-node alerts` for the cause.',
				meta: { yieldMs: deadline.isGivenUp ? 0 : YIELD_EPOCHS * this.#core.longEpochMs() },
			}),
		);
	}

	/** A deadline that was given up stays current until it lands or closes, also in a mesh that cannot see the chain. */
	#currentDeadline(miner: ActorId, now: number): readonly Deadline[] {
		const givenUp = this.#deadlines.find((one) => one.miner === miner && one.isGivenUp && now < one.dueAt);
		if (givenUp && !this.#core.requestedDeadline(givenUp).hasLanded) return [givenUp];
		const randomness = this.#core.currentRandomness(miner);
		// After `dueAt`, the worker must be back for the next deadline.
		const deadline = randomness && this.#deadlineOf(miner, randomness);
		return deadline && now < deadline.dueAt ? [deadline] : [];
	}

	#deadlineOf(miner: ActorId, randomness: Hex32): Deadline {
		const known = this.#deadlines.find((one) => one.miner === miner && one.randomness === randomness);
		return known ?? { miner, randomness, lastRequested: -1, dueAt: Infinity };
	}

	#times(): PaceTimes {
		return { retryMs: retryMs(this.#core), intervalMs: epochsToMs(this.#core, REPORT_EPOCHS) };
	}
}
