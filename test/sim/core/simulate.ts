/** Runs one plan and returns its outcome. */

import { Bitfield } from '../../../src/domain/bitfield.ts';
import { sendsNothing } from '../../../src/domain/modes/mode.ts';
import { nameOf, type Slot, skipsOf } from './chain.ts';
import { type Double, FORBIDDEN_DOUBLES } from './doubles.ts';
import { judgeFees } from './fee-oracle.ts';
import { lateFilesOf } from './fee-plan.ts';
import { type Excuse, excuseFor, excuseForSkip } from './oracle.ts';
import type { Plan } from './plan.ts';
import { judgeRecoveries } from './recoveries.ts';
import { World } from './world.ts';

/** Plain data: it travels between processes. */
export interface Outcome {
	readonly seed: number;
	readonly items: number;
	/** Missed partitions that the oracle does not excuse. */
	readonly missed: readonly string[];
	readonly violations: readonly string[];
	readonly excusedBy: Readonly<Partial<Record<Excuse, number>>>;
	readonly gpuMs: { readonly total: number; readonly duplicate: number };
	readonly proofsStarted: number;
	readonly duplicateStarts: number;
	readonly recoveries: { readonly declared: number; readonly excused: number };
	/** Losses of power that sending plainly would have avoided. */
	readonly fees: { readonly avoidable: readonly string[] };
	/** Requests that got a proof, sectors reported as unreadable, and requests whose failure the oracle excuses. */
	readonly requests: { readonly answered: number; readonly reported: number; readonly excused: number };
	readonly paidTwice: number;
	readonly paidTwiceBy: Readonly<Partial<Record<Double, number>>>;
	/** Backups of slow leases that started while a partition was still unclaimed. */
	readonly earlyBackups: number;
}

export interface Run {
	readonly outcome: Outcome;
	readonly trace: readonly string[];
}

export function hasFailed({ missed, violations, fees }: Outcome): boolean {
	return missed.length + violations.length + fees.avoidable.length > 0;
}

export function simulate(plan: Plan, trace = false): Run {
	return runWorld(new World(plan, { trace }));
}

/** Like `simulate`, for a world that the caller also observes. */
export function runWorld(world: World): Run {
	try {
		world.run();
	} catch (error) {
		// The core threw: the run cannot go on, and nothing after it counts.
		const what =
			error instanceof Error ? `${error.message} ${error.stack?.split('\n')[1]?.trim() ?? ''}` : String(error);
		world.watch.violations.push(`the core failed: ${what}`);
		return { outcome: judge(world, true), trace: world.trace.lines };
	}
	world.watch.end();
	return { outcome: judge(world, false), trace: world.trace.lines };
}

function judge(world: World, broken: boolean): Outcome {
	const { plan, chain, watch } = world;
	const { metrics } = watch;
	const paidTwiceBy = watch.doubles.count();
	const recoveries = judgeRecoveries(world);
	const fees = judgeFees(world, broken ? [] : chain.slots);
	const missed: string[] = [];
	const excusedBy: Partial<Record<Excuse, number>> = {};
	for (const slot of broken ? [] : chain.slots) {
		const m = chain.miners.findIndex(({ miner }) => miner === slot.miner);
		for (const { partition } of sendsNothing(world.modes.get(slot.miner)?.mode) ? [] : slot.due) {
			if (chain.isPosted(slot, partition)) continue;
			const name = nameOf(slot, partition);
			const byFees = plan.fees === undefined ? null : 'fees';
			const excuse = fees.missed.includes(name) ? null : (excuseFor(plan, m, slot.deadline, partition) ?? byFees);
			if (excuse === null) missed.push(name);
			else excusedBy[excuse] = (excusedBy[excuse] ?? 0) + 1;
		}
	}
	return {
		seed: plan.seed,
		items: chain.slots.reduce((sum, { due }) => sum + due.length, 0),
		missed,
		violations: [
			...watch.violations,
			...(broken ? [] : [...needlessSkips(world), ...recoveries.violations, ...fees.violations]),
			...forbiddenDoubles(paidTwiceBy),
		],
		excusedBy,
		recoveries: recoveries.counts,
		fees: {
			avoidable: [...fees.missed.map((name) => `all of ${name}`), ...fees.skipped],
		},
		requests: world.callers.counts,
		gpuMs: metrics.gpuMs(),
		proofsStarted: metrics.proofsStarted,
		duplicateStarts: metrics.duplicateStarts,
		paidTwice: Object.values(paidTwiceBy).reduce((sum, count) => sum + count, 0),
		paidTwiceBy,
		earlyBackups: metrics.earlyBackups,
	};
}

function forbiddenDoubles(by: Partial<Record<Double, number>>): readonly string[] {
	return FORBIDDEN_DOUBLES.filter((kind) => by[kind] !== undefined).map(
		(kind) => `a partition is paid for twice (${kind})`,
	);
}

/** Sectors declared faulty although a holder was there all the time. */
function needlessSkips({ chain, plan }: World): readonly string[] {
	return chain.landed.flatMap(({ message, exitCode }) => {
		const slot: Slot | undefined = chain.slotOf(message);
		if (exitCode !== 0 || slot === undefined) return [];
		const m = chain.miners.findIndex(({ miner }) => miner === slot.miner);
		// The fee oracle judges the skips of sectors that were faulty or late.
		const judged = plan.fees?.lost.union(plan.fees.faulty).union(lateFilesOf(plan).sectors) ?? Bitfield.empty;
		return [...skipsOf(message).subtract(judged)].flatMap((sector) =>
			excuseForSkip(plan, m, slot.deadline, sector) === null ? [`skip of sector ${sector} whose holder was there`] : [],
		);
	});
}
