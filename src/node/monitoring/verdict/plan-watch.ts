/** Keeps a plan of the coming deadlines at hand, and finds the misfits that last. */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { Facts } from '../../../domain/alarms.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { parseMiner } from '../../../input/values.ts';
import { countOf } from '../../../text/format.ts';
import { type Unknown, unknown } from './path/evidence.ts';
import { MinerPath } from './path/miner-path.ts';
import type { Situation } from './path/situation.ts';
import { type PlannedDeadline, plan } from './planning/plan.ts';
import { fixesOf, whyNot } from './planning/problems.ts';

/** A plan must not fit for both of these to raise `plan-does-not-fit`, so that the alarm of a cause comes first. */
export const PLAN_ALARM_EPOCHS = 6;
const PLAN_ALARM_MS = 6_000;
/**
 * How long the verdict reuses a plan while no member, incident or rehearsal changes. Unless a misfit could raise
 * the alarm, this is per two miners. At least one epoch.
 */
const PLAN_REUSE_MS = 10_000;

export class PlanWatch {
	#planned = { key: '', untilMs: 0, misfits: new Map<string, PlannedDeadline[]>(), onReserve: new Set<string>() };
	/** When each miner's plan stopped fitting, by address. */
	#sinceMs = new Map<string, number>();
	#raised = new Map<string, Facts<'plan-does-not-fit'>>();

