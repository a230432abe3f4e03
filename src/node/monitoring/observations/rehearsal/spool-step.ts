/**
 * Tests a prover's spool and its check worker, which verifies each fetched vanilla proof and writes it to the spool.
 *
 * Invariant: the test uses a synthetic sector and no storage node, so any problem that it finds is on this machine.
 *
 * Example: the spool's disk has 1 MiB free, too little for a partition of 32 GiB sectors, so the step reports
 * `spool-unusable`. Once there is room, it sends one valid vanilla proof through the check worker, and passes.
 */

import { constants } from 'node:fs';
import { dirname } from 'node:path';
import { expected, hasCode, PosterError } from '../../../../domain/errors.ts';
import type { Diagnosis } from '../../../../domain/monitoring/alarms.ts';
import { type PoStProofType, proofShape } from '../../../../domain/proofs/proof.ts';
import { mounts } from '../../../../mounts/index.ts';
import { bytesText } from '../../../../text/format.ts';
import { shellCommand } from '../../../../text/shell.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import type { Gatherer } from '../../../proving/gather/gatherer.ts';
import type { ProbeResult } from '../../../proving/gather/probe.ts';
import { dropJob } from '../../../proving/prover/drop-job.ts';
import { DiskCheck, hungFacts } from './disk-check.ts';
import { type LocalParts, minersOfSize, ownProblem, provableMiners } from './parts.ts';
import type { Attempt, Problem, Step } from './step.ts';
import { causeText, workerProblem } from './worker-failure.ts';

const CHECK_WORKER = { subject: 'check worker', component: 'spool' } as const;

export class SpoolStep {
	readonly #parts: LocalParts;
	readonly #gatherer: Pick<Gatherer, 'probe'> | undefined;
	readonly #folder: string;
	/**
	 * Why the check worker last failed. Every probe replaces or clears it, except one that times out waiting for the
	 * worker.
	 */
	#workerFault: Problem | undefined;
	readonly #disk: DiskCheck<Diagnosis | undefined>;

	/** A stopped node has no gatherer. The step then checks only the folder. */
	constructor(parts: LocalParts, gatherer: Pick<Gatherer, 'probe'> | undefined) {
		this.#parts = parts;
		this.#gatherer = gatherer;
		this.#folder = parts.config.spool.path ?? parts.home.paths.spool;
		this.#disk = new DiskCheck(parts.clock, () => this.#inspect(this.#folder));
	}

