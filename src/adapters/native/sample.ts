/** Creates a benchmark job: one synthetic sector, which the prover pads to a full partition. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { PosterError } from '../../domain/errors.ts';
import { actorId, hex32, sectorNumber } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import type { ProofJob } from '../../ports/prover.ts';
import { type FrameHeader, numberField, textField } from './frame.ts';

const run = promisify(execFile);

/** `command` is the worker without a mode. The caller removes the spool file. Rejects with `sample-failed`. */
export async function makeSample(
	command: readonly string[],
	folder: string,
	proofType: PoStProofType,
	signal: AbortSignal,
): Promise<ProofJob> {
	const path = join(folder, `${proofType}-${randomUUID()}.vanilla`);
	const [file, ...args] = [...command, 'sample-vanilla', '--proof-type', String(proofType), '--out', path];
	try {
		await mkdir(folder, { recursive: true, mode: 0o700 });
		const options = { signal, timeout: limits.nativeAnswerMs, maxBuffer: limits.nativeHeaderBytes };
		const { stdout } = await run(file, args, options);
		const line = JSON.parse(stdout) as FrameHeader;
		return {
			statement: {
				proofType,
				// No circuit constrains the miner.
				miner: actorId(0),
				randomness: hex32(textField(line, 'randomness')),
				sectors: [{ number: sectorNumber(numberField(line, 'sector')), commR: hex32(textField(line, 'commR')) }],
			},
			spool: { path, slotOf: () => 0 },
		};
	} catch (cause) {
		await rm(path, { force: true }).catch(() => undefined);
		throw new PosterError('sample-failed', `no sample of proof type ${proofType} could be made`, {
			cause,
			advice: `Check that ${file} is executable, that ${folder} is writable, and that its disk and the memory are not full.`,
		});
	}
}
