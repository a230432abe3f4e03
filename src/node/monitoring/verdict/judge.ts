/** The third stage of monitoring: from the mesh's incidents to the miners' verdicts, and to what each incident means. */

import { type Alarm, alarmOf, type Facts } from '../../../domain/alarms.ts';
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import { explain } from '../alarms/causes.ts';
import type { Delays } from '../alarms/delays.ts';
import { incidentsOf, keepStarts } from '../alarms/describe.ts';
import { type Incident, mergeIncidents } from '../alarms/incident.ts';
import { withGrace } from '../alarms/urgency.ts';
import { VERDICT_STATES, type Verdict } from './api.ts';
import { type Decision, decide, type Stakes, type Standing } from './decide.ts';
import type { Situation } from './path/situation.ts';
import { PlanWatch } from './plan-watch.ts';
import { rate, withOpenAlarms } from './rating.ts';

/** Delay of `verdict-unknown` for a slot's first proof, which waits for a gap in real work and can take 80 epochs. */
export const PROOF_PENDING_EPOCHS = 240;

export interface Judgment {
	/** One for each miner in the roster. */
	readonly verdicts: readonly Verdict[];
	/** Each has the severity that the verdicts give it, and names its cause. */
	readonly incidents: readonly Incident[];
	/** What these incidents alone put at stake for the miner. */
	readonly stakesOf: (miner: string, incidents: readonly Incident[]) => Stakes | undefined;
}

export class Judge {
	readonly #ports: Needs<'clock' | 'alarms' | 'metrics'>;
	readonly #plan = new PlanWatch();
	#last: Judgment = { verdicts: [], incidents: [], stakesOf: () => undefined };
	#head = { epoch: Number.NaN, atMs: 0 };
	/** By miner: since when its verdict is unknown, and since when for another cause than a pending proof. */
	#blind = new Map<string, { readonly sinceMs: number; readonly stuckMs: number | undefined }>();

	constructor(ports: Needs<'clock' | 'alarms' | 'metrics'>) {
		this.#ports = ports;
	}

	judge(situation: Situation & Pick<Standing, 'inRoster' | 'synced'>, delays: Delays): Judgment {
		const { inRoster, synced, epoch, epochMs } = situation;
		const [now, last] = [this.#ports.clock.now(), this.#last];
		if (epoch !== this.#head.epoch) this.#head = { epoch, atMs: now };
		const misfits = this.#plan.update(situation, now, inRoster && synced, delays.startMs);
		const reported = [...situation.incidents, ...this.#raise('plan-does-not-fit', misfits, situation)];
		// Only a verdict can tell that a fault reaches beyond its own place, so the last one stands in.
		const before = new Map(last.incidents.map((incident) => [incident.id, incident]));
		const unrated = reported.map((incident): Incident => {
			const { endangers = [], stops } = before.get(incident.id) ?? {};
			return { ...incident, endangers, stops };
		});
		const placed = { ...situation, incidents: explain(unrated, delays) };
		const decisions = situation.miners.map((miner) =>
			decide(placed, miner, {
				inRoster,
				synced,
				stalledEpochs: Math.floor((now - this.#head.atMs) / epochMs),
				planDoubt: this.#plan.doubtOf(miner),
				fitsWithReserve: this.#plan.fitsWithReserve(miner),
			}),
		);
		const blind = this.#raise('verdict-unknown', this.#overdue(decisions, now, epochMs), situation);
		const rated = mergeIncidents([...rate(reported, decisions, last.incidents), ...blind]);
		const incidents = explain(
			rated.map((one) => withGrace(one, situation.wallMs, delays)),
			delays,
		);
		const verdicts = decisions.map(({ verdict }) => withOpenAlarms(verdict, incidents));
		const stakesOf: Judgment['stakesOf'] = (miner, some) =>
			decisions.find(({ verdict }) => verdict.miner === miner)?.stakesOf(some.map(({ id }) => id));
		this.#last = { verdicts, incidents, stakesOf };
		for (const miner of new Set([...last.verdicts, ...verdicts].map((verdict) => verdict.miner)))
			this.#setGauges(miner);
		return this.#last;
	}

	/** These alarms join the incidents here. The node's table of alarms only reports them. */
	#raise<C extends 'plan-does-not-fit' | 'verdict-unknown'>(
		code: C,
		byMiner: ReadonlyMap<string, Facts<C>>,
		{ members, wallMs }: Situation,
	): readonly Incident[] {
		this.#ports.alarms.replace(code, byMiner);
		const alarms = [...byMiner].map(([miner, facts]): Alarm => alarmOf(code, miner, facts));
		const reporter = members.find(({ self }) => self)?.name ?? 'this node';
		return keepStarts(incidentsOf(alarms, reporter, String, wallMs), this.#last.incidents);
	}

	#overdue(
		decisions: readonly Decision[],
		now: number,
		epochMs: number,
	): ReadonlyMap<string, Facts<'verdict-unknown'>> {
		const blind = decisions.flatMap(({ verdict: { miner }, blindness }) => (blindness ? { ...blindness, miner } : []));
		this.#blind = new Map(
			blind.map(({ miner, doubt }) => {
				const { sinceMs = now, stuckMs = now } = this.#blind.get(miner) ?? {};
				return [miner, { sinceMs, stuckMs: doubt === 'proof-pending' ? undefined : stuckMs }];
			}),
		);
		const hasLasted = (fromMs: number | undefined, epochs: number): boolean =>
			now - (fromMs ?? now) >= Math.max(limits.unknownAlarmMs, epochs * epochMs);
		const overdue = blind.filter(({ miner }) => {
			const { sinceMs, stuckMs } = this.#blind.get(miner) ?? {};
			return hasLasted(stuckMs, limits.unknownAlarmEpochs) || hasLasted(sinceMs, PROOF_PENDING_EPOCHS);
		});
		return new Map(overdue.map(({ miner, reason, advice }) => [miner, { miner, reason, advice: advice ?? '' }]));
	}

	/** The gauges of a removed miner drop to 0. */
	#setGauges(miner: string): void {
		const { metrics } = this.#ports;
		const verdict = this.#last.verdicts.find((one) => one.miner === miner);
		for (const state of VERDICT_STATES)
			metrics.gauge('poster_miner_verdict', Number(verdict?.state === state), { miner, state });
		const ageMs = verdict === undefined ? 0 : (verdict.evidenceAgeMs ?? Infinity);
		metrics.gauge('poster_miner_evidence_age_seconds', ageMs / 1000, { miner });
	}
}
