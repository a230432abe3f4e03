/** The table of `poster-node compute`: one line per partition with the time of each step. */

import { COMPUTE_STEPS, type ComputePartition, type ComputeState } from '../../node/entry/reports.ts';
import { countOf, duration } from '../../text/format.ts';
import { phaseText } from '../../text/phases.ts';
import { renderCheckedSectors } from './sectors.ts';
import { type Column, numberColumn, renderTable, textColumn } from './table.ts';

const columns: readonly Column<ComputePartition>[] = [
	numberColumn('Partition', ({ partition }) => partition),
	numberColumn('Sectors', ({ sectors }) => sectors),
	numberColumn('Skipped', ({ skipped }) => skipped.length),
	textColumn('Prover', ({ holder }) => holder ?? '-'),
	textColumn('Phase', phase),
	...COMPUTE_STEPS.map(
		(step): Column<ComputePartition> => ({
			title: step === 'open' ? 'Read' : `${step.charAt(0).toUpperCase()}${step.slice(1)}`,
			align: 'right',
			cell: ({ stepMs }) => (stepMs[step] === undefined ? '-' : duration(stepMs[step])),
		}),
	),
];

export function renderCompute(state: ComputeState, width?: number): string {
	const { miner, deadline, wallMs, partitions, check, badSectors, faultyOmitted } = state;
	const title = `Deadline ${deadline} of ${miner}`;
	const isRunning = state.state === 'running';
	// A dry run first reads its sectors from disk. `check.ms` is 0 until that is done.
	if (isRunning && check.total > 0 && check.ms === 0)
		return `${title}: ${check.checked} of ${countOf(check.total, 'sector')} checked`;
	if (state.state === 'empty') return `${title} has nothing to prove.`;
	const hasRows = partitions.length > 0 || badSectors.length > 0;
	if (state.error !== null && !hasRows) return `${title} was not proven.\n\n${state.error}`;

	const proven = partitions.filter(({ proof }) => proof !== null).length;
	const skipped = partitions.reduce((sum, one) => sum + one.skipped.length, 0);
	const skips = skipped > 0 ? `, ${countOf(skipped, 'sector')} skipped` : '';
	const progress = `${proven} of ${countOf(partitions.length, 'partition')} proven${skips}`;
	const lines = [`${title}: ${progress}, ${duration(wallMs)} (${state.state})`, ''];
	if (state.error !== null) lines.push(state.error, '');
	lines.push(renderTable(columns, partitions, width), '');
	// While the run lasts, the text is redrawn and must fit the screen.
	if (badSectors.length > 0 && !isRunning) lines.push(renderCheckedSectors(badSectors), '');
	if (check.ms > 0)
		lines.push(`Reading ${countOf(check.total, 'sector')} from disk before the run took ${duration(check.ms)}.`);
	if (faultyOmitted > 0)
		lines.push(`Not tested: ${countOf(faultyOmitted, 'sector')} faulty on chain. Add --include-faulty.`);
	lines.push(state.submit ? 'The submitters send these proofs to the chain.' : 'Dry run: nothing was sent.');
	return lines.join('\n');
}

function phase({ phase: name, permille }: ComputePartition): string {
	return permille > 0 && permille < 1000 ? `${phaseText(name)} ${Math.floor(permille / 10)}%` : phaseText(name);
}
