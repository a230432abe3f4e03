/** Keeps the verdicts current, and turns them into metrics and the alarm `verdict-unknown`. */

import type { Severity } from '../../../domain/alarms.ts';
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import type { AlarmFacts } from '../../base/runtime/alarms.ts';
import { VERDICT_STATES, type Verdict, type Verdicts } from './api.ts';
import { type Decision, decide, type Standing } from './decide.ts';
import type { Situation } from './path/situation.ts';
import { PlanWatch } from './plan-watch.ts';

export interface JudgeOptions extends Needs<'clock' | 'alarms' | 'metrics'> {
	readonly observe: () => Situation & Pick<Standing, 'inRoster' | 'synced'>;
	/** How long a member counts as starting. */
	readonly startMs: () => number;
}

export class Judge implements Verdicts {
	readonly #options: JudgeOptions;
	readonly #plan: PlanWatch;
	#verdicts: readonly Verdict[] = [];
	#head = { epoch: Number.NaN, atMs: 0 };
	#severities = new Map<string, Severity>();
	/** By miner: since when its verdict is unknown, and since when for another cause than a pending proof. */
	#blind = new Map<string, { readonly sinceMs: number; readonly stuckMs: number | undefined }>();

	constructor(options: JudgeOptions) {
		this.#options = options;
		this.#plan = new PlanWatch(options, options.startMs);
	}

	decide(): readonly Verdict[] {
		const situation = this.#options.observe();
		const { inRoster, synced, epoch, epochMs } = situation;
		const now = this.#options.clock.now();
		if (epoch !== this.#head.epoch) this.#head = { epoch, atMs: now };
		this.#plan.update(situation, inRoster && synced);
		const decisions = situation.miners.map((miner) =>
			decide(situation, miner, {
				inRoster,
				synced,
				stalledEpochs: Math.floor((now - this.#head.atMs) / epochMs),
				planDoubt: this.#plan.doubtOf(miner),
				fitsWithReserve: this.#plan.fitsWithReserve(miner),
			}),
		);
		this.#rate(decisions);
		this.#watchUnknown(decisions, situation.epochMs);
		const previous = this.#verdicts;
		this.#verdicts = decisions.map(({ verdict }) => verdict);
		for (const miner of new Set([...previous, ...this.#verdicts].map((verdict) => verdict.miner)))
			this.#setGauges(miner);
		return this.#verdicts;
	}

	list(): readonly Verdict[] {
		return this.#verdicts;
	}

	severityOf(incident: string): Severity | undefined {
		return this.#severities.get(incident);
	}

	/** A fault keeps its rating while a miner's path is unknown, so that a restart elsewhere notifies nobody. */
	#rate(decisions: readonly Decision[]): void {
		const ratings = Map.groupBy(
			decisions.flatMap(({ severities }) => [...severities]),
			([id]) => id,
		);
		const severities = new Map<string, Severity>();
		for (const [id, entries] of ratings) {
			const has = (wanted: Severity | null): boolean => entries.some(([, severity]) => severity === wanted);
			const severity = has('critical') ? 'critical' : has(null) ? this.#severities.get(id) : 'warning';
			if (severity !== undefined) severities.set(id, severity);
		}
		this.#severities = severities;
	}

	#watchUnknown(decisions: readonly Decision[], epochMs: number): void {
		const { clock, alarms } = this.#options;
		const now = clock.now();
		const blind = decisions.flatMap(({ verdict, isBlind }) => (isBlind ? verdict : []));
		this.#blind = new Map(
			blind.map(({ miner, cause }) => {
				const { sinceMs = now, stuckMs = now } = this.#blind.get(miner) ?? {};
				return [miner, { sinceMs, stuckMs: cause === 'proof-pending' ? undefined : stuckMs }];
			}),
		);
		const hasLasted = (fromMs: number | undefined, epochs: number): boolean =>
			now - (fromMs ?? now) >= Math.max(limits.unknownAlarmMs, epochs * epochMs);
		const overdue = blind
			.filter(({ miner }) => {
				const { sinceMs, stuckMs } = this.#blind.get(miner) ?? {};
				return hasLasted(stuckMs, limits.unknownAlarmEpochs) || hasLasted(sinceMs, limits.proofPendingEpochs);
			})
			.map(({ miner, reason, advice }): [string, AlarmFacts] => [
				miner,
				{ miner, reason, advice: advice ?? 'Run `poster-node status`.' },
			]);
		alarms.replace('verdict-unknown', new Map(overdue));
	}

	/** The gauges of a removed miner drop to 0. */
	#setGauges(miner: string): void {
		const { metrics } = this.#options;
		const verdict = this.#verdicts.find((one) => one.miner === miner);
		for (const state of VERDICT_STATES)
			metrics.gauge('poster_miner_verdict', Number(verdict?.state === state), { miner, state });
		const ageMs = verdict === undefined ? 0 : (verdict.evidenceAgeMs ?? Infinity);
		metrics.gauge('poster_miner_evidence_age_seconds', ageMs / 1000, { miner });
	}
}
