/**
 * The third stage of monitoring. It decides every miner's verdict, and then rates each incident by its effect on the
 * miners. It also raises the two alarms that need a verdict: `plan-does-not-fit` and `verdict-unknown`.
 *
 * Invariant: the verdicts and the severities of one judgment come from the same snapshot, so they agree.
 *
 * Example: the only prover of f01000 stops reporting rehearsals, and no alarm says why. Its evidence expires at epoch
 * 1000, and the verdict becomes unknown. If that lasts, `verdict-unknown` is raised at epoch 1040.
 */

import { limits } from '../../../domain/limits.ts';
import { type Alarm, alarmOf, type Facts } from '../../../domain/monitoring/alarms.ts';
import type { Needs } from '../../base/node-base.ts';
import { explain } from '../alarms/causes.ts';
import type { Delays } from '../alarms/delays.ts';
import { incidentsOf, keepStarts } from '../alarms/describe.ts';
import { type Incident, mergeIncidents } from '../alarms/incident.ts';
import type { MeshAlarmsOptions } from '../alarms/mesh-alarms.ts';
import { withGrace } from '../alarms/urgency.ts';
import { VERDICT_STATES, type Verdict } from './api.ts';
import { type Decision, type DecisionContext, decide } from './decide.ts';
import { withoutJoiningMembers } from './joining-members.ts';
import type { Situation } from './path/situation.ts';
import { PlanWatch } from './plan-watch.ts';
import { rate, withOpenAlarms } from './rating.ts';
import { withSharedMachines } from './shared-machines.ts';
import type { Stakes } from './stakes.ts';

/**
 * A slot's first proof waits for a gap in real work, and can take 80 epochs. So `verdict-unknown` waits this long if
 * that proof is all that is missing.
 */
export const PROOF_PENDING_EPOCHS = 240;

export interface Judgment {
	/** One for each miner in the roster. */
	readonly verdicts: readonly Verdict[];
	/** Each has the severity that the verdicts give it, and names its cause. */
	readonly incidents: readonly Incident[];
	/** What these incidents alone put at stake for the miner. */
	readonly stakesOf: (miner: string, incidents: readonly Incident[]) => Stakes | undefined;
}

export type OpenIncident = Pick<Incident, 'id' | 'code' | 'subject' | 'sinceWallMs'>;

type JudgePorts = Needs<'clock' | 'alarms' | 'metrics'> & Pick<MeshAlarmsOptions, 'earlierStarts'>;

interface UnknownSince {
	/** When the miner began to lack evidence, for any cause. */
	readonly sinceMs: number;
	/** Since when the cause is something other than a slot's pending proof. Undefined while it is that proof. */
	readonly otherCauseSinceMs: number | undefined;
}

export class Judge {
	readonly #ports: JudgePorts;
	readonly #plan = new PlanWatch();
	/** The previous judgment. Each call of `judge` reads it and then replaces it. */
	#last: Judgment = { verdicts: [], incidents: [], stakesOf: () => undefined };
	/** The current epoch, and when we first saw it. Its age tells how far the chain has moved without us. */
	#lastEpoch = { epoch: Number.NaN, atMs: 0 };
	/** By miner address. An entry is dropped by the first judgment in which the miner has no `missingEvidence`. */
	#unknownSince = new Map<string, UnknownSince>();
	/** After a rest, the incidents that were open elsewhere. The next judgment takes their starts. */
	#inherited: readonly OpenIncident[] = [];

	constructor(ports: JudgePorts) {
		this.#ports = ports;
	}

	/** Call this after a rest. An alarm that is open on a chain node has already waited there, and does not wait again. */
	resume(open: readonly OpenIncident[]): void {
		const minersWith = (code: string): string[] => open.filter((one) => one.code === code).map((one) => one.subject);
		const longAgo = { sinceMs: -Infinity, otherCauseSinceMs: -Infinity };
		this.#unknownSince = new Map(minersWith('verdict-unknown').map((miner) => [miner, longAgo]));
		this.#plan.resume(minersWith('plan-does-not-fit'));
		this.#inherited = open;
	}

	/** After a restart, the plan's alarm waits for its delay again. Its absence until then shows no repair. */
	willRaiseAgain({ code, subject }: Incident): boolean {
		return code === 'plan-does-not-fit' && this.#plan.hasMisfit(subject);
	}

