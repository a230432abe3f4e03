/**
 * Times the mesh's proofs for the forecast. The core's `fitProofs` places proofs into slots, and this file uses it to
 * answer two questions about a window, which is one occurrence of a deadline:
 *
 * - `fitOf`: when do its proofs end with the slots that work? It places all windows forwards in time, from now.
 * - `latestStart`: how late can they start, once a missing part is back? It places the windows backwards in time, from
 *   the safety margin of the last one towards the present.
 *
 * Invariant: all miners are placed together, because they compete for the same slots.
 *
 * Example: one slot needs 20 epochs per proof. Two deadlines with one partition each have their margins at 72 and 82.
 * The second must start at 62, and so the first at 42.
 */
import { type Demand, type Fit, fitProofs, type Slot } from '../../../../core/reader.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { memoize } from '../path/memoize.ts';
import type { Situation } from '../path/situation.ts';
import type { PlannedPath } from './planned-path.ts';
import { type Availability, type ForecastSlot, listSlots, slotStates } from './slots.ts';
import { closingBetween, type Window } from './windows.ts';

/** The assumed time of a proof while no prover's times are known: 10 minutes on mainnet. */
export const UNTIMED_EPOCHS = 20;
/**
 * Placing a fleet's whole day backwards would be too slow for a verdict. So deadlines are placed in stretches of this
 * length, each together with the stretch that follows it.
 */
const STRETCH_EPOCHS = 180;

/**
 * The proofs that wait for a missing part.
 * - `unproven`: all that the mesh has not made.
 * - `incomplete`: also those that it has made with skips.
 * - `late`: those that the working slots cannot finish. They wait for the missing slots.
 */
export type Waiting = 'unproven' | 'incomplete' | 'late';

interface WindowDemand extends Demand {
	readonly window: Window;
}

export class MeshTime {
	readonly #situation: Situation;
	readonly #windows: readonly Window[];
	readonly #pathOf: (miner: ActorId) => PlannedPath;
	readonly #slots: readonly ForecastSlot[];
	readonly #statesOf = memoize((miner: ActorId) => slotStates(this.#slots, this.#pathOf(miner)));
	readonly #cachedSlotsAfterReturn = memoize((waiting: Waiting) =>
		memoize((miner: ActorId) => this.#slotsAfterReturn(miner, waiting)),
	);
	/** Fills `#fits`, only as far as the questions need. */
	#forwards: Iterator<readonly [WindowDemand, Fit]> | undefined;
	readonly #fits = new Map<Window, Fit>();
	readonly #startsByStretch = new Map<string, ReadonlyMap<Window, number>>();

	/** `windows` must be ordered by close. */
	constructor(situation: Situation, windows: readonly Window[], pathOf: (miner: ActorId) => PlannedPath) {
		this.#situation = situation;
		this.#windows = windows;
		this.#pathOf = pathOf;
		this.#slots = listSlots(situation.members);
	}

	/** When the first proof can start, from now. Attached software asks for it only when it starts on the deadline. */
	startMs({ miner, challenge }: Window): number {
		return this.#msUntil(challenge + this.#pathOf(miner).requestEpochs()) + this.#situation.gatherMs;
	}

	/** When the last proof must end, from now. */
	limitMs({ close }: Window): number {
		return this.#msUntil(close - limits.marginEpochs);
	}

	/** How the working slots would prove the window. */
	fitOf(window: Window): Fit {
		this.#forwards ??= this.#placeForwards();
		while (!this.#fits.has(window)) {
			const [demand, fit] = this.#forwards.next().value;
			this.#fits.set(demand.window, fit);
		}
		return this.#fits.get(window) as Fit;
	}

	countWaiting(window: Window, waiting: Waiting): number {
		if (waiting === 'incomplete') return window.missingProofs + window.partialProofs;
		if (waiting === 'unproven') return window.missingProofs;
		const { endMs, lateProofs } = this.fitOf(window);
		const fitsWithReserve = endMs !== null && endMs <= this.limitMs(window);
		return fitsWithReserve ? 0 : lateProofs;
	}

