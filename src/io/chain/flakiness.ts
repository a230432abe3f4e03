/**
 * Judges a full node that fails at random, as a load balancer does if one of its daemons is sick. Most of its answers
 * look healthy, so one check says little. health-check.ts therefore passes the result of each check to this class.
 *
 * Example: a call fails and succeeds when it is repeated. After three checks that have each found such a call, the
 * full node is flaky, which is a warning. Later it fails so many calls that two checks in a row fail despite their
 * repeats. It is then unfit, and counts as lost until ten checks in a row have passed.
 */
import type { PosterError } from '../../domain/errors.ts';

const FLAKY_CHECKS = 3;
/** Random failures are forgotten after this long without one. If one call in 50 fails, no gap is as long. */
const FORGET_MS = 30 * 60_000;
const UNFIT_CHECKS = 2;
const FIT_CHECKS = 10;

export class Flakiness {
	/** The latest random failure, and the number of checks that have found one. */
	#last: { readonly error: PosterError; readonly at: number; readonly checks: number } | undefined;
	#failedInRow = 0;
	/** The checks that must still pass in a row before an unfit full node counts as working again. */
	#passesOwed = 0;

	/** `error` is that of a call since the last check that failed, and then succeeded when it was repeated. */
	update(now: number, error: PosterError | undefined, hasPassed: boolean): void {
		if (error !== undefined) this.#last = { error, at: now, checks: (this.#last?.checks ?? 0) + 1 };
		else if (now - (this.#last?.at ?? now) >= FORGET_MS) this.#last = undefined;
		this.#failedInRow = hasPassed ? 0 : this.#failedInRow + 1;
		if (hasPassed) this.#passesOwed = Math.max(0, this.#passesOwed - 1);
		else if (this.error && (this.isUnfit || this.#failedInRow >= UNFIT_CHECKS)) this.#passesOwed = FIT_CHECKS;
	}

	/** The latest random failure, if the full node is flaky. */
	get error(): PosterError | undefined {
		return this.#last !== undefined && this.#last.checks >= FLAKY_CHECKS ? this.#last.error : undefined;
	}

	get isUnfit(): boolean {
		return this.#passesOwed > 0;
	}
}
