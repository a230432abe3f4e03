/** Verifies a slot's proof, and names the cause if the slot failed. */
import { expected, PosterError } from '../../../../domain/errors.ts';
import type { ProofOutput } from '../../../../ports/prover.ts';
import type { PostStatement } from '../../../../ports/verifier.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import { lacksMemory } from '../../../proving/workers/lacks-memory.ts';
import { isBadFile, type ParamsStep } from './params-step.ts';
import type { StepParts } from './parts.ts';
import type { Attempt, StepResult } from './step.ts';
import { causeText, workerProblem } from './worker-failure.ts';

export interface SlotProof {
	readonly slot: string;
	/** The program of an external prover, which has its own parameters. */
	readonly program: string | undefined;
	readonly statement: PostStatement;
	readonly made: ProofOutput | PosterError;
}

export async function checkProof(
	parts: StepParts,
	files: ParamsStep,
	{ slot, program, statement, made }: SlotProof,
	attempt: Attempt,
): Promise<StepResult> {
	const { clock, workers } = parts;
	const error =
		made instanceof PosterError
			? made
			: await withTimeout(clock, attempt, (signal) => workers.verifier.verifyPost(statement, made.proof, signal)).then(
					({ ok }) => (ok ? undefined : invalidProof()),
					expected,
				);
	if (error === undefined) return [];
	const problems = await files.check(attempt);
	if (problems.length > 0) return problems;
	if (error.code.startsWith('verifier-') || error.code === 'rehearsal-timeout') return 'later';
	const mayBeFile = program === undefined && !lacksMemory(error) && (isBadFile(error) || isWrongResult(error));
	const blamed = mayBeFile ? await files.blame(causeText(error), attempt.signal) : [];
	if (blamed.length > 0) return blamed;
	const what = program === undefined ? `the slot ${slot} cannot prove` : `the external prover ${program} cannot prove`;
	return [workerProblem(parts, { subject: slot, component: 'slot' }, what, error)];
}

function invalidProof(): PosterError {
	return new PosterError('measure-refused', 'a proof does not verify', {
		advice: "Test the memory and the GPU, and check the prover's parameters.",
	});
}

function isWrongResult({ code, meta }: PosterError): boolean {
	return code === 'measure-refused' || meta['code'] === 'proof-failed' || meta['code'] === 'panic';
}
