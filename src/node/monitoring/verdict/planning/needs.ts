/**
 * `maintenance` asks when a part, such as a prover, can be away. This file answers that for one deadline, and gaps.ts
 * combines the answers. The part can either stay until the deadline is done with it (`doneEpoch`), or leave earlier and
 * be back in time (`lastEpoch`).
 *
 * `needsOf` takes the problems that the deadline has without the part (outlook.ts). `stepOf` finds the step of the work
 * that each problem holds up, and the forecast knows how late that step can begin.
 *
 * Example: the only prover needs 10 epochs for a deadline that is challenged at 980 and closes at 1060. If it leaves
 * before 990, it must be back by 1040. From 990 on, this deadline does not need it.
 */
import { limits } from '../../../../domain/limits.ts';
import { standbySendEpoch } from '../../../../domain/modes/standby.ts';
import { LANDING_EPOCHS } from '../../observations/miner-software/deadlines/expectation.ts';
import { hasSoftwareOutage } from '../miner-software.ts';
import { isSubmitting } from '../path/situation.ts';
import type { Absence } from './absence.ts';
import type { Forecast, Step } from './forecast.ts';
import { skippedSectors, type WindowOutlook } from './outlook.ts';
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

/** `withoutPart` is the window's outlook in this forecast, and `withPart` its outlook if nothing is taken away. */
export function needsOf(forecast: Forecast, withoutPart: WindowOutlook, withPart: WindowOutlook): readonly Need[] {
	const { window } = withoutPart;
	const path = forecast.pathOf(window.miner);
	// Only our process restarts. Miner software that proves by itself does not notice that.
	if (path.absence.isRestart && !path.needsMeshProofs()) return [];
	const isDueToAbsence = (problem: Problem): boolean =>
		problem === 'sectors-lost' ? withoutPart.absentSectors > 0 : isCausedByAbsence(path, problem);
	// A problem without a role is one of the miner software. In standby mode the mesh can send in its place, so it is
	// enough if the mesh's own parts are back in time.
	const isCovered = (problem: Problem): boolean => PROBLEMS[problem].role === null && withPart.landsWithoutSoftware;
	return withoutPart.problems
		.filter((problem) => isDueToAbsence(problem) && !isCovered(problem))
		.map((problem): Need => {
			const step = stepOf(path, problem);
			// Without a full node, a program sees no new deadline. But one that it has begun fails, and it may give that up.
			const givesUp = problem === 'no-full-node' && path.software().program.givesUpOn.length > 0;
			return {
				window,
				problem,
				step,
				lastEpoch: forecast.lastEpoch(window, step),
				doneEpoch: doneEpoch(forecast, withPart, step),
				busyEpoch: givesUp ? forecast.lastEpoch(window, 'start') : Infinity,
			};
		})
		.filter(({ lastEpoch }) => lastEpoch < Infinity);
}

/** False for a problem that the absent part could not solve anyway, or that costs the miner nothing. */
export function isCausedByAbsence(path: PlannedPath, problem: Problem): boolean {
	const { role } = PROBLEMS[problem];
	if (problem === 'no-adapter') return path.absence.members.some(({ profile }) => profile?.adapters.length);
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
			return path.absence.isRestart || !path.softwareMaySend() ? 'reading' : stepWithoutSectors(path, [path.absence]);
	}
}

/**
 * If the mesh has no prover when lotus-miner starts on a deadline, lotus-miner uses its own, and does not ask again. We
 * cannot time that prover, so the mesh's slots must be back by that start.
 */
export function stepWithoutSlots(path: PlannedPath): Step {
	return path.requesters().some(({ provesItself }) => provesItself) ? 'start' : 'slots';
}

/** The same holds for the adapter. Curio also gives the deadline up if its adapter does not answer. */
export function stepWithoutAdapter(path: PlannedPath): Step {
	const requesters = path.requesters();
	const triesOnce = requesters.some(({ provesItself, program }) => provesItself || program.givesUpOn.includes('call'));
	return triesOnce ? 'start' : 'proving';
}

/**
 * The miner software reads each sector once, and skips it if that fails. It skips nothing if each of the absences that
 * hide the sectors stops it too. Software that is down for another reason may return before the sectors do.
 */
export function stepWithoutSectors({ situation, miner }: PlannedPath, absences: readonly Absence[]): Step {
	const isSoftwareStopped = absences.length > 0 && absences.every(({ software }) => software(miner).isStopped);
	if (!isSoftwareStopped) return 'start';
	return isSubmitting(situation, miner) ? 'reading' : 'software';
}

/** When the deadline no longer needs the part, if all goes as usual. */
function doneEpoch(forecast: Forecast, { window, endMs }: WindowOutlook, step: Step): number {
	const { situation } = forecast;
	const { epoch, epochMs } = situation;
	const meshEndEpoch = endMs === null ? window.close : epoch + Math.ceil(endMs / epochMs);
	// If the mesh sends the proofs, it needs no prover and no disk once it has made them. In any other case, the part
	// must stay until the message has landed.
	const endsWithProofs = isSubmitting(situation, window.miner) && (step === 'slots' || step === 'reading');
	const done = endsWithProofs ? meshEndEpoch : sendEpoch(forecast, window, meshEndEpoch) + LANDING_EPOCHS;
	return Math.max(epoch + 1, Math.min(window.close, done));
}

/** When the window's last message is expected to be sent. */
function sendEpoch({ situation, software, pathOf }: Forecast, window: Window, meshEndEpoch: number): number {
	const path = pathOf(window.miner);
	const mode = situation.modeOf(window.miner);
	const standbyEpochs = situation.standbyEpochs(window.miner);
	if (standbyEpochs !== undefined && hasSoftwareOutage(path))
		return Math.max(meshEndEpoch, standbySendEpoch(window, standbyEpochs, 'usual'));
	const sendsMeshProofs = mode === 'active' || path.requesters().length > 0;
	return Math.max(window.open + limits.submitDelayEpochs, sendsMeshProofs ? meshEndEpoch : software.end(window));
}
