/**
 * Runs the checks once, for `doctor` and the role check. It returns the problems that it finds, and raises no alarm.
 *
 * Invariant: it returns after `waitMs` at the latest, and a check with a step that gave no result is marked
 * incomplete.
 *
 * Example: a check has steps for the storage nodes a and b. That of a fails, and that of b is still running when the
 * time is up. The report has the problem of a, and `isComplete: false`.
 */
import { raceSignal } from 'race-signal';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { mapAtOnce } from '../../../../ports/semaphore.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import type { Problem, Step, StepResult, StepSource } from './step.ts';

/** Per check. In a large mesh, each step may dial a member. */
const STEPS_AT_ONCE = 16;

export interface RehearsalCheck {
	/** The name under which `doctor` lists it. Several checks can have the same name. */
	readonly name: string;
	/** What a pass shows, such as "the key files are readable". */
	readonly shows: string;
	readonly steps: StepSource | undefined;
}

/** `POST /checks` returns one for each check that has a step. */
export interface CheckReport extends Omit<RehearsalCheck, 'steps'> {
	readonly problems: readonly Problem[];
	/** False if a step gave way to real work, met a fault that has its own alarm, or took too long. */
	readonly isComplete: boolean;
}

/** The role check passes `miner`, which leaves out the steps that concern only other miners. `doctor` passes none. */
export function runChecks(
	clock: Clock,
	checks: readonly RehearsalCheck[],
	{ signal, waitMs = limits.checksWaitMs, miner }: { signal: AbortSignal; waitMs?: number; miner?: ActorId },
): Promise<readonly CheckReport[]> {
	return withTimeout(clock, { signal, timeoutMs: waitMs }, async (signal) => {
		const run = (step: Step): Promise<StepResult> =>
			raceSignal(step.run({ signal, timeoutMs: limits.checksStepMs }), signal).catch((error: unknown) =>
				signal.aborted ? 'later' : Promise.reject(error),
			);
		const isDoctor = miner === undefined;
		const concernsMiner = ({ miners }: Step): boolean =>
			miner === undefined || miners.length === 0 || miners.includes(miner);
		const reports = checks.map(async ({ steps, ...check }) => {
			const wanted = (steps?.(isDoctor) ?? []).filter((step) => !step.isCostly && concernsMiner(step));
			const results = await mapAtOnce(wanted, STEPS_AT_ONCE, async (step) => (signal.aborted ? 'later' : run(step)));
			const problems = results.filter((result) => result !== 'later').flat();
			return wanted.length === 0 ? [] : [{ ...check, problems, isComplete: !results.includes('later') }];
		});
		return (await Promise.all(reports)).flat();
	});
}
