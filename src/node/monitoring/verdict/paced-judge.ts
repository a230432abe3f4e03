/** A judgment costs time for every miner and member. So it is reused for a while, unless the incidents or the roster change. */
import type { Needs } from '../../base/node-base.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { calmPauseMs } from '../observations/calm-pause.ts';
import type { Judge, Judgment } from './judge.ts';

/** While something is wrong, a verdict is reused for this long, or for a quarter of an epoch if that is less. */
const VERDICT_MAX_MS = 2_000;

type Observe = (mesh: MeshStatus) => Parameters<Judge['judge']>[0];

export class PacedJudge {
	/** True if the judgment can be outdated, or time alone can change it. */
	isWaiting = true;
	readonly #judge: Judge;
	readonly #node: Needs<'clock' | 'core' | 'roster'>;
	readonly #observe: Observe;
	#last: { readonly judgment: Judgment; readonly key: string; readonly untilMs: number } | undefined;

	constructor(judge: Judge, node: Needs<'clock' | 'core' | 'roster'>, observe: Observe) {
		this.#judge = judge;
		this.#node = node;
		this.#observe = observe;
	}

	/** No notification waits for the judgment of a bystander. */
	judge(mesh: MeshStatus, isBystander: boolean): Judgment {
		const { clock, core, roster } = this.#node;
		const { incidents, impending, starting, delays } = mesh;
		const open = [...incidents, ...impending].map(({ id, severity, silenced }) => [id, severity, silenced?.kind]);
		const key = [roster().version, ...open].join();
		this.isWaiting = true;
		if (key === this.#last?.key && clock.now() < this.#last.untilMs) return this.#last.judgment;
		const judgment = this.#judge.judge(this.#observe(mesh), delays);
		const isUnsettled = judgment.verdicts.some(({ state, cause }) => state !== 'safe' && cause !== 'no-sectors');
		this.isWaiting = isUnsettled || open.length + starting.size > 0;
		const epochMs = core.shortEpochMs();
		const pauseMs =
			this.isWaiting && !isBystander
				? Math.min(epochMs / 4, VERDICT_MAX_MS)
				: calmPauseMs(judgment.verdicts.length, epochMs);
		this.#last = { judgment, key, untilMs: clock.now() + pauseMs };
		return judgment;
	}
}
