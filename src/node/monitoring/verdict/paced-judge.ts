/** A judgment costs time for every miner and member. So it is reused for a while, unless the incidents or the roster change. */
import type { Needs } from '../../base/node-base.ts';
import { routinePauseMs } from '../../base/runtime/pace.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import type { Judge, Judgment } from './judge.ts';

type Observe = (mesh: MeshStatus) => Parameters<Judge['judge']>[0];

export class PacedJudge {
	readonly #judge: Judge;
	readonly #node: Needs<'clock' | 'core' | 'roster' | 'tasks'>;
	readonly #observe: Observe;
	#last: { readonly judgment: Judgment; readonly key: string; readonly untilMs: number } | undefined;
	#settledMs = 0;

	constructor(judge: Judge, node: Needs<'clock' | 'core' | 'roster' | 'tasks'>, observe: Observe) {
		this.#judge = judge;
		this.#node = node;
		this.#observe = observe;
	}

	/** True while the short delays after a change run. Later ones can wait for the next pass. */
	get isWaiting(): boolean {
		return this.#node.clock.now() < this.#settledMs;
	}

	judge(mesh: MeshStatus): Judgment {
		const { clock, roster, tasks } = this.#node;
		const { incidents, impending, starting, delays } = mesh;
		const open = [...incidents, ...impending].map(({ id, severity, silenced }) => [id, severity, silenced?.kind]);
		const key = [roster().version, impending.length, starting.size, ...open].join();
		const pauseMs = routinePauseMs(this.#node);
		if (key !== this.#last?.key) this.#settledMs = clock.now() + delays.downMs + delays.settleMs;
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
