/**
 * Answers `maintenance`: when can this member be switched off? It forecasts the deadlines without the member, and
 * looks for a gap between those that would then fail.
 *
 * Invariant: an interval never overlaps a deadline that needs the member, from its challenge until its messages
 * should be confirmed.
 *
 * Example: it is epoch 900, and store-1 has the only copy of sectors whose challenge is at 980. The first gap runs
 * from now to 979, which is 39.5 minutes. A request for 30 minutes gets that gap. One for 60 must wait until after
 * that deadline.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { type Member, serves } from '../../observations/members/members.ts';
import type { DeadlineSummary, MinerSummary } from '../../observations/sectors/api.ts';
import { soleSectors } from '../../observations/sectors/holders.ts';
import { isUnfollowed, type Situation } from '../path/situation.ts';
import {
	attachedProblems,
	type Forecast,
	findMember,
	forecast,
	requireDeadlines,
	type Window,
	windowsOf,
} from './forecast.ts';
import { PlannedPath, seriousAlarms } from './planned-path.ts';
import { PROBLEMS, type Problem } from './problems.ts';

export interface Interval {
	/** Zero means now. */
	readonly startInMs: number;
	readonly startWallMs: number;
	/** This and `endedBy` are null if no deadline needs the member again. */
	readonly endWallMs: number | null;
	readonly endedBy: { readonly miner: string; readonly deadline: number } | null;
}

export interface MaintenanceReport {
	readonly node: string;
	readonly minutes: number;
	/** The first interval that is long enough. */
	readonly interval: Interval | null;
	/** The longest interval, if none is long enough. */
	readonly longest: Interval | null;
	/** What goes wrong without the member at other times. */
	readonly problems: readonly Problem[];
	/** Sectors that only this member serves. WinningPoSt can challenge them in any epoch. */
	readonly soleSectors: number;
	/** Faulty sectors that are declared recovered or have a usable copy. Their deadlines count as due. */
	readonly awaitingRecovery: number;
	/** The miners that need the member and are proven on request, which can come at any time. */
	readonly attached: readonly string[];
	/** Other members that are down or draining. */
	readonly down: readonly string[];
	/** Alarms that are critical or that keep a member from being counted. */
	readonly alarms: readonly string[];
}

/** A window that would have problems without the member. */
interface Need {
	readonly window: Window;
	/** When its proofs end with the member's help. Null if the member may be needed until the close. */
	readonly endMs: number | null;
	readonly problems: readonly Problem[];
}

const MINUTE_MS = 60_000;
/** The forecast yields to the event loop after this many windows. Each miner has 144. */
const WINDOWS_PER_TURN = 1024;

export async function maintenance(
	clock: Clock,
	situation: Situation,
	node: string,
	minutes: number,
): Promise<MaintenanceReport> {
	const { epoch, summaries } = situation;
	const member = findMember(situation, node);
	const onRequest = situation.miners.filter((miner) => isUnfollowed(situation, miner));
	requireDeadlines(situation, onRequest);
	const attached = onRequest
		.map((miner) => ({
			miner: minerAddress(miner),
			problems: attachedProblems(new PlannedPath(situation, miner, member)).filter((one) =>
				canSolve(member, one, miner),
			),
		}))
		.filter(({ problems }) => problems.length > 0);
	const windows = windowsOf(situation).map((window) => withRecovery(window, epoch));
	const without = await collectInTurns(clock, forecast(situation, windows, member));
	// A slow deadline may be the result of a backlog, so the member must help with the ones before it too.
	const backlog = backlogOf(without);
	const independent = new Set(situation.miners.filter((miner) => new PlannedPath(situation, miner).isIndependent()));
	const needs: readonly Need[] = (await collectInTurns(clock, forecast(situation, windows)))
		.map(({ window, endMs }, i) => ({
			window,
			// A miner that proves without the mesh needs only its disks, and may read them until the close.
			endMs: independent.has(window.miner) ? null : endMs,
			problems: problemsWithout(member, without[i] as Forecast, backlog.has(i)).filter(
				(problem) => !independent.has(window.miner) || PROBLEMS[problem].role === 'storage',
			),
		}))
		.filter(({ problems }) => problems.length > 0)
		.sort((a, b) => a.window.neededFrom - b.window.neededFrom);
	// If a miner with unknown deadlines needs the member, no time is safe.
	const gaps = attached.length > 0 ? [] : gapsBetween(situation, needs);
	const interval = gaps.find((gap) => lengthMs(gap) >= minutes * MINUTE_MS) ?? null;
	const [longest = null] = interval === null ? gaps.sort((a, b) => lengthMs(b) - lengthMs(a)) : [];
	return {
		node: member.name,
		minutes,
		interval,
		longest,
		down: situation.members.flatMap((other) => (other === member || other.state === 'up' ? [] : other.name)),
		alarms: seriousAlarms(situation.incidents),
		problems: [...new Set([...needs, ...attached].flatMap(({ problems }) => problems))],
		soleSectors: summaries.reduce((sum, summary) => sum + soleSectors(summary, member.name), 0),
		awaitingRecovery: summaries.reduce((sum, summary) => sum + summary.recovering + recoverableSectors(summary), 0),
		attached: attached.map(({ miner }) => miner),
	};
}

