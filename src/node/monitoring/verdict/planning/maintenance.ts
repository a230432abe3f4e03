/**
 * Answers `maintenance`: when can a machine, the miner software or a full node be down? It takes four steps:
 *
 * 1. subject.ts finds all that stops together with that part.
 * 2. `findNeeds` forecasts the deadlines with and without it, and finds when each one needs it.
 * 3. gaps.ts lists the times between those needs. The first that is long enough is the answer.
 * 4. `notesOf` and `muteCodesOf` add what else the operator must know, and which alarms to mute.
 *
 * Invariant: an interval begins now only on facts, such as a finished or landed proof. A later start is an estimate.
 *
 * Example: it is epoch 900, and store-1 has the only copy of sectors that lotus-miner reads at 981. The first gap runs
 * from now to 979, which is 39.5 minutes. A request for 30 minutes gets that gap. One for 60 must wait until those
 * proofs have landed.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import type { Code } from '../../../../domain/monitoring/alarms.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { listText, minersText } from '../../../../text/lists.ts';
import type { Member } from '../../observations/members/members.ts';
import type { DeadlineSummary, MinerSummary } from '../../observations/sectors/api.ts';
import { sectorsLostWithMachine, soleSectors } from '../../observations/sectors/reports/holders.ts';
import { WINNING } from '../path/miner-path.ts';
import { isUnfollowed, type Situation } from '../path/situation.ts';
import { canStartSafely, machinesOf } from '../software-machines.ts';
import { type Absence, NO_ABSENCE } from './absence.ts';
import { Forecast, RESUME_EPOCHS } from './forecast.ts';
import { type Gap, gapsBetween } from './gaps.ts';
import { isCausedByAbsence, type Need, needsOf } from './needs.ts';
import { collectInBatches, outlooksOf, sectorsOf, unfollowedProblems, type WindowOutlook } from './outlook.ts';
import { type PlannedPath, seriousAlarms } from './planned-path.ts';
import type { Problem } from './problems.ts';
import { findTarget, type Target, type TargetRequest } from './subject.ts';
import { requireDeadlines, type Window, windowsOf } from './windows.ts';

export interface Interval {
	/** Zero means now. */
	readonly startInMs: number;
	readonly startWallMs: number;
	/** This and `endedBy` are null if no deadline needs the part again. */
	readonly endWallMs: number | null;
	readonly endedBy: { readonly miner: string; readonly deadline: number } | null;
}

export interface MaintenanceReport {
	/** The member's name. For another part, its address or `all`. */
	readonly node: string;
	readonly part: Target['part'];
	readonly minutes: number;
	/** The first interval that is long enough. */
	readonly interval: Interval | null;
	/** The longest interval, if none is long enough. */
	readonly longest: Interval | null;
	/** What goes wrong without the part at other times. */
	readonly problems: readonly Problem[];
	/** Sectors that only this member serves. WinningPoSt can challenge them in any epoch. */
	readonly soleSectors: number;
	/** Faulty sectors that are declared recovered or have a usable copy. Their deadlines count as due. */
	readonly awaitingRecovery: number;
	/** The miners that need the part and are proven on request, which can come at any time. */
	readonly attached: readonly string[];
	/** Other members that are down or draining. */
	readonly down: readonly string[];
	/** Alarms that are critical or that keep a member from being counted. */
	readonly alarms: readonly string[];
	/** Sentences about blocks, the order of a restart, and what the mesh does not know. */
	readonly notes: readonly string[];
	/** The alarms that can page during the downtime, although the member itself is muted. */
	readonly muteCodes: readonly Code[];
	/**
	 * The mutes last for the minutes that were asked for, and until the checks have seen the part again. If they covered
	 * the whole interval, a machine that fails to boot would page only when no repair can save the deadline.
	 */
	readonly muteMs: number;
}

const MINUTE_MS = 60_000;
/** Two proving periods show every gap between two deadlines in full. */
const PERIODS = 2;

