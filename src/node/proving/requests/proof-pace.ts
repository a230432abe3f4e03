/**
 * Follows the progress of one running proof, and predicts the least time that it still needs.
 *
 * A prover's permille does not follow time evenly, and each engine has its own slow parts. So a proof is compared with a
 * curve: the progress of an earlier proof of its slot that took the usual time. Without one, a proof is slow only at about
 * half the usual pace, which no part of the built-in prover has, or once its usual time is over.
 *
 * Invariant: a proof at its usual pace is never predicted to need more than its usual time.
 *
 * Example: a slot's proofs take 20 minutes, and reach 100 permille only after 5. One that needs 5 minutes for that is
 * on time. One that needs 10 has half the usual pace, and is predicted to need 30 more.
 */
import type { Lease } from '../../../codec/mesh/lease.ts';

export interface PaceTimes {
	/** A slot that has left counts for this long, and a pace applies to later proofs after this long. */
	readonly retryMs: number;
	/** The shortest interval over which a pace is measured. */
	readonly intervalMs: number;
}

/** A proof has reached `permille` so long after its start. */
interface Step {
	readonly permille: number;
	readonly ms: number;
}

/** The steps of a whole proof, from 0 to 1000 permille. */
export type Curve = readonly Step[];

interface Prediction {
	/** The time that the proof still needs. */
	readonly busyMs: number;
	/** The time of the slot's next proof, if a pace has lasted long enough to say. */
	readonly lastingMs: number | undefined;
}

const WHOLE = 1_000;
const START: Step = { permille: 0, ms: 0 };
const EVEN: Curve = [START, { permille: WHOLE, ms: 1 }];
/** A pause spoils one measurement. So a pace counts only once the next measurement has had the time to correct it. */
const CONFIRMING_INTERVALS = 1.3;
/** Reports arrive with varying delays, so a proof must lag by this share of an interval to count as behind. */
const LAG_INTERVALS = 0.5;
/** The ends of the measured intervals that are kept. They cover the retry time. */
const MAX_MARKS = 9;
/** A proof whose time differs from the usual one by more than this share may have had a slow or a short part. */
const USUAL_SHARE = 0.05;
/** The slowest parts of the built-in prover take up to 1.6 times as long for a permille as the whole proof does. */
const SLOWEST_PART = 1.8;

export class ProofPace {
	readonly #startedAt: number;
	/** The first report that we have seen. */
	readonly #first: Step;
	/** At most one for each permille. */
	readonly #steps: Step[] = [START];
	/** The ends of the measured intervals. */
	#marks: readonly Step[];

	constructor({ permille, workSeconds }: Pick<Lease, 'permille' | 'workSeconds'>, now: number) {
		this.#first = { permille, ms: 1_000 * workSeconds };
		this.#startedAt = now - this.#first.ms;
		this.#marks = [this.#first];
	}

	get #last(): Step {
		return this.#steps.at(-1) ?? START;
	}

	/** The time of a whole proof at the mean pace so far, or 0. */
	get meanMs(): number {
		return this.#last.permille === 0 ? 0 : (this.#last.ms * WHOLE) / this.#last.permille;
	}

	observe(permille: number, now: number, intervalMs: number): void {
		if (permille <= this.#last.permille) return;
		const step = { permille, ms: now - this.#startedAt };
		this.#steps.push(step);
		if (step.ms - (this.#marks.at(-1) ?? step).ms >= intervalMs) this.#marks = [...this.#marks, step].slice(-MAX_MARKS);
	}

	/** Call this once the proof has ended. It gives no curve if we have missed its start. */
	curveIfUsual(usualMs: number, endedAt: number): Curve | undefined {
		const ms = endedAt - this.#startedAt;
		if (Math.max(this.#first.ms, Math.abs(ms - usualMs)) >= USUAL_SHARE * usualMs) return undefined;
		return [...this.#steps.filter(({ permille }) => permille < WHOLE), { permille: WHOLE, ms }];
	}

	/** `usualMs` is undefined for an untimed slot, for which the measured pace is all that we know. */
	predict(usualMs: number | undefined, curve: Curve | undefined, times: PaceTimes, now: number): Prediction {
		const elapsedMs = now - this.#startedAt;
		const share = shareAt(curve ?? EVEN, this.#last.permille);
		const recentMs = this.#bestPaceSince(curve ?? EVEN, elapsedMs - CONFIRMING_INTERVALS * times.intervalMs);
		const lastingMs = this.#bestPaceSince(curve ?? EVEN, elapsedMs - times.retryMs);
		const busyMs = Math.max(0, (recentMs ?? usualMs ?? 0) * (1 - share) - (elapsedMs - this.#last.ms));
		if (usualMs === undefined) return { busyMs, lastingMs };

		const isClearlySlow = this.#advancesSteadily(times.intervalMs) && (recentMs ?? 0) > SLOWEST_PART * usualMs;
		const lagMs = curve !== undefined || isClearlySlow ? this.#last.ms - share * usualMs : elapsedMs - usualMs;
		if (lagMs <= LAG_INTERVALS * times.intervalMs) {
			const usualRestMs = Math.max(0, usualMs - elapsedMs);
			return { busyMs: Math.min(busyMs, usualRestMs), lastingMs: Math.min(lastingMs ?? usualMs, usualMs) };
		}
		// Without a curve, the pace may be that of a slow part. The next proof then needs no longer than this one in all.
		return { busyMs, lastingMs: lastingMs && Math.min(lastingMs, curve ? Infinity : elapsedMs + busyMs) };
	}

	/**
	 * A healthy proof's permille does not advance during its first synthesis, and while its card waits. So the first interval
	 * shows no pace, and nor does one that such a wait has stretched.
	 */
	#advancesSteadily(intervalMs: number): boolean {
		const [end, start] = this.#marks.slice(1).reverse();
		return end !== undefined && start !== undefined && end.ms - start.ms < 2 * intervalMs;
	}

	/** The shortest time of a whole proof that was measured from `sinceMs` on. Undefined if none was known by then. */
	#bestPaceSince(curve: Curve, sinceMs: number): number | undefined {
		const first = this.#marks.findLastIndex(({ ms }) => ms <= sinceMs);
		if (first < 1) return undefined;
		const paces = this.#marks.slice(first).map((end, index) => {
			const start = this.#marks[first + index - 1] as Step;
			return (end.ms - start.ms) / (shareAt(curve, end.permille) - shareAt(curve, start.permille));
		});
		return Math.min(...paces);
	}
}

/** The share of its time that the curve's proof needed for so many permille. */
function shareAt(curve: Curve, permille: number): number {
	const index = Math.max(
		1,
		curve.findIndex((step) => step.permille >= permille),
	);
	const [from, to] = [curve[index - 1], curve[index]] as [Step, Step];
	const ms = from.ms + ((to.ms - from.ms) * (permille - from.permille)) / (to.permille - from.permille);
	return ms / (curve.at(-1) as Step).ms;
}
