/**
 * Decides when a running deadline goes back to a caller that has a prover of its own, which only lotus-miner has.
 *
 * After one failed call, Lotus discards every finished proof of the deadline and starts again
 * (storage/wdpost/wdpost_run.go:482). We do not know how long its own prover needs. So a crash, a restart or a lost link
 * is only a reason to retry, and the mesh gives up only if it makes no progress, keeps failing, or cannot finish.
 */

import type { SectorChallenge } from '../../../codec/mesh/vanilla.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { epochsToClose } from '../../../domain/chain-timing.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { WorkId } from '../../../domain/ids.ts';
import type { Offer } from '../../../ports/proof-service.ts';
import { coarseDuration } from '../../../text/format.ts';
import { MeshProgress } from './mesh-progress.ts';

/** The time in which the mesh may recover: a fault of two minutes, and as long again to reconnect and claim. */
export const RETRY_EPOCHS = 8;
/** A prover's progress and its finished proof reach this node within this time. */
const REPORT_EPOCHS = 2;
/** An engine that reports no progress gets this many times its usual time. */
const SILENT_PROOFS = 1.5;
/** Lotus starts one epoch after the challenge, and the deadline closes this much later. */
const DEADLINE_EPOCHS = epochsToClose(1);
/** How long a caller should do without a mesh that has failed it: half the time from the challenge to the close. */
const YIELD_EPOCHS = epochsToClose(0) / 2;
/** A test network can have shorter epochs, but nodes do not react faster there. */
const LEAST_EPOCH_MS = 2_000;
const TOO_SLOW = 'the provers are too slow to finish before the deadline closes';

export interface HandBackParts {
	readonly core: Pick<CoreReader, 'members' | 'hasResult' | 'requestProgress' | 'requestsEndMs' | 'longEpochMs'>;
	readonly offer: (challenge: SectorChallenge) => Offer;
}

/** What the caller still waits for. */
export interface OpenBatch {
	readonly waiting: readonly WorkId[];
	/** A prover cannot get some sectors. The adapter reads those through the caller, or reports them as skipped. */
	readonly awaitsStorage: boolean;
	/** When the caller made its first request for the deadline. */
	readonly startedAt: number;
}

function epochsToMs(core: HandBackParts['core'], epochs: number): number {
	return epochs * Math.max(core.longEpochMs(), LEAST_EPOCH_MS);
}

export function retryMs(core: HandBackParts['core']): number {
	return epochsToMs(core, RETRY_EPOCHS);
}

/** Watches the open requests of one deadline. They fail together, because Lotus waits for all before it starts again. */
export class HandBack {
	readonly #parts: HandBackParts;
	readonly #challenge: SectorChallenge;
	readonly #progress: MeshProgress;
	#awaitedStorageAt = -Infinity;
	/** Since when every forecast has ended after the close. */
	#lateSince: number | undefined;
	/** When the pace was measured on which the last forecast rests. */
	#measuredAt = -Infinity;

	constructor(parts: HandBackParts, challenge: SectorChallenge, now: number) {
		this.#parts = parts;
		this.#challenge = challenge;
		this.#progress = new MeshProgress(parts.core, now);
	}

	/** Call this periodically. Returns the error for the caller once its own prover should take over. */
	check(batch: OpenBatch, now: number): PosterError | undefined {
		const { core } = this.#parts;
		const offer = this.#parts.offer(this.#challenge);
		const isOffered = offer.state === 'offered';
		const provers = core.members('prover', this.#challenge.miner).filter(({ isUp }) => isUp);
		const times = {
			retryMs: retryMs(core),
			silentMs: isOffered ? epochsToMs(core, SILENT_PROOFS * offer.proofEpochs) : 0,
			intervalMs: epochsToMs(core, REPORT_EPOCHS),
		};
		this.#progress.update(provers, { waiting: batch.waiting, isOffered }, times, now);
		if (batch.awaitsStorage && isOffered) this.#awaitedStorageAt = now;

		const reason = offer.state === 'overloaded' ? TOO_SLOW : this.#reasonToGiveUp(batch, now);
		if (reason === undefined) return undefined;
		return new PosterError(isOffered ? 'request-timeout' : 'request-no-prover', reason, {
			advice: 'Run `poster-node alerts` for the cause.',
			meta: { yieldMs: YIELD_EPOCHS * core.longEpochMs() },
		});
	}

	#reasonToGiveUp(batch: OpenBatch, now: number): string | undefined {
		const { core } = this.#parts;
		const { advancedAt, endedAt, keepsFailing, hasTrustedAttempt } = this.#progress;
		const idleMs = now - Math.max(advancedAt, this.#awaitedStorageAt);
		if (idleMs >= retryMs(core)) return `the provers made no progress for ${coarseDuration(idleMs)}`;
		const mayGetProof = hasTrustedAttempt || now - endedAt < epochsToMs(core, REPORT_EPOCHS);
		if (keepsFailing && !mayGetProof) return 'the provers failed again after a retry';
		if (this.#staysLate(batch, now)) return TOO_SLOW;
		return undefined;
	}

	/** A short pause spoils one measurement of the pace, so later measurements must confirm the forecast. */
	#staysLate(batch: OpenBatch, now: number): boolean {
		const { core } = this.#parts;
		const { running } = this.#progress;
		const measuredAt = Math.max(...running.map(({ mark }) => mark.at));
		if (measuredAt <= this.#measuredAt) return false;
		this.#measuredAt = measuredAt;

		const closeAt = batch.startedAt + epochsToMs(core, DEADLINE_EPOCHS);
		if (now + core.requestsEndMs(batch.waiting, running) <= closeAt) {
			this.#lateSince = undefined;
			return false;
		}
		this.#lateSince ??= now;
		return now - this.#lateSince >= retryMs(core);
	}
}