export async function maintenance(
	clock: Pick<Clock, 'nextTurn'>,
	situation: Situation,
	request: TargetRequest & { readonly minutes: number },
): Promise<MaintenanceReport> {
	const { epoch, epochMs, summaries } = situation;
	const { minutes } = request;
	const { part, name, absence, miners } = findTarget(situation, request);
	const unfollowed = situation.miners.filter((miner) => isUnfollowed(situation, miner));
	requireDeadlines(situation, unfollowed);
	const windows = windowsOf(situation, PERIODS)
		.map((window) => withRecovery(window, epoch))
		.filter(({ partitions }) => partitions > 0);
	const forecast = new Forecast(situation, absence, windows);
	const needs = await findNeeds(clock, forecast, miners);
	// The mesh does not know the deadlines of a miner that no chain node follows. If such a miner needs the part, it may
	// do so at any time.
	const alwaysNeeding = unfollowed
		.filter((miner) => miners.includes(miner))
		.map(forecast.pathOf)
		.map((path) => ({ path, problems: unfollowedProblems(path).filter((one) => isCausedByAbsence(path, one)) }))
		.filter(({ problems }) => problems.length > 0);

	// The gap after the last need has no end. That is false if a need lies ahead, because it comes back every day.
	const isNeededDaily = needs.some(({ window }) => window.challenge > epoch);
	const isRealGap = ({ end }: Gap): boolean => end < Infinity || !isNeededDaily;
	const gaps = alwaysNeeding.length > 0 ? [] : gapsBetween(epoch, needs).filter(isRealGap);
	const lengthMs = ({ start, end }: Gap): number => (end - start) * epochMs;
	const first = gaps.find((gap) => lengthMs(gap) >= minutes * MINUTE_MS);
	const longest = first === undefined ? gaps.sort((a, b) => lengthMs(b) - lengthMs(a))[0] : undefined;
	const problems = [...needs.map((need) => need.problem), ...alwaysNeeding.flatMap((one) => one.problems)];
	return {
		node: name,
		part,
		minutes,
		interval: intervalOf(situation, first),
		longest: intervalOf(situation, longest),
		down: situation.members.flatMap((other) =>
			absence.members.includes(other) || other.state === 'up' ? [] : other.name,
		),
		alarms: seriousAlarms(situation.incidents),
		problems: [...new Set(problems)],
		soleSectors: summaries.reduce((sum, summary) => sum + soleSectorsOf(summary, absence), 0),
		awaitingRecovery: summaries.reduce((sum, summary) => sum + summary.recovering + recoverableSectors(summary), 0),
		attached: alwaysNeeding.map(({ path }) => path.address),
		notes: notesOf(forecast, miners, needs, (first ?? longest)?.endedBy),
		muteCodes: muteCodesOf(forecast, miners),
		muteMs: minutes * MINUTE_MS + RESUME_EPOCHS * epochMs,
	};
}

async function findNeeds(
	clock: Pick<Clock, 'nextTurn'>,
	forecast: Forecast,
	miners: readonly ActorId[],
): Promise<readonly Need[]> {
	const { situation, windows } = forecast;
	const withPart = await collectInBatches(clock, outlooksOf(new Forecast(situation, NO_ABSENCE, windows)));
	const byWindow = outlooksOf(forecast).map((withoutPart, i) =>
		miners.includes(withoutPart.window.miner) ? needsOf(forecast, withoutPart, withPart[i] as WindowOutlook) : [],
	);
	return (await collectInBatches(clock, byWindow)).flat().map((need) => {
		const lastEpoch = Math.min(need.lastEpoch, recoveryEpoch(need.window, situation.epoch));
		return { ...need, lastEpoch };
	});
}

function intervalOf({ epoch, epochMs, wallMs }: Situation, gap: Gap | undefined): Interval | null {
	if (gap === undefined) return null;
	const startInMs = (gap.start - epoch) * epochMs;
	const start = { startInMs, startWallMs: wallMs + startInMs };
	if (gap.endedBy === undefined) return { ...start, endWallMs: null, endedBy: null };
	const { miner, summary } = gap.endedBy.window;
	const endedBy = { miner: minerAddress(miner), deadline: summary.index };
	return { ...start, endWallMs: wallMs + (gap.end - epoch) * epochMs, endedBy };
}

function soleSectorsOf(summary: MinerSummary, { members, hasDisks }: Absence): number {
	return sectorsOf(summary, members, hasDisks ? sectorsLostWithMachine : soleSectors);
}

function notesOf(
	forecast: Forecast,
	miners: readonly ActorId[],
	needs: readonly Need[],
	endedBy?: Need,
): readonly string[] {
	const notes = [...forecast.unknowns()];
	const others = forecast.absence.members.slice(1).map(({ name }) => name);
	if (others.length > 0)
		notes.push(`The same machine also runs ${listText(others, 'members')}. Mute and stop every node on it.`);
	const paths = miners.map(forecast.pathOf);
	const affected = paths.filter(losesBlocks).map(({ address }) => address);
	if (affected.length > 0) notes.push(`${minersText(affected)} may lose a block that is won during the downtime.`);
	if (needs.some(({ step, window }) => step === 'start' && forecast.situation.modeOf(window.miner) === 'active'))
		notes.push(
			'This assumes that your miner software may send proofs too. `poster-node mode` says whether the take-over is finished.',
		);
	if (paths.some(needsRestartOrder))
		notes.push(
			'Stop the machines that make WindowPoSt first, and start them last. They skip the sectors of a machine that is down.',
		);
	if (paths.some(hasNoSafeOrder))
		notes.push(
			'All machines of your miner software must be running again by the end of the interval. A later start can skip sectors, in any order.',
		);
	if (endedBy?.step === 'software' || endedBy?.step === 'running-software') {
		const { window } = endedBy;
		const provesItself = forecast.pathOf(window.miner).requesters().length === 0;
		if (provesItself && !forecast.software.isKnown(window))
			notes.push(
				'The mesh has not yet timed your miner software on a deadline of this size, so the interval ends before the opening.',
			);
	}
	return notes;
}

