/** `compute` proves a deadline across the mesh and shows the time of each step. */

import { setTimeout as sleep } from 'node:timers/promises';
import { expected } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { ComputeState } from '../../node/entry/reports.ts';
import { phaseText } from '../../text/phases.ts';
import { type ControlClient, connectControl, type Posts } from '../client/control-client.ts';
import { askRoot } from '../privileges/index.ts';
import { EXIT } from '../process/exit.ts';
import { HANGUP } from '../process/hangups.ts';
import { waitNotes } from '../render/claims.ts';
import { renderCompute } from '../render/compute.ts';
import { type CommonOptions, printRemark, printResult, safeScreen } from '../terminal/output.ts';
import { liveText } from '../terminal/progress-line.ts';

export interface ComputeOptions extends CommonOptions, Readonly<Posts['/compute']['body']> {
	readonly strict?: boolean;
	readonly out?: string;
}

/** These signals cancel the run. Otherwise the mesh would keep proving after the command exits. */
const CANCELLING = ['SIGINT', 'SIGTERM', ...HANGUP];
/** A healthy mesh claims a partition within this time, so earlier reasons are not worth showing. */
const CLAIM_MS = 3_000;

export async function compute(options: ComputeOptions): Promise<void> {
	const node = await connectControl(options.home);
	// Saving no proofs only checks the directory, so that a wrong --out fails before the long run.
	if (options.out !== undefined) await askRoot('saveProofs', options, []);
	const state = await run(node, options);
	const files = options.out === undefined ? [] : await askRoot('saveProofs', options, proofsOf(state));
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
		const show = options.json ? undefined : progressTable();
		for (;;) {
			const state = await node.get(`/compute/${id}`);
			if (state.state !== 'running') return state;
			if (cancelled) await node.delete(`/compute/${id}`);
			else show?.(state, await waitsOf(node, state));
			await sleep(limits.watchMs);
		}
	} finally {
		for (const signal of CANCELLING) process.off(signal, cancel);
	}
}

/** Why the run's partitions wait, in the words of `claims`. The run goes on if the node cannot say. */
async function waitsOf(node: ControlClient, { partitions, wallMs, check }: ComputeState): Promise<readonly string[]> {
	const sinceSectorsReadMs = wallMs - check.ms;
	if (sinceSectorsReadMs < CLAIM_MS) return [];
	if (partitions.length === 0) return ['Waiting for the announced partitions. If this lasts, run `poster-node nodes`.'];
	const report = await node.get('/claims', { waits: true }).catch(expected);
	if (report instanceof Error) return [];
	const rows = report.claims.filter((row) => partitions.some(({ work }) => work === row.work));
	return waitNotes(rows, 'If this lasts, run `poster-node status`.');
}

/** Shows progress on stderr. A terminal gets a table that is redrawn, and a file gets each line once. */
function progressTable(): (state: ComputeState, waits: readonly string[]) => void {
	if (!process.stderr.isTTY) {
		const shown = new Set<string>();
		return ({ submit, wallMs, partitions }, waits) => {
			// A dry run reports no time until it has read its sectors.
			const step = !submit && wallMs === 0 ? 'Reading the sectors' : 'Proving';
			const phases = partitions.map(({ partition, phase }) => `Partition ${partition}: ${phaseText(phase)}`);
			for (const line of [`${step}. Press Ctrl-C to cancel.`, ...phases, ...waits]) {
				if (!shown.has(line)) printRemark(line);
				shown.add(line);
			}
		};
	}
	const update = liveText(process.stderr);
	return (state, waits) => update(safeScreen([renderCompute(state, process.stderr.columns), ...waits].join('\n')));
}

function proofsOf({ miner, deadline, randomness, proofType, partitions }: ComputeState) {
	const proven = partitions.filter(({ proof }) => proof !== null);
	return proven.map(({ partition, skipped, proof }) => ({
		miner,
		deadline,
		partition,
		randomness,
		proofType,
		skipped,
		proof,
	}));
}
