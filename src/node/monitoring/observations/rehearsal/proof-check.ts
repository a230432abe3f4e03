/**
 * Finds out why a slot's sample proof has failed: because of a file, the verifier, the memory or the slot itself.
 *
 * Invariant: the result always has a problem. It names the slot only if the files and the verifier show no fault.
 *
 * Example: the built-in slot gpu0 makes a proof that does not verify. The cheap checks pass, so the parameter file is
 * hashed. A wrong digest gives `params-unusable` for that file, and the right one `rehearsal-failed` for gpu0.
 */
import type { PosterError } from '../../../../domain/errors.ts';
import { lacksMemory } from '../../../proving/workers/lacks-memory.ts';
import { isBadFile, type ParamsStep } from './params-step.ts';
import type { StepParts } from './parts.ts';
import type { Attempt, StepResult } from './step.ts';
import { causeText, workerProblem } from './worker-failure.ts';

export interface SlotFailure {
	readonly slot: string;
	/** The program of an external prover, which has its own parameters. */
	readonly program: string | undefined;
	readonly error: PosterError;
}

export async function diagnose(
	parts: StepParts,
	files: ParamsStep,
	{ slot, program, error }: SlotFailure,
	attempt: Attempt,
): Promise<StepResult> {
	const problems = await files.check(attempt);
	if (problems.length > 0) return problems;
	const mayBeFile = program === undefined && !lacksMemory(error) && (isBadFile(error) || isWrongResult(error));
	const fileProblems = mayBeFile ? await files.diagnoseParameters(causeText(error), attempt.signal) : [];
	if (fileProblems.length > 0) return fileProblems;
	const what = program === undefined ? `the slot ${slot} cannot prove` : `the external prover ${program} cannot prove`;
	return [workerProblem(parts, { subject: slot, component: 'slot' }, what, error)];
}

function isWrongResult({ code, meta }: PosterError): boolean {
	return code === 'measure-refused' || meta['code'] === 'proof-failed' || meta['code'] === 'panic';
}
