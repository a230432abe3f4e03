/**
 * Computes how long the operator has for a repair. It finds the deadlines that a fault affects and the step that it
 * holds up (held-up-step.ts), and asks the forecast for their last epoch.
 *
 * stakes.ts calls `epochsLeftFor`. A fault can hide sectors (`lastToRead`) or stop whole proofs (`lastToProve`), and
 * the page may advise a rescue (`lastToRescue`). Each gives a last epoch, and the earliest counts. A window is one
 * occurrence of a deadline. A rescue is a command that lets the mesh send a proof which the miner software will miss.
 *
 * Invariant: the time holds for each action that the page advises, which is the repair and perhaps a rescue.
 *
 * Example: it is epoch 900, and a disk of a watched lotus-miner is gone. Its first sectors are challenged at 980. Lotus
 * reads them once, so the step is `start`. Its last epoch is 979, and 79 epochs are left.
 */
import type { ActorId } from '../../../domain/ids.ts';
import type { Component } from '../../../domain/monitoring/path.ts';
import { brokenBy, hostsOf, minersOf, outlastsCause } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MinerSummary } from '../observations/sectors/api.ts';
import { sectorsLostWith } from '../observations/sectors/reports/holders.ts';
import { provingStep, readingStep } from './held-up-step.ts';
import { memoize } from './path/memoize.ts';
import type { MinerPath } from './path/miner-path.ts';
import type { Situation } from './path/situation.ts';
import { NO_ABSENCE } from './planning/absence.ts';
import { Forecast, RESUME_EPOCHS, type Step } from './planning/forecast.ts';
import type { PlannedPath } from './planning/planned-path.ts';
import { shiftPast, type Window, windowsOf } from './planning/windows.ts';

type Components = readonly (Component | null)[];
/** A fault of these keeps some sectors from being read. */
const HIDING_SECTORS: Components = ['sectors', 'path', 'reader', 'read', 'link', 'proof'];
/** A fault of these hides all sectors of a storage node. */
const HIDING_WHOLE_NODE: Components = ['member', 'reader', 'read', 'link', 'connection'];
/** No WindowPoSt deadline waits for the repair of these. */
const WITHOUT_DEADLINE: Components = [null, 'block', 'debt'];
/**
 * The next affected deadline does not always need the repair first. If it has 1 partition and the one after it has 20,
 * those may have to start sooner. A third deadline is challenged only after the first has closed, so two are enough.
 */
const DEADLINES_COMPARED = 2;

/** All miners and incidents of a judgment share one forecast for each epoch that they count from. */
const FORECASTS = new WeakMap<Situation, (epoch: number) => Forecast>();

interface Impact {
	readonly causes: readonly Incident[];
	/** They stop all the miner's proofs, and do not only hide sectors. */
	readonly stopsAll: boolean;
	/** The page also advises a rescue by the mesh. */
	readonly hasRescue: boolean;
}

/**
 * Null if no deadline depends on a repair. If the causes have cost power and endanger no more, the time runs to the
 * next cutoff for declaring a recovery. The miner's deadlines must be known.
 */
export function epochsLeftFor(path: MinerPath, epoch: number, impact: Impact): number | null {
	const affectingDeadlines = impact.causes.filter(({ component }) => !WITHOUT_DEADLINE.includes(component));
	const causes = affectingDeadlines.filter((cause) => !outlastsCause(cause));
	if (causes.length > 0) {
		const last = lastEpochOf(forecastAt(path, epoch), path.miner, { ...impact, causes });
		if (last < Infinity) return Math.max(0, last - epoch);
	}
	if (!affectingDeadlines.some(outlastsCause)) return null;
	const cutoff = recoveryCutoff(path.summary as MinerSummary, epoch);
	return cutoff === Infinity ? null : Math.max(0, cutoff - epoch);
}

/** True if the mesh can no longer make all proofs of the miner's next deadline before its close. */
export function isBeyondRescue(path: MinerPath): boolean {
	const { epoch, epochMs } = path.situation;
	const forecast = forecastAt(path, epoch);
	const [next] = forecast.windowsOf(path.miner);
	if (next === undefined || next.missingProofs === 0) return false;
	const untilProvenMs = forecast.mesh.fitOf(next).endMs ?? 0;
	const untilCloseMs = (next.close - epoch) * epochMs;
	return untilProvenMs > untilCloseMs;
}

function forecastAt({ situation }: MinerPath, epoch: number): Forecast {
	const create = (from: number): Forecast => {
		const moved = { ...situation, epoch: from };
		const due = windowsOf(moved).filter(({ partitions }) => partitions > 0);
		return new Forecast(moved, NO_ABSENCE, due);
	};
	const byEpoch = FORECASTS.getOrInsertComputed(situation, () => memoize(create));
	return byEpoch(epoch);
}

/** The last epoch by which the broken parts must work again. Infinity if no coming deadline needs them. */
function lastEpochOf(forecast: Forecast, miner: ActorId, { causes, stopsAll, hasRescue }: Impact): number {
	const path = forecast.pathOf(miner);
	const lacksSectors = lacksSectorsTest(path, causes);
	// A cause can be in both lists, such as a dead member that stores sectors and has the only slot.
	const hiding = causes.filter((cause) => hidesSectors(path, cause));
	const stopping = causes.filter((cause) => !hiding.includes(cause) || (stopsAll && brokenBy(cause) !== null));
	return Math.min(
		...hiding.map((cause) => lastToRead(forecast, path, cause, lacksSectors)),
		...stopping.map((cause) => (cause.isRecovery ? lastToDeclare : lastToProve)(forecast, path, cause)),
		...(hasRescue ? stopping.map((cause) => lastToRescue(forecast, path, cause)) : []),
	);
}

