/** Checks that the machine is large enough, then builds the programs and the test parameters. */
import { existsSync } from 'node:fs';
import { mkdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { prepareNative } from '../../../src/cli/demo/preparation.ts';
import { progressText } from '../../../src/cli/demo/progress-text.ts';
import { PUBLISHED_PARAMETERS } from '../../../src/domain/proofs/parameters.ts';
import { runNative } from '../../../src/io/native/worker/one-shot.ts';
import { checkParameterLayout } from '../../../src/io/params/inspect.ts';
import { bytesText } from '../../../src/text/format.ts';
import { buildUpstream } from '../../conformance/upstream.ts';
import type { Tools } from '../../support/fleet.ts';
import type { Options } from './options.ts';
import { note } from './report.ts';

const MEMORY_BYTES = { 'stand-in': 3e9, real: 14e9 };
const MACHINE_BYTES = 200e6;
/** Directory entries, spools, stores and logs. */
const RUN_DISK_BYTES = 1e9;
const PROGRESS_MS = 15_000;

export async function prepare(
	folder: string,
	{ snark, size, shape, params, loseDisk, machines }: Options,
	signal: AbortSignal,
): Promise<Tools> {
	if (process.platform !== 'linux') throw new Error('The rehearsal reads /proc and runs only on Linux.');
	const real = snark === 'real';
	const testParameters = params ?? join(folder, 'params');
	await mkdir(testParameters, { recursive: true });
	// Test parameters have the name and size of the published file.
	const file = PUBLISHED_PARAMETERS.find(
		({ proofType, name }) => proofType === shape.proofType && name.endsWith('.params'),
	);
	if (file === undefined) throw new Error(`The ${size} parameters are missing from the catalogue.`);
	const path = join(testParameters, file.name);
	requireFree(
		'memory',
		Math.max(MEMORY_BYTES[snark], machines * MACHINE_BYTES),
		process.availableMemory(),
		'Stop other programs or use a larger machine.',
	);
	await requireDisk(folder, RUN_DISK_BYTES, '--dir');
	if (real && !existsSync(path)) await requireDisk(testParameters, file.bytes + RUN_DISK_BYTES, '--params');

	let noteAtMs = 0;
	const progress = (text: string) => {
		if (performance.now() < noteAtMs) return;
		noteAtMs = performance.now() + PROGRESS_MS;
		note(text);
	};
	const native = await prepareNative((step) => progress(progressText(step)), signal);
	if (loseDisk) {
		note("Building the decoder from Filecoin's libraries. The first build takes minutes.");
		await buildUpstream();
	}
	if (real && existsSync(path)) {
		await checkParameterLayout(path, path.replace(/\.params$/, '.vk'));
	} else {
		const args = ['params', 'generate-test', '--dir', testParameters, '--size', size, '--fast'];
		await runNative(
			native,
			real ? args : [...args, '--vk-only'],
			({ done = 0, total = 1 }) =>
				progress(progressText({ what: 'test parameters', share: Number(done) / Number(total), leftMs: undefined })),
			signal,
		);
	}
	return { native, testParameters };
}

async function requireDisk(folder: string, bytes: number, option: string) {
	const { bavail, bsize } = await statfs(folder);
	requireFree(
		`disk space in ${folder}`,
		bytes,
		bavail * bsize,
		`Free some space or choose another disk with ${option}.`,
	);
}

function requireFree(what: string, needed: number, free: number, advice: string) {
	if (free < needed)
		throw new Error(`Not enough ${what}: ${bytesText(needed)} needed, ${bytesText(free)} available. ${advice}`);
}
