/**
 * Answers `plan`: does each deadline of the next proving period fit, also after losing a member or adding sectors?
 *
 * Invariant: the report lists each deadline once, at its next challenge. Deadlines that are already being proven are
 * not listed, but their remaining proofs still occupy the slots.
 *
 * Example: a deadline has 4 partitions and 36 minutes. Two provers that need 10 minutes per proof finish after 20, so
 * it fits. With `--lose prover-2` it takes 40 minutes, and has the problem `too-slow`.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { MinerSummary } from '../../observations/sectors/api.ts';
import { isUnfollowed, type Situation } from '../path/situation.ts';
import { Forecast } from './forecast.ts';
import { lossOf } from './loss.ts';
import { outlooksOf, unfollowedProblems, type WindowOutlook } from './outlook.ts';
import { seriousAlarms } from './planned-path.ts';
import { type Misfit, type Problem, tightestFirst } from './problems.ts';
import { unknownMiner } from './subject.ts';
import { requireDeadlines, type Window, windowsOf } from './windows.ts';

export interface PlanRequest {
	/** A member's name or peer id, optionally followed by `/` and one of its slots. */
	readonly lose?: string | undefined;
	readonly addBytes?: number | undefined;
	/** The miner that grows. Defaults to the largest. */
	readonly miner?: string | undefined;
}

export interface PlannedDeadline extends Misfit {
	readonly miner: string;
	readonly deadline: number;
	readonly open: number;
	readonly close: number;
	readonly openInMs: number;
	readonly partitions: number;
	readonly slots: number;
	/** Slots that are not counted, because they have not timed a proof yet. */
	readonly untimedSlots: number;
	/** The partitions that only a reserve slot can take. */
	readonly reservePartitions: number;
	/** From the challenge to the last proof, including the wait for other deadlines. Null if nothing can be proven. */
	readonly neededMs: number | null;
	/** What remains before the safety margin. */
	readonly spareMs: number | null;
	readonly fits: boolean;
}

export interface PlanReport {
	readonly epoch: number;
	readonly fits: boolean;
	readonly lose: string | null;
	readonly add: { readonly miner: string; readonly bytes: number; readonly partitions: number } | null;
	/** Members that are not counted because they are down or draining. */
	readonly down: readonly string[];
	/** Alarms that are critical or that keep a member from being counted. */
	readonly alarms: readonly string[];
	/** Sentences about what the mesh does not know of the lost machine. */
	readonly notes: readonly string[];
	readonly tightest: PlannedDeadline | null;
	/** The next challenge of every deadline, by close. */
	readonly deadlines: readonly PlannedDeadline[];
	/** The miners that are proven on request, whose deadlines the mesh does not know. */
	readonly attached: readonly {
		readonly miner: string;
		readonly problems: readonly Problem[];
		/** Set if only reserve slots work for the miner. */
		readonly reserveOnly?: true;
	}[];
}

export function plan(current: Situation, { lose, addBytes, miner }: PlanRequest): PlanReport {
	const loss = lose === undefined ? undefined : lossOf(current, lose);
	const situation = loss?.situation ?? current;
	const { epoch, members } = situation;
	// Growth cannot be planned without the deadlines, so with `--add` every miner must have them.
	const unfollowed = addBytes === undefined ? situation.miners.filter((id) => isUnfollowed(situation, id)) : [];
	requireDeadlines(situation, unfollowed);
	const { windows, add } =
		addBytes === undefined ? { windows: windowsOf(situation), add: null } : grow(situation, addBytes, miner);
	const remaining = windows.map((window) => withoutAnswered(situation, window));
	const forecast = new Forecast(situation, loss?.absence, remaining);
	const coming = [...outlooksOf(forecast)].filter(({ window }) => window.challenge > epoch);
	const deadlines = coming.map((outlook) => plannedDeadline(forecast, outlook));
	const [tightest = null] = tightestFirst(deadlines);
	const down = members.filter(({ state }) => state !== 'up').map(({ name }) => name);
	const alarms = seriousAlarms(situation.incidents);
	const attached = unfollowed.map(forecast.pathOf).map((path) => ({
		miner: path.address,
		problems: unfollowedProblems(path),
		...(path.bestSlot() === 'reserve' && { reserveOnly: true as const }),
	}));
	const fits = (tightest?.fits ?? true) && attached.every(({ problems }) => problems.length === 0);
	const notes = forecast.unknowns();
	return { epoch, fits, lose: loss?.name ?? null, add, down, alarms, tightest, deadlines, attached, notes };
}

