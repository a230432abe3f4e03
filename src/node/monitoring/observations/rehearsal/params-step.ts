/**
 * Checks the verifier and the parameter files of one circuit, and notices when the files change.
 *
 * Invariant: the regular check is cheap. It hashes the small verifying key, but checks only the layout of the large
 * parameter file. That file is hashed only to explain a failed proof, and the result is kept until the files change.
 *
 * Example: some bytes inside the 32 GiB circuit's parameter file are overwritten. `check` still passes, but `changes`
 * goes from 0 to 1, so the slots prove a sample. When that fails, `diagnoseParameters` finds the wrong digest.
 */

import { join } from 'node:path';
import { raceSignal } from 'race-signal';
import { sha256Hex } from '../../../../codec/mesh/work-id.ts';
import { expected, hasCode, isPosterError, PosterError } from '../../../../domain/errors.ts';
import { actorId, type Hex32, sectorNumber } from '../../../../domain/ids.ts';
import type { Diagnosis } from '../../../../domain/monitoring/alarms.ts';
import { circuitName, type ParameterFile, parameterFiles, sectorSizeOf } from '../../../../domain/proofs/parameters.ts';
import { isWindowProofType, type PoStProofType, PROOF_BYTES, proofShape } from '../../../../domain/proofs/proof.ts';
import { checkParameterLayout, inspectParameterFile } from '../../../../io/params/inspect.ts';
import { mounts } from '../../../../mounts/index.ts';
import type { VerifyingKey } from '../../../../ports/verifier.ts';
import { shellCommand } from '../../../../text/shell.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import { attachedPrograms } from '../../../programs/index.ts';
import { slotName } from '../../../proving/workers/builtin-provers.ts';
import { DiskCheck, hungFacts } from './disk-check.ts';
import { type LocalParts, minersOfSize, ownProblem } from './parts.ts';
import type { Attempt, Problem, Step, StepSource } from './step.ts';
import { NO_COMMITMENT } from './stored-sectors.ts';
import { causeText, workerProblem } from './worker-failure.ts';

const VERIFIER = { subject: 'verifier', component: 'verifier' } as const;

/** `of` always returns the same `ParamsStep` for a circuit, so that all slots share its checks and its hash. */
export function paramsSteps(parts: LocalParts): { readonly steps: StepSource; of(type: PoStProofType): ParamsStep } {
	const { config, proofTypes, slotFilters, winningTypes } = parts;
	const stepsByType = new Map<PoStProofType, ParamsStep>();
	// Only the circuits of built-in slots need the large parameter file. An external worker has its own parameters.
	const typesOfSlot = (name: string): readonly PoStProofType[] =>
		slotFilters.find(({ slot }) => slot === name)?.proofTypes ?? proofTypes;
	const slots = config.prover?.slots ?? [];
	const builtIn = slots.flatMap((slot, index) => (slot.worker ? [] : typesOfSlot(slotName(slot, index))));
	const typesWithParameters = [...builtIn, ...(config.winning?.worker ? [] : (winningTypes?.provable ?? []))];
	const of = (type: PoStProofType): ParamsStep =>
		stepsByType.getOrInsertComputed(type, () => new ParamsStep(parts, type, typesWithParameters.includes(type)));
	return { of, steps: () => [...verifiedTypes(parts)].flatMap((type) => of(type).steps()) };
}

/** The circuits whose proofs must pass this node's verifier. Storage and chain nodes can do without it. */
function verifiedTypes(parts: LocalParts): ReadonlySet<PoStProofType> {
	const { config, core, health, keys, proofTypes, winningTypes } = parts;
	const takesRequests = attachedPrograms(config).length > 0;
	const submitted = health.summaries().filter(({ minerId }) => core.hasRole('submitter', actorId(minerId)));
	const submittedTypes = submitted.map(({ proofType }) => proofType);
	const requestedTypes = keys
		.map(({ proofType }) => proofType)
		.filter((type) => takesRequests && (isWindowProofType(type) || config.winning !== undefined));
	return new Set([...proofTypes, ...(winningTypes?.provable ?? []), ...submittedTypes, ...requestedTypes]);
}