	steps(): readonly Step[] {
		const miners = provableMiners(this.#parts);
		const run: Step['run'] = async (attempt) => {
			const problems = await this.folderProblems(attempt);
			return problems.length > 0 ? problems : withTimeout(this.#parts.clock, attempt, (signal) => this.#probe(signal));
		};
		return miners.length === 0 ? [] : [{ step: 'spool', target: 'spool', miners, run }];
	}

	/** Checks that the folder is writable and has room for a full partition. */
	async folderProblems(attempt: Attempt): Promise<readonly Problem[]> {
		const found = await this.#disk.run(attempt);
		return found === undefined ? [] : [this.#unusable(found === 'hung' ? hungFacts(this.#folder) : found)];
	}

	/** The problems that a probe met on this machine. */
	localProblems({ localError, waitedFor }: ProbeResult): readonly Problem[] {
		if (waitedFor === 'checker') {
			// A worker that cannot start is retried so rarely that most probes only time out. They report the earlier fault,
			// which names the cause.
			if (this.#workerFault !== undefined) return [this.#workerFault];
			const advice = `The node restarts the worker within a minute. If this repeats, check the memory and the disk of ${this.#folder}.`;
			return [this.#checkProblem({ reason: 'the check worker does not answer', advice })];
		}
		this.#workerFault = undefined;
		if (localError === undefined) return [];
		if (!localError.code.startsWith('spool-')) {
			this.#workerFault = workerProblem(this.#parts, CHECK_WORKER, 'the check worker fails', localError);
			return [this.#workerFault];
		}
		const advice = `Free space or quota on the spool's disk, and make the spool writable. Leave its .vanilla files, which running proofs need. \`${shellCommand(['df', this.#folder])}\` shows its disk.`;
		return [this.#unusable({ reason: causeText(localError), advice })];
	}

	async #probe(signal: AbortSignal): Promise<readonly Problem[]> {
		const { workers, core, log } = this.#parts;
		const [proofType] = this.#proofTypes();
		if (proofType === undefined || this.#gatherer === undefined) return [];
		// Making the sample starts a new worker. That must keep working, because each cancelled proof needs a new one.
		const job = await workers.sample(proofType, signal).catch(expected);
		if (job instanceof PosterError) return [workerProblem(this.#parts, CHECK_WORKER, 'a new worker cannot run', job)];
		await using cleanup = new AsyncDisposableStack();
		cleanup.defer(() => dropJob(job, log));
		const proof = await mounts.readFile(job.spool.path);
		const { statement: request } = job;
		const local = {
			async *generate() {
				yield request.sectors.map(({ number }) => ({ sector: number, proof }));
			},
		};
		const result = await this.#gatherer.probe({ peer: core.self, request, local, signal });
		const found = this.localProblems(result);
		if (found.length > 0 || result.ok.size > 0) return found;
		const reason = `the check worker does not accept a valid vanilla proof: ${result.failed[0]?.code ?? 'no verdict'}`;
		return [this.#checkProblem({ reason, advice: 'Test the memory of this machine.' })];
	}

	async #inspect(folder: string): Promise<Diagnosis | undefined> {
		const { maxBytes } = this.#parts.config.spool;
		const needed = Math.max(0, ...this.#proofTypes().map(partitionBytes));
		if (maxBytes < needed) {
			const reason = `[spool] max_bytes is ${bytesText(maxBytes)}, but a full partition needs ${bytesText(needed)}`;
			return { reason, advice: 'Raise [spool] max_bytes to "2 GiB", and restart the node.' };
		}
		try {
			await mounts.access(`${folder}/`, constants.R_OK | constants.W_OK | constants.X_OK);
			const free = await mounts.freeBytes(folder);
			if (free >= needed) return undefined;
			return {
				reason: `the disk of ${folder} is full: ${bytesText(free)} are free, and a partition needs ${bytesText(needed)}`,
				advice: `Free space on the disk that \`${shellCommand(['df', folder])}\` shows.`,
			};
		} catch (error) {
			// A stopped node will create a missing folder when it starts, so check that it can write to the parent.
			if (this.#gatherer === undefined && hasCode(error, 'ENOENT')) return this.#inspect(dirname(folder));
			return accessFacts(folder, error as Error);
		}
	}

	#proofTypes(): readonly PoStProofType[] {
		return this.#parts.proofTypes.filter((type) => minersOfSize(this.#parts, type).length > 0);
	}

	#unusable(facts: Diagnosis): Problem {
		return ownProblem(this.#parts, 'spool-unusable', this.#folder, { ...facts, path: this.#folder });
	}

	#checkProblem(facts: Diagnosis): Problem {
		const { subject, component } = CHECK_WORKER;
		return ownProblem(this.#parts, 'rehearsal-failed', subject, { ...facts, component });
	}
}

function partitionBytes(proofType: PoStProofType): number {
	const { partitionSectors, vanillaBytes } = proofShape(proofType);
	return partitionSectors * vanillaBytes;
}

function accessFacts(folder: string, error: Error): Diagnosis {
	if (hasCode(error, 'ENOENT')) {
		const advice = `Mount its disk, or run \`${shellCommand(['mkdir', '-p', folder])}\` as the node's user.`;
		return { reason: `${folder} does not exist`, advice };
	}
	if (hasCode(error, 'EACCES')) {
		const advice = `Run \`${shellCommand(['chmod', 'u+rwx', folder])}\`, and check that the node's user owns it.`;
		return { reason: `${folder} is not writable: permission denied`, advice };
	}
	const reason = hasCode(error, 'EROFS')
		? `${folder} is on a read-only file system`
		: `cannot write to ${folder}: ${error.message}`;
	const advice = `Repair the disk of ${folder}, and mount it read-write. \`dmesg\` shows its errors. The unit of a service must list this directory.`;
	return { reason, advice };
}