/** One row of the report. */
function plannedDeadline({ situation, pathOf }: Forecast, outlook: WindowOutlook): PlannedDeadline {
	const { epoch, epochMs } = situation;
	const { proving, endMs } = outlook;
	const { miner, summary, challenge, open, close, partitions } = outlook.window;
	// A miner that the mesh only watches needs none of its provers.
	const isOnlyWatched = pathOf(miner).isOnlyWatched();
	const problems = isOnlyWatched ? outlook.problems.filter((problem) => problem !== 'no-prover') : outlook.problems;
	return {
		miner: minerAddress(miner),
		deadline: summary.index,
		open,
		close,
		openInMs: (open - epoch) * epochMs,
		partitions,
		slots: proving.slots,
		untimedSlots: proving.untimedSlots,
		reservePartitions: proving.reserveProofs,
		neededMs: endMs === null || partitions === 0 ? null : endMs - (challenge - epoch) * epochMs,
		spareMs: outlook.spareMs,
		lostSectors: outlook.lostSectors,
		slowStorage: outlook.slowStorage,
		fits: problems.length === 0,
		problems,
	};
}

/**
 * Attached software may keep the mesh's proofs for minutes before they land. They need no slot any more, so they must not
 * delay the next deadline. The time left still counts them, because a restart or a rescue would need them again.
 */
function withoutAnswered(situation: Situation, window: Window): Window {
	const { miner, challenge, close, summary, missingProofs } = window;
	if (challenge > situation.epoch || situation.modeOf(miner) !== 'watch') return window;
	const unanswered = Math.max(0, summary.duePartitions - situation.requestsAnswered(miner, close));
	return { ...window, missingProofs: Math.min(missingProofs, unanswered) };
}

/** The windows after adding `bytes` of sectors to the miner `wanted`, or else to the largest miner. */
function grow(
	situation: Situation,
	bytes: number,
	wanted: string | undefined,
): Pick<PlanReport, 'add'> & { windows: readonly Window[] } {
	const growing = situation.summaries
		.toSorted((a, b) => b.live * b.sectorSize - a.live * a.sectorSize)
		.find(({ miner }) => wanted === undefined || miner === wanted);
	if (growing === undefined) throw unknownMiner(wanted ?? 'yet');
	// This ignores the free room in existing partitions, which errs on the safe side.
	const partitions = Math.ceil(bytes / growing.sectorSize / growing.partitionSectors);
	const added = spreadPartitions(growing, partitions);
	const windows = windowsOf(situation).map((window) => {
		const grows = window.miner === growing.minerId && window.challenge > situation.epoch;
		const more = grows ? (added.get(window.summary.index) ?? 0) : 0;
		return { ...window, partitions: window.partitions + more, missingProofs: window.missingProofs + more };
	});
	return { windows, add: { miner: growing.miner, bytes, partitions } };
}

/**
 * New partitions by deadline index. The miner actor fills the deadlines with the fewest live sectors first
 * (builtin-actors, `deadline_assignment.rs`).
 */
function spreadPartitions(
	{ deadlines, partitionSectors }: MinerSummary,
	partitions: number,
): ReadonlyMap<number, number> {
	const levels = deadlines.map(({ index, live }) => ({ index, level: Math.ceil(live / partitionSectors) }));
	let total = levels.reduce((sum, { level }) => sum + level, partitions);
	const added = new Map<number, number>();
	// From the fullest down, each deadline keeps its level or rises to the mean of those that remain.
	for (const { index, level } of levels.sort((a, b) => b.level - a.level || b.index - a.index)) {
		const raised = Math.max(level, Math.floor(total / (levels.length - added.size)));
		added.set(index, raised - level);
		total -= raised;
	}
	return added;
}
