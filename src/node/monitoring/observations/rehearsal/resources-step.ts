/**
 * Rehearses what a proof needs from the machine: free memory, a GPU driver, and a parameter disk that is fast enough.
 * These can change long after the start, and a proof would then fail or be late.
 *
 * Invariant: each resource has its own step and alarm subject, so one shortage does not hide another.
 *
 * Example: a sealing job on the same machine leaves less memory than the slots need. The step `memory` reports
 * `prover-resources`, and passes again when the job has ended.
 */
import { limits } from '../../../../domain/limits.ts';
import {
	diskShortage,
	memoryShortage,
	parameterDisk,
	readSpeed,
	type Shortage,
} from '../../../proving/workers/shortages.ts';
import { DiskCheck } from './disk-check.ts';
import { type LocalParts, ownProblem } from './parts.ts';
import type { Step, StepResult, StepSource } from './step.ts';

export function resourceSteps(parts: LocalParts): StepSource {
	const { config, clock, proofTypes, slotFilters, winningTypes } = parts;
	if (config.prover === undefined) return () => [];
	const workload = { config, members: 1, proofTypes, slotFilters, winning: winningTypes?.provable ?? [] };
	const problems = (subject: string, shortage: Shortage | undefined): StepResult =>
		shortage === undefined ? [] : [ownProblem(parts, 'prover-resources', subject, { ...shortage })];
	const memory: Step = {
		step: 'resources',
		target: 'memory',
		miners: [],
		run: async () => problems('memory', memoryShortage(workload, await parts.workers.usableMemory())),
	};
	const driver: Step = {
		step: 'resources',
		target: 'GPU driver',
		miners: [],
		async run() {
			const risk = parts.workers.slots.find((slot) => slot.risk !== undefined)?.risk;
			return problems('GPU driver', risk && { reason: risk.message, advice: risk.advice ?? '' });
		},
	};
	const steps = config.prover.slots.some(({ kind }) => kind === 'gpu') ? [memory, driver] : [memory];
	const disk = parameterDisk(workload);
	if (disk === undefined) return () => steps;
	const check = new DiskCheck(clock, () => readSpeed(disk.path, parts));
	const speed: Step = {
		step: 'resources',
		target: disk.path,
		miners: [],
		everyEpochs: limits.paramsSampleEpochs,
		async run(attempt) {
			const found = await check.run(attempt);
			// The params step reports a hung or unreadable file.
			return typeof found === 'number' ? problems(disk.path, diskShortage(disk, found)) : 'later';
		},
	};
	return () => [...steps, speed];
}
