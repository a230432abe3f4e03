/**
 * Rehearses a write to the home. An idle node writes little, so a full or read-only disk might otherwise first show at
 * a deadline.
 *
 * Invariant: the step touches no file but its own `write-test`, which it removes after a successful write.
 *
 * Example: the disk has 10 MiB free, less than the 32 MiB of `limits.homeFreeBytes`. The step reports `store-stalled`
 * without writing. Once there is room, it writes and flushes 4 KiB, and passes.
 */
import { access, constants, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { limits } from '../../../../domain/limits.ts';
import { bytesText } from '../../../../text/format.ts';
import { shellCommand } from '../../../../text/shell.ts';
import { DiskCheck } from './disk-check.ts';
import type { LocalParts } from './parts.ts';
import type { Step, StepSource } from './step.ts';

const TEST_FILE = 'write-test';
const TEST_BYTES = 4096;

/** With `isReadOnly`, the step writes nothing, and checks only the free space and the permission to write. */
export function homeSteps({ home, core, clock }: LocalParts, isReadOnly = false): StepSource {
	const path = home.paths.root;
	const check = new DiskCheck(clock, () => testWrite(path, isReadOnly));
	const step: Step = {
		step: 'home',
		target: path,
		miners: [],
		async run(attempt) {
			const problem = await check.run(attempt);
			if (problem === null) return [];
			const node = core.nameOf(core.self);
			const reason = `The home ${path} cannot take the next proof or message: ${problem === 'hung' ? 'a test write hangs' : problem}.`;
			const advice = `Free space on ${node} if its disk is full, but keep the home's keys and database. Otherwise fix the write error that this alarm quotes. Check with \`${shellCommand(['df', '-h', path])}\` and \`${shellCommand(['ls', '-ld', path])}\`.`;
			return [{ code: 'store-stalled', subject: core.self, facts: { reason, advice, node, path } }];
		},
	};
	return () => [step];
}

/** Returns the problem, or null. */
async function testWrite(root: string, isReadOnly: boolean): Promise<string | null> {
	const file = join(root, TEST_FILE);
	try {
		const { bavail, bsize } = await statfs(root);
		if (bavail * bsize < limits.homeFreeBytes) return `its disk has only ${bytesText(bavail * bsize)} free`;
		if (isReadOnly) return await access(root, constants.W_OK).then(() => null);
		await writeFile(file, new Uint8Array(TEST_BYTES), { flush: true, mode: 0o600 });
		await rm(file);
		return null;
	} catch (error) {
		return `a test write failed (${(error as Error).message})`;
	}
}
