/**
 * Limits how often the verdicts are computed, because a judgment costs time for every miner and member.
 *
 * Invariant: an incident that begins, ends, changes its severity or is silenced is judged at once, and so is a new
 * roster. Only other changes wait for the pause.
 *
 * Example: with 10 miners and 20 members, the pause is 7 s. A rehearsal result that arrives 2 s after a judgment gets
 * the old verdicts, and schedules another pass. A `member-down` at that moment gets new verdicts.
 */
import type { Needs } from '../../base/node-base.ts';
import { routinePauseMs } from '../../base/runtime/pace.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import type { Judge, Judgment } from './judge.ts';

type Observe = (mesh: MeshStatus) => Parameters<Judge['judge']>[0];

export class PacedJudge {
	readonly #judge: Judge;
	readonly #node: Needs<'clock' | 'core' | 'roster' | 'tasks'>;
	readonly #observe: Observe;
	/** The latest judgment. It is reused until `untilMs`, as long as its inputs give the same `key`. */
	#last: { readonly judgment: Judgment; readonly key: string; readonly untilMs: number } | undefined;
	/** The end of `isWaiting`. Each change of the key moves it. */
	#waitingUntilMs = 0;

	constructor(judge: Judge, node: Needs<'clock' | 'core' | 'roster' | 'tasks'>, observe: Observe) {
		this.#judge = judge;
		this.#node = node;
		this.#observe = observe;
	}

	/**
	 * After a change, short delays expire without any event, such as the one before a member counts as down. While this
	 * is true, monitoring keeps running passes to notice them. Longer delays can wait for a routine pass.
	 */
	get isWaiting(): boolean {
		return this.#node.clock.now() < this.#waitingUntilMs;
	}

	judge(mesh: MeshStatus): Judgment {
		const { clock, roster, tasks } = this.#node;
		const { incidents, impending, starting, delays } = mesh;
		const open = [...incidents, ...impending].map(({ id, severity, silenced }) => [id, severity, silenced?.kind]);
		const key = [roster().version, impending.length, starting.size, ...open].join();
		const pauseMs = routinePauseMs(this.#node);
		if (key !== this.#last?.key) this.#waitingUntilMs = clock.now() + delays.downMs + delays.settleMs;
		else if (clock.now() < this.#last.untilMs) {
			// Whatever caused this pass is judged after the pause.
			tasks.changed(pauseMs);
			return this.#last.judgment;
		}
		const judgment = this.#judge.judge(this.#observe(mesh), delays);
		this.#last = { judgment, key, untilMs: clock.now() + pauseMs };
		return judgment;
	}
}
