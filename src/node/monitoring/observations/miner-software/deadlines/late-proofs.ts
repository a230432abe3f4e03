/**
 * Decides from which epoch a missing proof of the miner software ("the program") is late, so that deadline-watch.ts
 * pages for it. `check` gives one of two answers:
 *
 * - `ordinary`: a little after the time at which the program's recent proofs have landed (usual-time.ts).
 * - `excused`: later than that, because the program was down and needs time to catch up (expectation.ts).
 *
 * Invariant: an interruption excuses only a proof that was not yet late when it began. Otherwise a restart, which is the
 * first thing that an operator tries, would resolve the page without a repair.
 *
 * Example: a proof is usually late from epoch 35. After an outage from 10 to 30, it is late from 62. After one from 40
 * to 42, it stays late.
 */
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ChallengeView } from '../../../../../core/api.ts';
import { sectorsToProve } from '../../../../../domain/chain/chain.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { History } from '../../history/history.ts';
import { rowKey } from '../../history/row.ts';
import type { Health } from '../../sectors/api.ts';
import { startEpochsOf } from '../find-software.ts';
import type { Watched } from './activity.ts';
import { Expectation } from './expectation.ts';
import type { Interruption } from './interruptions.ts';
import { type Landing, recentLandings } from './landings.ts';
import { lateEpochsLeft, slowMargin } from './usual-time.ts';

interface Sources {
	readonly history: Pick<History, 'get' | 'add'>;
	readonly health: Pick<Health, 'state'>;
}

export interface Lateness {
	readonly lateEpoch: number;
	/** The end of the interruption that excuses a delay, or -Infinity. */
	readonly returnEpoch: number;
	/** The proof is late because the program has returned too late, but it should still land. */
	readonly isCatchingUp?: boolean;
}

export class LateProofs {
	readonly #sources: Sources;
	/** By miner. The history is read once per epoch. */
	readonly #landings = new Map<ActorId, { readonly epoch: number; readonly list: readonly Landing[] }>();
	/** The history keys of the proofs that an interruption has delayed, with the close of their deadline. */
	readonly #delayed = new Map<string, number>();

	constructor(sources: Sources) {
		this.#sources = sources;
	}

	check(watched: Watched, open: ChallengeView): Lateness {
		const { view, interruption } = watched;
		const { deadline, close } = open.challenge;
		const landings = this.#recentLandings(watched, open);
		// A standby mesh sends at its own time, so the program's usual time does not matter there.
		const isStandby = view.mode?.mode === 'standby';
		const usuallyLate = close - (isStandby ? limits.atRiskEpochs : lateEpochsLeft(landings, deadline));
		const ordinary = { lateEpoch: usuallyLate, returnEpoch: -Infinity };
		if (interruption === undefined || landings.length === 0) return ordinary;

		const expectation = this.#expect(watched, open, slowMargin(landings, deadline));
		const { from, until, previousUntil, isAnnounced } = interruption;
		if (!expectation.isDelayedBy(until)) return ordinary;
		this.#noteDelay(open);
		const wasAlreadyLate = from >= usuallyLate;
		if (wasAlreadyLate) return ordinary;
		// A program that keeps crashing would otherwise postpone its page with each start, until a rescue is too late.
		if (!isAnnounced && expectation.isDelayedBy(previousUntil)) return ordinary;
		const excused = { lateEpoch: Math.max(usuallyLate, expectation.lateAfter(until)), returnEpoch: until };
		// A program with an adapter requests its proofs from the mesh. If it stops, progress.ts sees that from its
		// requests, so the longer wait is safe.
		if (watched.offers.length > 0) return excused;
		if (mayHaveGivenUp(watched, open, interruption)) return ordinary;
		// A program that came back too late to keep the safety margin gets no extra time. Waiting for it would use up the
		// time for a rescue.
		if (!expectation.hasOverrun(until, interruption)) return excused;
		return { ...ordinary, isCatchingUp: expectation.landsBeforeClose(until) };
	}

	/** Marks the delayed proofs once the history has their rows, so that they do not become the usual time. */
	update(epoch: number): void {
		const { history } = this.#sources;
		for (const [key, close] of this.#delayed) {
			const row = history.get(key);
			const isPosted = row?.outcome === 'posted';
			if (isPosted) history.add({ ...row, isAfterOutage: true });
			if (isPosted || epoch > close + limits.atRiskEpochs) this.#delayed.delete(key);
		}
		for (const [miner, read] of this.#landings) if (read.epoch < epoch) this.#landings.delete(miner);
	}

	#recentLandings({ view: { miner, epoch } }: Watched, open: ChallengeView): readonly Landing[] {
		const { health, history } = this.#sources;
		const state = health.state(miner);
		if (state === undefined) return [];
		const read = this.#landings.getOrInsertComputed(miner, () => ({
			epoch,
			list: recentLandings(history, state, open),
		}));
		return read.list;
	}

	#expect(watched: Watched, { challenge }: ChallengeView, usualMargin: number): Expectation {
		const previous = this.#sources.health.state(challenge.miner)?.deadlines.at(challenge.deadline - 1);
		const followsDueDeadline = previous?.partitions.some((one) => sectorsToProve(one).size > 0) ?? false;
		return new Expectation(watched, { ...challenge, usualMargin, followsDueDeadline });
	}

	#noteDelay({ challenge: { miner, close }, due }: ChallengeView): void {
		for (const { partition } of due)
			this.#delayed.set(rowKey({ work: '', kind: 'post', miner: minerAddress(miner), close, partition }), close);
	}
}

/**
 * Curio and Damocles abandon a deadline if their full node fails while they work on it. Waiting would not help then.
 * Announced work does not count, because `maintenance` plans it outside that time.
 *
 * A program that was dead for the whole interruption takes the deadline up again. But our probes cannot tell it from
 * one that was only cut off from the network. So we assume that it was dead only in standby mode, where the mesh sends
 * the proof if we are wrong.
 */
function mayHaveGivenUp(watched: Watched, { challenge }: ChallengeView, interruption: Interruption): boolean {
	const { from, isAnnounced, restarts, wasRunning } = interruption;
	const seemedDead = restarts && !wasRunning;
	if (seemedDead && watched.view.mode?.mode === 'standby') return false;
	const wasAtWork = from >= challenge.challenge + startEpochsOf(watched);
	return watched.program.givesUpOn.length > 0 && !isAnnounced && wasAtWork;
}
