/** Turns the `[[WinPost]]` entries of ext-prover.cfg into the [winning] section. */
import { dirname } from 'node:path';
import type { Table } from '../../../base/config/load/normalize.ts';
import type { Findings } from '../../common/findings.ts';
import { callsMesh, isFile, type Processor, programPath } from './processors.ts';

/** What the manager runs for an entry without `Bin` (`newExtProcessor` in `pkg/extproc/extproc.go`). */
const STOCK_PROGRAM = 'damocles-worker';
const STOCK_ARGS = ['processor', 'winning_post'];

/**
 * Returns undefined without an entry, and an empty section if our built-in worker should prove the blocks. A node has
 * only one WinningPoSt worker, so of several entries it takes the one with the highest weight.
 */
export function winningOf(
	all: readonly Processor[],
	file: string,
	findings: Findings,
	env: NodeJS.ProcessEnv,
): Table | undefined {
	if (all.length === 0) return undefined;
	const [entry, ...others] = all.filter((one) => !callsMesh(one)).toSorted((a, b) => b.weight - a.weight);
	if (entry === undefined) return {};
	if (others.length > 0) {
		findings.notes.push(
			`${file} has ${others.length + 1} WinPost entries, and a node runs one. It takes the first with the highest Weight.`,
		);
	}
	const { bin, args, envs, readyTimeout } = entry;
	// The built-in worker can replace the stock program, unless variables tune that program or choose its GPU.
	if (bin === undefined && Object.keys(envs).every((name) => name === 'FIL_PROOFS_PARAMETER_CACHE')) return {};
	const program = programPath(bin ?? STOCK_PROGRAM, dirname(file), env);
	if (isFile(program)) {
		const worker = [program, ...(bin === undefined ? STOCK_ARGS : args)];
		return { worker, protocol: 'damocles', env: envs, ready_timeout_ms: readyTimeout };
	}
	findings.notes.push(
		`WinPost in ${file} runs "${bin ?? STOCK_PROGRAM}", which was not found. So the built-in worker proves blocks, on the CPU. See docs/proving.md#your-own-winningpost-prover.`,
	);
	return {};
}
