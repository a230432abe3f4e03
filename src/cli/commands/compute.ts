/** `compute` proves a deadline across the mesh and shows the time of each step. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { limits } from '../../domain/limits.ts';
import { makeWritableFolder, writeFileAtomic } from '../../node/entry/home.ts';
import type { ComputeState } from '../../node/entry/reports.ts';
import { type ControlClient, connectControl, type Posts } from '../control-client.ts';
import { EXIT } from '../exit.ts';
import { type CommonOptions, printRemark, printResult, safeScreen } from '../output.ts';
import { liveText } from '../progress-line.ts';
import { renderCompute } from '../render/compute.ts';

export interface ComputeOptions extends CommonOptions, Readonly<Posts['/compute']['body']> {
	readonly strict?: boolean;
	readonly out?: string;
}

/** These signals cancel the run. Otherwise the mesh would keep proving after the command exits. */
const CANCELLING = ['SIGINT', 'SIGTERM'] as const;

export async function compute(options: ComputeOptions): Promise<void> {
	const node = await connectControl(options.home);
	if (options.out !== undefined) await makeWritableFolder(options.out);
	const state = await run(node, options);
	const files = options.out === undefined ? [] : await saveProofs(state, options.out);
	printResult(options.json, { ...state, files }, () =>
		[renderCompute(state), ...files.map((file) => `Saved ${file}`)].join('\n'),
	);
	if (options.strict && state.partitions.some(({ skipped }) => skipped.length > 0)) process.exitCode = EXIT.failed;
	if (state.state !== 'done' && state.state !== 'empty') process.exitCode = EXIT.failed;
}

/** Installs the signal handlers before starting the run, so that no signal can orphan it. */
async function run(node: ControlClient, options: ComputeOptions): Promise<ComputeState> {
	const { deadline, partition, miner, includeFaulty, submit = false } = options;
	let cancelled = false;
	const cancel = (): void => {
		cancelled = true;
	};
	for (const signal of CANCELLING) process.once(signal, cancel);
	try {
		const asked = { deadline, partition, miner, submit, includeFaulty };
		const { id } = await node.post('/compute', asked, limits.computeStartMs);
		const show = options.json ? () => undefined : progressTable();
		for (;;) {
			const state = await node.get(`/compute/${id}`);
			if (state.state !== 'running') return state;
			show(state);
			if (cancelled) await node.delete(`/compute/${id}`);
			await sleep(limits.watchMs);
		}
	} finally {
		for (const signal of CANCELLING) process.off(signal, cancel);
	}
}

/** Shows progress on stderr if it is a terminal. */
function progressTable(): (state: ComputeState) => void {
	if (!process.stderr.isTTY) {
		let isAnnounced = false;
		return () => {
			if (!isAnnounced) printRemark('Proving. Press Ctrl-C to cancel.');
			isAnnounced = true;
		};
	}
	const update = liveText(process.stderr);
	return (state) => update(safeScreen(renderCompute(state, process.stderr.columns)));
}

/** Writes one JSON file per proven partition. */
async function saveProofs(state: ComputeState, folder: string): Promise<string[]> {
	const { miner, deadline, randomness, proofType } = state;
	const files: string[] = [];
	for (const { partition, proof, skipped } of state.partitions) {
		if (proof === null) continue;
		const file = join(folder, `${miner}-deadline-${deadline}-partition-${partition}.json`);
		const content = { miner, deadline, partition, randomness, proofType, skipped, proof };
		await writeFileAtomic(file, `${JSON.stringify(content, null, '\t')}\n`, 0o644);
		files.push(file);
	}
	return files;
}
