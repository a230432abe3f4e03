/** The table of `poster-node compute`: one line per partition with the time of each step. */

import { COMPUTE_STEPS, type ComputePartition, type ComputeState } from '../../node/entry/reports.ts';
import { countOf, duration } from '../../text/format.ts';
import { phaseText } from '../../text/phases.ts';
import { renderCheckedSectors } from './sectors.ts';
import { type Column, renderTable } from './table.ts';

const columns: readonly Column<ComputePartition>[] = [
	{ title: 'Partition', align: 'right', cell: ({ partition }) => String(partition) },
	{ title: 'Sectors', align: 'right', cell: ({ sectors }) => String(sectors) },
	{ title: 'Skipped', align: 'right', cell: ({ skipped }) => String(skipped.length) },
	{ title: 'Prover', align: 'left', cell: ({ holder }) => holder ?? '-' },
	{ title: 'Phase', align: 'left', cell: phase },
	...COMPUTE_STEPS.map(
		(step): Column<ComputePartition> => ({
			title: step === 'open' ? 'Read' : `${step.charAt(0).toUpperCase()}${step.slice(1)}`,
			align: 'right',
			cell: ({ stepMs }) => (stepMs[step] === undefined ? '-' : duration(stepMs[step])),
		}),
	),
];

export function renderCompute(state: ComputeState, width?: number): string {
	const { miner, deadline, wallMs, partitions, check, badSectors = [], faultyOmitted = 0 } = state;
	if (state.state === 'running' && check?.total && check.ms === 0)
		return `Deadline ${deadline} of ${miner}: ${check.checked} of ${countOf(check.total, 'sector')} checked`;
	if (state.state === 'empty') return `Deadline ${deadline} of ${miner} has nothing to prove.`;
	if (state.error !== null && partitions.length === 0 && badSectors.length === 0)
		return `Deadline ${deadline} of ${miner} was not proven.\n\n${state.error}`;
	const proven = partitions.filter(({ proof }) => proof !== null).length;
	const head = `Deadline ${deadline} of ${miner}: ${proven} of ${countOf(partitions.length, 'partition')} proven, ${duration(wallMs)} (${state.state})`;
	const foot = state.submit ? 'The submitters send these proofs to the chain.' : 'Dry run: nothing was sent.';
	const why = state.error === null ? [] : [state.error, ''];
	const notes = [
		// While the run lasts, the text is redrawn and must fit the screen.
		...(badSectors.length > 0 && state.state !== 'running' ? [renderCheckedSectors(badSectors), ''] : []),
		...(check?.ms
			? [`Reading ${countOf(check.total, 'sector')} from disk before the run took ${duration(check.ms)}.`]
			: []),
		...(faultyOmitted > 0
			? [`Not tested: ${countOf(faultyOmitted, 'sector')} faulty on chain. Add --include-faulty.`]
			: []),
	];
	return [head, '', ...why, renderTable(columns, partitions, width), '', ...notes, foot].join('\n');
}

function phase({ phase: name, permille }: ComputePartition): string {
	return permille > 0 && permille < 1000 ? `${phaseText(name)} ${Math.floor(permille / 10)}%` : phaseText(name);
}