	judge(observed: Situation & Pick<DecisionContext, 'inRoster' | 'synced'>, delays: Delays): Judgment {
		const { inRoster, synced, epoch, epochMs } = observed;
		// A flapping fault stays listed while it is absent, but the verdicts describe the present.
		const paused = observed.incidents.filter(({ isPaused }) => isPaused);
		const present = observed.incidents.filter(({ isPaused }) => !isPaused);
		const situation = withoutJoiningMembers({ ...observed, incidents: present });
		const now = this.#ports.clock.now();
		const last = this.#last;
		if (epoch !== this.#lastEpoch.epoch) this.#lastEpoch = { epoch, atMs: now };
		// A misfit is a coming deadline that the mesh would not prove in time.
		const misfits = this.#plan.update(situation, now, inRoster && synced, delays.startMs);
		const planAlarms = this.#raise('plan-does-not-fit', misfits, situation);
		const reported = [...withSharedMachines(situation, delays), ...planAlarms];

		// The verdicts need the incidents linked to their causes. But those links depend on which miners a fault
		// endangers, which only a verdict can tell. So we link them with the previous ratings first, and again below with
		// the new ones.
		const previous = new Map(last.incidents.map((incident) => [incident.id, incident]));
		const withOldRatings = reported.map((incident): Incident => {
			const { endangers = [], slows = [], stops } = previous.get(incident.id) ?? {};
			return { ...incident, endangers, slows, stops };
		});
		const linked = { ...situation, incidents: explain(withOldRatings, delays, last.incidents) };
		const decisions = situation.miners.map((miner) =>
			decide(linked, miner, {
				inRoster,
				synced,
				stalledEpochs: Math.floor((now - this.#lastEpoch.atMs) / epochMs),
				planDoubt: this.#plan.doubtOf(miner),
				fitsWithReserve: this.#plan.fitsWithReserve(miner),
			}),
		);
		const unknownAlarms = this.#raise('verdict-unknown', this.#unknownTooLong(decisions, now, epochMs), situation);

		// A paused fault keeps the list of miners that it stopped. Otherwise each of its returns would look like new harm,
		// which the last page or ack does not cover.
		const stillPaused = paused.map((one): Incident => ({ ...one, stops: previous.get(one.id)?.stops ?? [] }));
		const rated = mergeIncidents([...rate(reported, decisions, last.incidents), ...unknownAlarms, ...stillPaused]);
		// Mark the incidents that may be only a restart, so that their notification waits.
		const graced = rated.map((one) => withGrace(one, situation.wallMs, delays));
		const incidents = explain(graced, delays, last.incidents);
		const verdicts = decisions.map((decision) => withOpenAlarms(decision, incidents));
		const stakesOf: Judgment['stakesOf'] = (miner, some) =>
			decisions.find(({ verdict }) => verdict.miner === miner)?.stakesOf(some.map(({ id }) => id));
		this.#last = { verdicts, incidents, stakesOf };
		this.#inherited = [];
		for (const miner of new Set([...last.verdicts, ...verdicts].map((verdict) => verdict.miner)))
			this.#setGauges(miner);
		return this.#last;
	}

	/**
	 * Raises the alarms and returns them as incidents. The earlier stage does not turn these two codes into incidents, so
	 * the node's table of alarms only reports them.
	 */
	#raise<C extends 'plan-does-not-fit' | 'verdict-unknown'>(
		code: C,
		byMiner: ReadonlyMap<string, Facts<C>>,
		{ members, wallMs }: Situation,
	): readonly Incident[] {
		this.#ports.alarms.replace(code, byMiner);
		const alarms = [...byMiner].map(([miner, facts]): Alarm => alarmOf(code, miner, facts));
		const reporter = members.find(({ self }) => self)?.name ?? 'this node';
		const starts = [...this.#last.incidents, ...this.#inherited, ...(this.#ports.earlierStarts?.() ?? [])];
		return keepStarts(incidentsOf(alarms, reporter, String, wallMs), starts);
	}

	/** Updates `#unknownSince`, and returns an alarm for each miner that has lacked evidence for too long. */
	#unknownTooLong(
		decisions: readonly Decision[],
		now: number,
		epochMs: number,
	): ReadonlyMap<string, Facts<'verdict-unknown'>> {
		const hasLasted = (fromMs: number | undefined, epochs: number): boolean =>
			now - (fromMs ?? now) >= Math.max(limits.unknownAlarmMs, epochs * epochMs);
		const previous = this.#unknownSince;
		this.#unknownSince = new Map();
		const overdue = new Map<string, Facts<'verdict-unknown'>>();
		for (const { verdict, missingEvidence } of decisions) {
			if (missingEvidence === undefined) continue;
			const { miner } = verdict;
			const { doubt, reason, advice } = missingEvidence;
			const sinceMs = previous.get(miner)?.sinceMs ?? now;
			const otherCauseSinceMs = doubt === 'proof-pending' ? undefined : (previous.get(miner)?.otherCauseSinceMs ?? now);
			this.#unknownSince.set(miner, { sinceMs, otherCauseSinceMs });
			if (hasLasted(otherCauseSinceMs, limits.unknownAlarmEpochs) || hasLasted(sinceMs, PROOF_PENDING_EPOCHS))
				overdue.set(miner, { miner, reason, advice: advice ?? '' });
		}
		return overdue;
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