	/** Returns the facts of `plan-does-not-fit`, by miner. A member counts as starting for `startMs`. */
	update(
		situation: Situation,
		now: number,
		synced: boolean,
		startMs: number,
	): ReadonlyMap<string, Facts<'plan-does-not-fit'>> {
		const misfits = this.#misfits(situation, now);
		const isSettled = synced && areMembersSettled(situation, startMs);
		const delayMs = Math.max(PLAN_ALARM_MS, PLAN_ALARM_EPOCHS * situation.epochMs);
		const sinceMs = new Map<string, number>();
		const raised = new Map<string, Facts<'plan-does-not-fit'>>();
		for (const [miner, deadlines] of misfits) {
			const certain = deadlines.filter((deadline) => !isUntimed(deadline) && !lacksOnlySectors(deadline));
			if (certain.length === 0) continue;
			const since = isSettled ? (this.#sinceMs.get(miner) ?? now) : now;
			sinceMs.set(miner, since);
			if (this.#raised.has(miner) || now - since >= delayMs) raised.set(miner, factsOf(situation, miner, certain));
		}
		this.#sinceMs = sinceMs;
		this.#raised = raised;
		return raised;
	}

	doubtOf(miner: ActorId): Unknown | undefined {
		const [first] = this.#planned.misfits.get(minerAddress(miner)) ?? [];
		if (first === undefined) return undefined;
		const advice = 'If this lasts, run `poster-node plan`.';
		if (isUntimed(first)) return unknown('proof-pending', 'The plan needs a prover that is not timed yet.', advice);
		const reason = `Deadline ${first.deadline} does not fit now (${whyNot(first)}). An alarm follows unless that ends shortly.`;
		return unknown('unconfirmed', reason, advice);
	}

	/** True if all the miner's deadlines fit, and some of them only with a reserve slot. */
	fitsWithReserve(miner: ActorId): boolean {
		const { onReserve, misfits } = this.#planned;
		return onReserve.has(minerAddress(miner)) && (misfits.get(minerAddress(miner)) ?? []).every(lacksOnlySectors);
	}

	/** A plan is reused for a while, unless a member, an incident or a rehearsal changes. */
	#misfits(situation: Situation, now: number): ReadonlyMap<string, readonly PlannedDeadline[]> {
		const { epoch, members, incidents, summaries } = situation;
		const miners = situation.miners.filter((miner) => epoch >= 0 && summaries.some(({ minerId }) => minerId === miner));
		const key = JSON.stringify([
			miners,
			miners.map((miner) => situation.modeOf(miner)),
			summaries.map(({ atRisk }) => atRisk),
			incidents.map(({ id }) => id),
			members.map(({ id, state, roles, slots, profile, record }) => [
				[state, roles, slots, profile?.startedWallMs, profile?.slots.length, record?.estimates.length],
				[profile?.reserves, profile?.adapters?.length],
				miners.map((miner) => situation.outcomes(id, miner).filter(({ passed }) => passed === false).length),
			]),
		]);
		if (key !== this.#planned.key || now >= this.#planned.untilMs) {
			const { deadlines } = plan({ ...situation, miners }, {});
			const misfits = Map.groupBy(
				deadlines.filter(({ fits }) => !fits),
				({ miner }) => miner,
			);
			const onReserve = new Set(
				deadlines.flatMap(({ miner, reservePartitions }) => (reservePartitions > 0 ? miner : [])),
			);
			const reuseMs = PLAN_REUSE_MS * (deadlines.every(lacksOnlySectors) ? Math.max(1, miners.length / 2) : 1);
			this.#planned = { key, untilMs: now + Math.max(reuseMs, situation.epochMs), misfits, onReserve };
		}
		return this.#planned.misfits;
	}
}

/** False while a member drains, restarts or has only just started. */
function areMembersSettled({ members, incidents, wallMs }: Situation, startMs: number): boolean {
	return members.every((member) => {
		if (incidents.some(({ code, node }) => code === 'member-down' && node === member.name)) return true;
		if (member.state !== 'up') return false;
		const uptimeMs = wallMs + (member.clockOffsetMs ?? 0) - (member.profile?.startedWallMs ?? -Infinity);
		return Math.abs(uptimeMs) >= startMs;
	});
}

/** A prover that has not timed its first proof may still make the deadline fit. */
function isUntimed({ untimedSlots, problems }: PlannedDeadline): boolean {
	return untimedSlots > 0 && problems.every((problem) => problem === 'no-prover' || problem === 'too-slow');
}

/** `sectors-at-risk` reports that. If the plan did too, one lost sector would hide a prover that gets too slow. */
function lacksOnlySectors({ problems }: PlannedDeadline): boolean {
	return problems.every((problem) => problem === 'sectors-lost');
}

/** A mesh that is too slow must not keep the deadlines from a program that has a prover of its own. */
function detachAdvice(situation: Situation, miner: string, misfits: readonly PlannedDeadline[]): readonly string[] {
	if (!misfits.some(({ problems }) => problems.includes('too-slow'))) return [];
	const callers = new MinerPath(situation, parseMiner(miner)).callers();
	return callers.flatMap(({ needsWindow, provesItself, program, adapters }) => {
		const nodes = adapters.map(({ member }) => member.name).join(', ');
		return needsWindow && provesItself
			? `Until then, detach the mesh if the prover of ${program.name} is on and faster: set lotus_worker.window = false on ${nodes}, and restart the node.`
			: [];
	});
}

function factsOf(situation: Situation, miner: string, misfits: readonly PlannedDeadline[]): Facts<'plan-does-not-fit'> {
	const { epoch, summaries } = situation;
	const first = misfits[0] as PlannedDeadline;
	const { deadlines = [], sectorSize = 0 } = summaries.find((summary) => summary.miner === miner) ?? {};
	const sectors = misfits.map(({ deadline }) => deadlines[deadline]?.active ?? 0);
	return {
		reason: `${countOf(misfits.length, 'deadline')} of ${miner} will not fit. Deadline ${first.deadline}: ${whyNot(first)}`,
		advice: [
			'Run `poster-node plan` for the figures.',
			...fixesOf(misfits),
			...detachAdvice(situation, miner, misfits),
		].join(' '),
		miner,
		...(first.slowStorage && { node: first.slowStorage.node, path: first.slowStorage.path }),
		deadline: first.deadline,
		count: misfits.length,
		powerBytes: sectors.reduce((a, b) => a + b) * sectorSize,
		epochsLeft: first.close - epoch,
	};
}
