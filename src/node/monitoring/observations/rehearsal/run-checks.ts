/** Runs checks once, for `doctor` and the role check. It raises no alarm. */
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
	/** Its name in `doctor`, and what a pass shows. */
	readonly name: string;
	readonly shows: string;
	readonly steps: StepSource | undefined;
}

/** `POST /checks` returns one for each check that has a step. */
export interface CheckReport extends Omit<RehearsalCheck, 'steps'> {
	readonly problems: readonly Problem[];
	/** False if a step gave way to real work, met a fault that has its own alarm, or took too long. */
	readonly isComplete: boolean;
}

/** With `miner`, it omits the steps of other miners. */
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
		const reports = checks.map(async ({ steps, ...check }) => {
			const wanted = (steps?.(miner === undefined) ?? []).filter(
				(step) => !step.isCostly && (miner === undefined || step.miners.length === 0 || step.miners.includes(miner)),
			);
			const results = await mapAtOnce(wanted, STEPS_AT_ONCE, async (step) => (signal.aborted ? 'later' : run(step)));
			const problems = results.filter((result) => result !== 'later').flat();
			return wanted.length === 0 ? [] : [{ ...check, problems, isComplete: !results.includes('later') }];
		});
		return (await Promise.all(reports)).flat();
	});
}