export class ParamsStep {
	/** How often a check has found the files changed since the node started. The proof steps retest when it grows. */
	changes = 0;
	readonly #parts: LocalParts;
	readonly #proofType: PoStProofType;
	readonly #folder: string;
	readonly #key: ParameterFile;
	/** Undefined if no built-in slot proves this circuit. */
	readonly #parameters: ParameterFile | undefined;
	/** The expected digest of a test key. None is published, so it is taken from the verifier when that first works. */
	#testKeyDigest: Hex32 | undefined;
	/** The inode, size and change time of the files at the last check. Undefined before the first. */
	#stamp: string | undefined;
	/** The verifier's last error, other than a timeout or a bad key. It is cleared when the verifier answers. */
	#verifierError: PosterError | undefined;
	/** The result of hashing the parameters, which takes minutes. It holds until the files change. */
	#hashResult: { readonly changes: number; readonly error: PosterError | undefined } | undefined;
	readonly #disk: DiskCheck<readonly Problem[]>;

	constructor(parts: LocalParts, proofType: PoStProofType, isProven: boolean) {
		const { params, testParameters = params } = parts.config.proofs;
		const [key, parameters] = parameterFiles([proofType], isProven);
		this.#parts = parts;
		this.#proofType = proofType;
		this.#folder = testParameters;
		this.#key = key as ParameterFile;
		this.#parameters = parameters;
		this.#disk = new DiskCheck(parts.clock, () => this.#inspect());
	}

