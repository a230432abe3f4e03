/**
 * Finds when a deadline needs an absent part. The part can either stay until the deadline is done with it, or leave
 * earlier and be back by the last epoch.
 *
 * Example: the only prover needs 10 epochs for a deadline that is challenged at 980 and closes at 1060. If it leaves
 * before 990, it must be back by 1040. From 990 on, this deadline does not need it.
 */
import { limits } from '../../../../domain/limits.ts';
import { standbySendEpoch } from '../../../../domain/standby.ts';
import { LANDING_EPOCHS } from '../../observations/miner-software/deadlines/expectation.ts';
import { hasSoftwareOutage } from '../miner-software.ts';
import { isSubmitting } from '../path/situation.ts';
import type { Absence } from './absence.ts';
import type { Forecast, Step } from './forecast.ts';
import { type Outlook, skippedSectors } from './outlook.ts';
import type { PlannedPath } from './planned-path.ts';
import { PROBLEMS, type Problem } from './problems.ts';
import type { Window } from './windows.ts';

export interface Need {
	readonly window: Window;
	readonly problem: Problem;
	readonly step: Step;
	readonly lastEpoch: number;
	/** When the deadline is expected to be done with the part. It stays in the future until that has happened. */
	readonly doneEpoch: number;
	/** From this epoch until `doneEpoch`, the part must not leave even briefly. Infinity if it may. */
	readonly busyEpoch: number;
}

/** `without` is the window's outlook in this forecast, and `usual` its outlook if nothing is taken away. */
export function needsOf(forecast: Forecast, without: Outlook, usual: Outlook): readonly Need[] {
	const { window } = without;
	const path = forecast.pathOf(window.miner);
	if (path.absence.isRestart && !path.needsMeshProofs()) return [];
	const isCaused = (problem: Problem): boolean =>
		problem === 'sectors-lost' ? without.absentSectors > 0 : isCausedByAbsence(path, problem);
	// In standby mode, it is enough if the mesh is whole again in time.
	const isCovered = (problem: Problem): boolean => PROBLEMS[problem].role === null && usual.isCovered;
	return without.problems
		.filter((problem) => isCaused(problem) && !isCovered(problem))
		.map((problem): Need => {
			const step = stepOf(path, problem);
			// Without a full node, a program sees no new deadline. But one that it has begun fails, and it may give that up.
			const givesUp = problem === 'no-full-node' && path.software().program.givesUpOn.length > 0;
			return {
				window,
				problem,
				step,
				lastEpoch: forecast.lastEpoch(window, step),
				doneEpoch: doneEpoch(forecast, usual, step),
				busyEpoch: givesUp ? forecast.lastEpoch(window, 'start') : Infinity,
			};
		})
		.filter(({ lastEpoch }) => lastEpoch < Infinity);
}

/** False for a problem that the absent part could not solve anyway, or that costs the miner nothing. */
export function isCausedByAbsence(path: PlannedPath, problem: Problem): boolean {
	const { role } = PROBLEMS[problem];
	if (problem === 'no-adapter') return Boolean(path.absence.member?.profile?.adapters?.length);
	if (role === null) return true;
	if (problem === 'sectors-lost' && skippedSectors(path) > 0) return true;
	if (role !== 'storage' && !path.needsMeshProofs()) return false;
	return path.members(role).some((member) => path.isAbsent(member, role));
}

function stepOf(path: PlannedPath, problem: Problem): Step {
	switch (problem) {
		case 'no-prover':
		case 'too-slow':
			return stepWithoutSlots(path);
		case 'no-adapter':
			return stepWithoutAdapter(path);
		case 'no-chain':
			return 'proving';
		case 'no-submitter':
			return 'sending';
		case 'no-software':
			return 'software';
		case 'no-full-node':
			return 'running-software';
		case 'slow-storage':
		case 'sectors-lost':
			return path.absence.isRestart ? 'reading' : stepWithoutSectors(path, [path.absence]);
	}
}

/** A program that falls back to its own prover keeps the deadline, and we cannot time that prover. */
export function stepWithoutSlots(path: PlannedPath): Step {
	return path.requesters().some(({ provesItself }) => provesItself) ? 'start' : 'slots';
}

export function stepWithoutAdapter(path: PlannedPath): Step {
	const triesOnce = path
		.requesters()
		.some(({ provesItself, program }) => provesItself || program.givesUpOn.includes('call'));
	return triesOnce ? 'start' : 'proving';
}

/**
 * The miner software reads each sector once, and skips it if that fails. It skips nothing if each of the absences that
 * hide the sectors stops it too. Software that is down for another reason may return before the sectors do.
 */
export function stepWithoutSectors({ situation, miner }: PlannedPath, absences: readonly Absence[]): Step {
	if (situation.modeOf(miner) === 'active') return 'reading';
	const isSoftwareStopped = absences.length > 0 && absences.every(({ software }) => software(miner).isStopped);
	if (!isSoftwareStopped) return 'start';
	return isSubmitting(situation, miner) ? 'reading' : 'software';
}

function doneEpoch(forecast: Forecast, { window, endMs }: Outlook, step: Step): number {
	const { situation } = forecast;
	const { epoch, epochMs } = situation;
	const meshEnd = endMs === null ? window.close : epoch + Math.ceil(endMs / epochMs);
	// A mesh that sends keeps its finished proofs. Of the miner software's, we know only when they have landed.
	const endsWithProofs = isSubmitting(situation, window.miner) && (step === 'slots' || step === 'reading');
	const done = endsWithProofs ? meshEnd : sendEpoch(forecast, window, meshEnd) + LANDING_EPOCHS;
	return Math.max(epoch + 1, Math.min(window.close, done));
}

/** When the window's last message is expected to be sent. */
function sendEpoch({ situation, software, pathOf }: Forecast, window: Window, meshEnd: number): number {
	const path = pathOf(window.miner);
	const mode = situation.modeOf(window.miner);
	const standbyEpochs = situation.standbyEpochs(window.miner);
	if (standbyEpochs !== undefined && hasSoftwareOutage(path))
		return Math.max(meshEnd, standbySendEpoch(window, standbyEpochs, 'usual'));
	const sendsMeshProofs = mode === 'active' || path.requesters().length > 0;
	return Math.max(window.open + limits.submitDelayEpochs, sendsMeshProofs ? meshEnd : software.end(window));
}