	/** The last epoch in which the waiting proofs can start. Infinity if none waits, or no missing slot could help. */
	latestStart(window: Window, waiting: Waiting): number {
		if (this.countWaiting(window, waiting) === 0) return Infinity;
		const from = Math.floor(window.close / STRETCH_EPOCHS) * STRETCH_EPOCHS;
		// A miner that the mesh only watches takes no slot from the others. Its own proofs matter only for a rescue, and
		// then the other watched miners may need one too.
		const isRescue = !this.#pathOf(window.miner).usesSlots();
		const starts = this.#startsByStretch.getOrInsertComputed([from, waiting, isRescue].join(), () => {
			const nearby = closingBetween(this.#windows, from, from + 2 * STRETCH_EPOCHS).filter(
				({ miner }) => isRescue || this.#pathOf(miner).usesSlots(),
			);
			return this.#placeBackwards(nearby, waiting);
		});
		return starts.get(window) ?? Infinity;
	}

	#placeForwards(): Iterator<readonly [WindowDemand, Fit]> {
		const demands = this.#windows.map((window) => ({
			window,
			kind: window.miner,
			proofs: window.missingProofs,
			startMs: this.startMs(window),
			closeMs: this.#msUntil(window.close),
		}));
		const slots = this.#slots.map(
			(slot): Slot<WindowDemand> => ({
				isReserve: slot.isReserve,
				// A running proof is among the demands, so its slot begins in the past.
				busyMs: -slot.elapsedMs,
				proofMs: ({ window: { miner } }) =>
					this.#statesOf(miner).get(slot) === 'working' ? this.#timeOf(slot, miner) : null,
			}),
		);
		return fitProofs(demands, slots, this.#situation.epochMs);
	}

	/**
	 * Returns each window's latest start, as an epoch. `fitProofs` can only place work as early as possible, so this
	 * mirrors time by negating it. A window from minute 10 to 40 becomes one from -40 to -10. If its proofs then end at
	 * -25, they must really start by minute 25.
	 */
	#placeBackwards(windows: readonly Window[], waiting: Waiting): ReadonlyMap<Window, number> {
		const { epoch, epochMs, gatherMs } = this.#situation;
		const untimedMs = UNTIMED_EPOCHS * epochMs;
		// `fitProofs` subtracts the safety margin from `closeMs`. The mirrored window needs none there, so it is added
		// first.
		const demands = windows.toReversed().map((window) => ({
			window,
			kind: window.miner,
			proofs: this.countWaiting(window, waiting),
			startMs: -this.limitMs(window),
			closeMs: -this.startMs(window) + limits.marginEpochs * epochMs,
		}));
		const slotsOf = this.#cachedSlotsAfterReturn(waiting);
		const slots = this.#slots.map(
			(slot): Slot<WindowDemand> => ({
				isReserve: slot.isReserve,
				busyMs: -Infinity,
				proofMs: ({ window: { miner } }) => {
					const time = slotsOf(miner).has(slot) ? this.#timeOf(slot, miner) : null;
					return time === 'untimed' ? untimedMs : time;
				},
			}),
		);
		const starts = new Map<Window, number>();
		for (const [{ window, proofs, startMs }, { endMs }] of fitProofs(demands, slots, epochMs)) {
			if (waiting === 'late' && endMs === null) continue;
			// If no slot can take the proofs, assume that one untimed slot makes them one after another.
			const mirroredEndMs = endMs ?? startMs + proofs * untimedMs;
			const latestMs = -mirroredEndMs - gatherMs;
			starts.set(window, epoch + Math.floor(latestMs / epochMs));
		}
		return starts;
	}

	/** The slots that make the waiting proofs. Untimed and broken ones count only if there is no other. */
	#slotsAfterReturn(miner: ActorId, waiting: Waiting): ReadonlySet<ForecastSlot> {
		const all = [...this.#statesOf(miner)];
		const inState = (...wanted: readonly Availability[]): readonly ForecastSlot[] =>
			all.filter(([, state]) => wanted.includes(state)).map(([slot]) => slot);
		const intact = waiting === 'late' ? inState('absent') : inState('absent', 'working');
		const timed = intact.filter((slot) => typeof this.#timeOf(slot, miner) === 'number');
		return new Set(timed.length > 0 ? timed : [...intact, ...inState('broken')]);
	}

	#timeOf(slot: ForecastSlot, miner: ActorId): ReturnType<ForecastSlot['timeOf']> {
		return slot.timeOf(this.#pathOf(miner).summary?.proofType ?? -1);
	}

	#msUntil(epoch: number): number {
		return (epoch - this.#situation.epoch) * this.#situation.epochMs;
	}
}