/** `needs` must be ordered by the epoch from which they need the member. */
function gapsBetween(situation: Situation, needs: readonly Need[]): Interval[] {
	const { epoch, epochMs, wallMs } = situation;
	const gaps: Interval[] = [];
	let startInMs = 0;
	for (const { window, endMs } of needs) {
		// The current epoch may be almost over.
		const endInMs = (window.neededFrom - epoch - 1) * epochMs;
		const endedBy = { miner: minerAddress(window.miner), deadline: window.summary.index };
		if (endInMs > startInMs)
			gaps.push({ startInMs, startWallMs: wallMs + startInMs, endWallMs: wallMs + endInMs, endedBy });
		startInMs = Math.max(startInMs, confirmedInMs(situation, window, endMs));
	}
	// If no future challenge needs the member, the last gap has no end.
	if (needs.every(({ window }) => window.challenge <= epoch)) {
		gaps.push({ startInMs, startWallMs: wallMs + startInMs, endWallMs: null, endedBy: null });
	}
	return gaps;
}

async function collectInTurns(clock: Clock, forecasts: Iterable<Forecast>): Promise<readonly Forecast[]> {
	const all: Forecast[] = [];
	for (const one of forecasts) {
		if (all.length % WINDOWS_PER_TURN === 0) await clock.nextTurn();
		all.push(one);
	}
	return all;
}

/** Faulty sectors that have a usable copy and are not declared recovered yet. */
function recoverableSectors({
	faulty,
	recovering,
	noHolder,
	atRisk,
	arriving = 0,
}: DeadlineSummary | MinerSummary): number {
	return Math.max(0, faulty - recovering - (noHolder - atRisk - arriving));
}

/**
 * Faulty sectors with a usable copy will be checked and declared before the fault cutoff, and then proven. So their
 * deadline may get more partitions, and it needs its members earlier.
 */
function withRecovery(window: Window, epoch: number): Window {
	const { summary, open, close } = window;
	const faultCutoff = summary.faultCutoff + close - summary.close;
	if (recoverableSectors(summary) === 0 || faultCutoff <= epoch) return window;
	const partitions = Math.min(summary.partitions, window.partitions + recoverableSectors(summary));
	// The last checks and the declaration fall into the challenge window before the cutoff.
	return { ...window, partitions, proofs: partitions, neededFrom: faultCutoff - (close - open) };
}

function lengthMs({ startWallMs, endWallMs }: Interval): number {
	return (endWallMs ?? Infinity) - startWallMs;
}

/** The positions of the deadlines that are too slow, and of those that still run when such a deadline starts. */
function backlogOf(forecasts: readonly Forecast[]): ReadonlySet<number> {
	const backlog = new Set<number>();
	let fromMs = Infinity;
	for (const [i, { problems, window, endMs }] of [...forecasts.entries()].reverse()) {
		if (!problems.includes('too-slow') && (window.proofs === 0 || (endMs ?? 0) <= fromMs)) continue;
		backlog.add(i);
		fromMs = Math.min(fromMs, window.startMs);
	}
	return backlog;
}

function canSolve(member: Member, problem: Problem, miner: ActorId): boolean {
	const { role } = PROBLEMS[problem];
	return role === null ? Boolean(member.profile?.adapters?.length) : serves(member, role, miner);
}

/** Leaves out the problems that the member could not solve anyway. */
function problemsWithout(
	member: Member,
	{ problems, window: { miner, summary }, doubtfulSectors }: Forecast,
	isBacklog: boolean,
): readonly Problem[] {
	// The summary does not say whose sectors are missing, so they may belong to any member that is down.
	const hasSectors = member.state === 'down' || soleSectors(summary, member.name) + doubtfulSectors > 0;
	return [...problems, ...(isBacklog ? (['too-slow'] as const) : [])].filter(
		(problem) => canSolve(member, problem, miner) && (problem !== 'sectors-lost' || hasSectors),
	);
}

/** When the deadline's messages should be confirmed, plus the safety margin. */
function confirmedInMs({ epoch, epochMs }: Situation, { open, closeMs }: Window, endMs: number | null): number {
	const sentMs = Math.max(endMs ?? closeMs, (open + limits.submitDelayEpochs - epoch) * epochMs);
	return Math.min(closeMs, sentMs + (limits.confirmationEpochs + limits.marginEpochs) * epochMs);
}