	steps(): readonly Step[] {
		const miners = minersOfSize(this.#parts, this.#proofType);
		const target = circuitName(this.#proofType);
		return miners.length === 0 ? [] : [{ step: 'params', target, miners, run: (attempt) => this.check(attempt) }];
	}

	async check(attempt: Attempt): Promise<readonly Problem[]> {
		const found = await this.#disk.run(attempt);
		if (found === 'hung') return [this.#unusable(this.#folder, hungFacts(this.#folder))];
		return found.length > 0 ? found : withTimeout(this.#parts.clock, attempt, (signal) => this.#askVerifier(signal));
	}

	/**
	 * Call this when a proof has failed although `check` passes. It reports the parameter file unless that has its
	 * published digest. Test parameters have no such digest, so they are assumed to be the cause.
	 */
	async diagnoseParameters(symptom: string, signal: AbortSignal): Promise<readonly Problem[]> {
		const file = this.#parameters;
		if (file === undefined) return [];
		if (this.#usesTestParameters) return [this.#damaged(file, symptom)];
		const { changes } = this;
		if (this.#hashResult?.changes !== changes) {
			const error = await inspectParameterFile(this.#pathOf(file), file, () => undefined, signal).catch(expected);
			signal.throwIfAborted();
			this.#hashResult = { changes, error: error ?? undefined };
		}
		return this.#hashResult.error === undefined ? [] : [this.#fileProblem(file, this.#hashResult.error)];
	}

	get #usesTestParameters(): boolean {
		return this.#parts.config.proofs.testParameters !== undefined;
	}

	async #inspect(): Promise<readonly Problem[]> {
		const files = this.#parameters === undefined ? [this.#key] : [this.#key, this.#parameters];
		const stamp = (await Promise.all(files.map((file) => stampOf(this.#pathOf(file))))).join();
		if (this.#stamp !== undefined && stamp !== this.#stamp) this.changes++;
		this.#stamp = stamp;
		const keyPath = this.#pathOf(this.#key);
		const problem = await this.#inspectKey(keyPath).catch((error: Error) => this.#fileProblem(this.#key, error));
		if (problem !== undefined) return [problem];
		if (this.#parameters === undefined) return [];
		const error = await checkParameterLayout(this.#pathOf(this.#parameters), keyPath).catch(expected);
		return error instanceof PosterError ? [this.#fileProblem(this.#parameters, error)] : [];
	}

	async #inspectKey(path: string): Promise<Problem | undefined> {
		if (!this.#usesTestParameters) {
			await inspectParameterFile(path, this.#key, () => undefined, new AbortController().signal);
			return undefined;
		}
		const digest = sha256Hex(await mounts.readFile(path));
		const isSame = digest === (this.#testKeyDigest ?? digest);
		return isSame ? undefined : this.#damaged(this.#key, 'it differs from the key with which the node started');
	}

	/**
	 * Asks the verifier about a proof of zeros. It loads the key before it looks at the proof, so even the answer
	 * "invalid" shows that the worker and the key are in order.
	 */
	async #askVerifier(signal: AbortSignal): Promise<readonly Problem[]> {
		const { workers } = this.#parts;
		const sectors = [{ number: sectorNumber(0), commR: NO_COMMITMENT }];
		const statement = { proofType: this.#proofType, miner: actorId(0), randomness: NO_COMMITMENT, sectors };
		try {
			// When the signal aborts, we stop waiting but leave the request running: its own timeout replaces a hung worker.
			await raceSignal(workers.verifier.verifyPost(statement, new Uint8Array(PROOF_BYTES)), signal);
			if (this.#usesTestParameters)
				this.#testKeyDigest ??= this.#digestIn(await raceSignal(workers.verifier.keys(), signal));
			this.#verifierError = undefined;
			return [];
		} catch (cause) {
			const error = expected(cause);
			const isKey = error.code === 'verifier-no-key' || isBadFile(error.cause);
			if (isKey) return [this.#damaged(this.#key, causeText(error))];
			// A worker that cannot start is retried so rarely that most checks only time out. They report the earlier error,
			// which names the cause.
			if (error.code !== 'rehearsal-timeout') this.#verifierError = error;
			return [workerProblem(this.#parts, VERIFIER, 'the verify worker fails', this.#verifierError ?? error)];
		}
	}

	#digestIn(keys: readonly VerifyingKey[]): Hex32 | undefined {
		return keys.find(({ proofType }) => proofType === this.#proofType)?.sha256;
	}

	#fileProblem(file: ParameterFile, error: Error): Problem {
		const path = this.#pathOf(file);
		const cause = isPosterError(error) ? error.cause : error;
		if (hasCode(cause, 'ENOENT'))
			return this.#unusable(path, { reason: `${path} is missing`, advice: this.#replaceAdvice(file, false) });
		if (hasCode(cause, 'EACCES')) {
			const advice = `Run \`${shellCommand(['chmod', 'a+r', path])}\`, and let the node's user enter its folder.`;
			return this.#unusable(path, { reason: `${path} is unreadable: permission denied`, advice });
		}
		if (isPosterError(error) && error.code !== 'params-io') return this.#damaged(file, error.message);
		const reason = `${path} is unreadable: ${cause instanceof Error ? cause.message : error.message}`;
		return this.#unusable(path, { ...hungFacts(this.#folder), reason });
	}

	#damaged(file: ParameterFile, symptom: string): Problem {
		const path = this.#pathOf(file);
		const what = `the ${circuitName(this.#proofType)} ${file.part === 'key' ? 'verifying key' : 'parameter file'}`;
		const reason = `${what} is damaged: ${symptom.replace(`${path}: `, '').replace(path, 'it')}`;
		return this.#unusable(path, { reason, advice: this.#replaceAdvice(file, true) });
	}

	#replaceAdvice(file: ParameterFile, exists: boolean): string {
		const path = this.#pathOf(file);
		if (this.#usesTestParameters) return `Copy the file from another member to ${path}. No restart is needed.`;
		const size = sectorSizeOf(this.#proofType);
		const { kind } = proofShape(this.#proofType);
		const use = file.part === 'key' ? 'verify' : 'prove';
		const fetch = shellCommand(['poster-node', 'params', 'fetch', '--size', size, '--kind', kind, '--for', use]);
		return `Run ${exists ? `\`${shellCommand(['rm', path])}\` and ` : ''}\`${fetch}\`. No restart is needed.`;
	}

	#unusable(path: string, facts: Diagnosis): Problem {
		const component = path === this.#pathOf(this.#key) ? 'verifier' : 'params';
		return ownProblem(this.#parts, 'params-unusable', path, { ...facts, component, path });
	}

	#pathOf({ name }: ParameterFile): string {
		return join(this.#folder, name);
	}
}

/** Whether a worker refused a job because of a parameter file or key. */
export function isBadFile(error: unknown): boolean {
	return (
		isPosterError(error) && ['no-params', 'bad-params', 'no-key', 'key-refused'].includes(String(error.meta['code']))
	);
}

/** Differs after the file was replaced or written. */
function stampOf(path: string): Promise<string> {
	return mounts.stat(path).then(
		({ ino, size, ctimeMs }) => `${ino}/${size}/${ctimeMs}`,
		() => 'unreadable',
	);
}
