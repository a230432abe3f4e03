/** Finds shortages that do not stop a start but can cost a deadline: memory that other programs use, and a slow parameter disk. */

import { readFile } from 'node:fs/promises';
import { freemem } from 'node:os';
import { join } from 'node:path';
import { limits } from '../../../domain/limits.ts';
import { circuitName, parameterFiles } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import { mounts } from '../../../mounts/index.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Random } from '../../../ports/random.ts';
import { bytesText, coarseDuration } from '../../../text/format.ts';
import { largestOwnType, leastBytes, pointBytes, type Workload } from './resources.ts';

export interface Shortage {
	readonly reason: string;
	readonly advice: string;
}

export interface ParameterDisk {
	readonly path: string;
	readonly proofType: PoStProofType;
}

const SAMPLE_PLACES = 8;

/** `usableBytes` is the memory that other programs leave to the slots. */
export function memoryShortage(workload: Workload, usableBytes: number | undefined): Shortage | undefined {
	const needed = leastBytes(workload);
	if (usableBytes === undefined || needed <= usableBytes) return undefined;
	return {
		reason: `the prover slots need ${bytesText(needed)} of memory, but other programs leave only ${bytesText(usableBytes)}`,
		advice: 'Stop or limit those programs, or use fewer slots. Otherwise the kernel may kill a proof.',
	};
}

/** Free memory plus the private memory of this process's workers. Undefined without Linux's /proc. */
export async function usableMemory(): Promise<number | undefined> {
	const read = (path: string): Promise<string | undefined> => readFile(path, 'utf8').catch(() => undefined);
	const children = await read(`/proc/self/task/${process.pid}/children`);
	if (children === undefined) return undefined;
	const statuses = await Promise.all((children.match(/\d+/g) ?? []).map((pid) => read(`/proc/${pid}/status`)));
	const kib = statuses.map((status = '') => Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0));
	return kib.reduce((total, each) => total + each * 1024, freemem());
}

/** The largest parameter file that a built-in slot reads. Undefined if it is too small for a disk to matter. */
export function parameterDisk(workload: Workload): ParameterDisk | undefined {
	const proofType = largestOwnType(workload);
	if (proofType === undefined || pointBytes(proofType) < limits.paramsSampleBytes) return undefined;
	const { params, testParameters = params } = workload.config.proofs;
	const [, file] = parameterFiles([proofType], true);
	return file && { path: join(testParameters, file.name), proofType };
}

/**
 * Reads from random places as a proof does, through the page cache, and returns bytes per second. Returns undefined for an
 * unreadable file, which the check of the parameters reports.
 */
export async function readSpeed(
	path: string,
	{ clock, random }: { readonly clock: Pick<Clock, 'now'>; readonly random: Random },
): Promise<number | undefined> {
	const length = limits.paramsSampleBytes / SAMPLE_PLACES;
	try {
		const last = Math.max(0, (await mounts.stat(path)).size - length);
		const startMs = clock.now();
		let bytes = 0;
		for (let place = 0; place < SAMPLE_PLACES && clock.now() - startMs < limits.paramsSampleMs; place++) {
			bytes += await mounts.readAndDiscard(path, random.below(last + 1), length);
		}
		return bytes === 0 ? undefined : (1000 * bytes) / Math.max(1, clock.now() - startMs);
	} catch {
		return undefined;
	}
}

export function diskShortage({ path, proofType }: ParameterDisk, bytesPerSecond: number): Shortage | undefined {
	const needed = pointBytes(proofType);
	const readMs = (1000 * needed) / bytesPerSecond;
	if (readMs <= limits.paramsReadMs) return undefined;
	return {
		reason: `${path} is read at ${bytesText(Math.round(bytesPerSecond))}/s, so each ${circuitName(proofType)} proof takes ${coarseDuration(readMs)} to read its ${bytesText(needed)} of parameters`,
		advice: 'Move the parameters to a local SSD and set [proofs] params, or stop other work on that disk.',
	};
}