/** True if the whole program stops, and its provers read sectors from its other machines. */
function needsRestartOrder({ situation, miner, absence }: PlannedPath): boolean {
	if (!absence.software(miner).isStopped) return false;
	const machines = machinesOf(situation, miner);
	const hasSeveral = new Set(machines.map(({ address }) => address)).size > 1;
	return hasSeveral && machines.some(({ stores }) => stores?.length);
}

function hasNoSafeOrder({ situation, miner, absence }: PlannedPath): boolean {
	return absence.software(miner).losesAllProvers && !canStartSafely(situation, miner);
}

/** The mute of a code also hides other machines' faults, so a code that would only warn is left out. */
function muteCodesOf({ absence, pathOf }: Forecast, miners: readonly ActorId[]): readonly Code[] {
	const { members, withoutFullNode, software } = absence;
	const stopped = miners.filter((miner) => software(miner).losesAllProvers || software(miner).losesFullNode);
	// If the sectors' storage node is down too, the alarm blames that member.
	const skipsSectors =
		!members.some(({ roles }) => roles.includes('storage')) &&
		miners.some((miner) => software(miner).skippedSectors > 0);
	const codes: Code[] = [];
	if (stopped.length > 0 || skipsSectors) codes.push('miner-software-down');
	// An adapter that Damocles does not use yet has only a warning, but it also pages when the manager stops.
	const hasAdapter = (path: PlannedPath): boolean => path.attached().length > 0 || path.faults('adapter').length > 0;
	if (stopped.some((miner) => hasAdapter(pathOf(miner)))) codes.push('adapter-disconnected');
	// A full node returns with its old head, and lags until it has synced.
	if (withoutFullNode.some((other) => !members.includes(other))) codes.push('chain-lost', 'chain-stalled');
	return codes;
}

/** True if WinningPoSt needs the absent part, unless `soleSectors` says so already. */
function losesBlocks(path: PlannedPath): boolean {
	const { absence, miner, situation, summary } = path;
	if (summary !== undefined && soleSectorsOf(summary, absence) > 0) return false;
	const { losesProver, losesFullNode, skippedSectors } = absence.software(miner);
	if (losesProver || losesFullNode || skippedSectors > 0) return true;
	const losesLastOf = (members: readonly Member[]): boolean =>
		members.some((one) => absence.members.includes(one)) &&
		members.every((one) => absence.members.includes(one) || one.state !== 'up');
	// Software that can get its WinningPoSt only from the mesh needs one prover for that, and one adapter.
	const dependent = path.attached().filter(({ needsWindow, provesItself }) => !needsWindow && !provesItself);
	if (dependent.length === 0) return false;
	const provers = situation.members.filter((member) => path.rehearsedSlots(member).includes(WINNING));
	return losesLastOf(provers) || dependent.some(({ adapters }) => losesLastOf(adapters.map(({ member }) => member)));
}

/** Faulty sectors that have a usable copy and are not declared recovered yet. */
function recoverableSectors(summary: DeadlineSummary | MinerSummary): number {
	const { faulty, recovering, noHolder, atRisk, arriving = 0 } = summary;
	// A sector without a holder is at risk, arriving, or faulty already.
	const faultyWithoutCopy = noHolder - atRisk - arriving;
	return Math.max(0, faulty - recovering - faultyWithoutCopy);
}

/**
 * Faulty sectors with a usable copy are checked and declared in the challenge window before the fault cutoff. This is
 * the last epoch before that work, or Infinity if the window has none ahead.
 */
function recoveryEpoch({ summary, open, close }: Window, epoch: number): number {
	// The summary may describe an earlier occurrence of this deadline, so its cutoff is shifted to this one.
	const faultCutoff = summary.faultCutoff + close - summary.close;
	if (recoverableSectors(summary) === 0 || faultCutoff <= epoch) return Infinity;
	return faultCutoff - (close - open) - 1;
}

/** Recovered sectors must be proven, so their deadline may get more partitions. */
function withRecovery(window: Window, epoch: number): Window {
	if (recoveryEpoch(window, epoch) === Infinity) return window;
	const partitions = Math.min(window.summary.partitions, window.partitions + recoverableSectors(window.summary));
	return { ...window, partitions, missingProofs: partitions };
}