function lastToRead(
	forecast: Forecast,
	path: PlannedPath,
	cause: Incident,
	lacksSectors: (window: Window) => boolean,
): number {
	const named = namedDeadline(cause);
	const windows = forecast
		.windowsOf(path.miner)
		.filter((window) => window.summary.index === named || lacksSectors(window));
	return soonest(forecast, windows, readingStep(forecast, path, cause));
}

/**
 * Returns a test of whether the causes hide sectors of a window.
 *
 * Example: an alarm names corrupt sectors in deadline 7, and the coming deadlines 5, 7 and 9 have sectors at risk. The
 * test holds for 7 and 9. For a dead storage node, it also holds wherever that node has the only copy of a sector.
 */
function lacksSectorsTest(path: MinerPath, causes: readonly Incident[]): (window: Window) => boolean {
	const holders = holdersHitByAny(path, causes);
	// An alarm about sectors names the first deadline that it affects. Sectors at risk in earlier deadlines belong to
	// other faults, and must not shorten this one's time.
	const firstCloses = causes.flatMap(({ component, deadline = -1 }) =>
		component === 'sectors' ? (path.summary?.deadlines[deadline]?.close ?? 0) : [],
	);
	const from = firstCloses.length === 0 ? 0 : Math.min(...firstCloses);
	return ({ summary, close }) => (summary.atRisk > 0 && close >= from) || sectorsLostWith(summary, holders) > 0;
}

/**
 * The last epoch for repairing a fault that stops whole proofs or their messages.
 *
 * Example: the only prover is down. The next deadline's safety margin begins at 1052, and its proofs take 20 epochs. So
 * the prover must be back in time to start them by 1032.
 */
function lastToProve(forecast: Forecast, path: PlannedPath, cause: Incident): number {
	const windows = stoppedWindows(forecast, path, cause);
	// Storage that is too slow needs the whole window.
	const isSlowStorage = cause.component === 'plan' && cause.path !== undefined;
	if (isSlowStorage) return (windows[0]?.challenge ?? Infinity) - RESUME_EPOCHS;
	const step = provingStep(path, cause);
	const last = soonest(forecast, windows, () => step);
	// The forecast finds no last epoch if the slots that it takes to be working can make all proofs. But the alarm says
	// that proving has stopped. So we assume that no proof starts before the repair.
	return last === Infinity && step === 'slots' ? soonest(forecast, windows, () => 'proving') : last;
}

function lastToDeclare(_forecast: Forecast, { summary, situation }: PlannedPath, { deadline = -1 }: Incident): number {
	const cutoff = summary?.deadlines[deadline]?.faultCutoff;
	if (summary === undefined || cutoff === undefined) return Infinity;
	return cutoff + shiftPast(situation.epoch, cutoff, summary.provingPeriod);
}

/** Only in watch mode do the proofs wait for the rescue. In the other modes, the mesh makes them anyway. */
function lastToRescue(forecast: Forecast, path: PlannedPath, cause: Incident): number {
	const step = path.situation.modeOf(path.miner) === 'watch' ? 'proving' : 'sending';
	return soonest(forecast, stoppedWindows(forecast, path, cause), () => step);
}

function stoppedWindows(forecast: Forecast, { miner }: PlannedPath, cause: Incident): readonly Window[] {
	const named = namedDeadline(cause);
	return forecast.windowsOf(miner).filter(({ summary }) => named === undefined || summary.index === named);
}

/** A broken part affects every deadline. Any other incident of a single miner affects the deadline that it names. */
function namedDeadline(cause: Incident): number | undefined {
	return minersOf(cause)?.length === 1 && brokenBy(cause) === null ? cause.deadline : undefined;
}

/** The earliest last epoch among the first windows that need the repair at all. */
function soonest(forecast: Forecast, windows: readonly Window[], stepOf: (window: Window) => Step): number {
	const lastEpochs = windows
		.values()
		.map((window) => forecast.lastEpochInQueue(window, stepOf(window)))
		.filter((epoch) => epoch < Infinity);
	return Math.min(...lastEpochs.take(DEADLINES_COMPARED));
}

/** The next fault cutoff of a deadline with faulty sectors that are not yet declared recovered. */
function recoveryCutoff({ deadlines, provingPeriod }: MinerSummary, epoch: number): number {
	const cutoffs = deadlines.flatMap(({ faulty, recovering, faultCutoff }) => (faulty > recovering ? faultCutoff : []));
	return Math.min(...cutoffs.map((cutoff) => cutoff + shiftPast(epoch, cutoff, provingPeriod)));
}

/** True if the fault keeps some sectors from being read. */
export function hidesSectors(path: MinerPath, cause: Incident): boolean {
	return HIDING_SECTORS.includes(cause.component) || holdersHitBy(path, cause).length > 0;
}

export function holdersHitByAny(path: MinerPath, causes: readonly Incident[]): readonly string[] {
	return [...new Set(causes.flatMap((cause) => holdersHitBy(path, cause)))];
}

/** The storage nodes whose sectors the fault hides, although the summary may not count them as at risk. */
function holdersHitBy(path: MinerPath, cause: Incident): readonly string[] {
	const isUncounted = cause.component === 'path' && path.summary?.atRisk === 0;
	if (!isUncounted && !HIDING_WHOLE_NODE.includes(cause.component)) return [];
	return hostsOf(cause).filter((host) => path.members('storage').some(({ name }) => name === host));
}
