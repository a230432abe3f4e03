/** The output of `plan` and `maintenance`. */

import { limits } from '../../domain/limits.ts';
import { safeText } from '../../domain/safe-text.ts';
import { countOf, duration } from '../../domain/text.ts';
import type { Problem } from '../../node/monitoring/planning/forecast.ts';
import type { Interval, MaintenanceReport } from '../../node/monitoring/planning/maintenance.ts';
import type { PlannedDeadline, PlanReport } from '../../node/monitoring/planning/plan.ts';
import { dateText } from './date.ts';
import { type Column, renderTable } from './table.ts';

const PROBLEMS: Readonly<Record<Problem, { readonly text: string; readonly fix: string }>> = {
	'too-slow': { text: 'too slow', fix: 'Add proving slots or faster provers.' },
	'no-prover': { text: 'no prover', fix: 'Add a prover. A new one counts once it has timed a proof.' },
	'no-chain': { text: 'no chain node', fix: 'Give another member the chain role.' },
	'no-submitter': { text: 'no submitter', fix: 'Give another member the submitter role.' },
	'sectors-lost': { text: 'sectors unavailable', fix: 'Let another storage node serve the same sectors.' },
};

const columns: readonly Column<PlannedDeadline>[] = [
	{ title: 'Miner', align: 'left', cell: ({ miner }) => miner },
	{ title: 'Deadline', align: 'right', cell: ({ deadline }) => String(deadline) },
	{ title: 'Opens in', align: 'right', cell: ({ openInMs }) => duration(openInMs) },
	{ title: 'Partitions', align: 'right', cell: ({ partitions }) => String(partitions) },
	{ title: 'Slots', align: 'right', cell: ({ slots }) => String(slots) },
	{ title: 'Needs', align: 'right', cell: ({ neededMs }) => (neededMs === null ? '-' : duration(neededMs)) },
	{ title: 'Spare', align: 'right', cell: ({ spareMs }) => (spareMs === null ? '-' : duration(spareMs)) },
	{
		title: 'Fits',
		align: 'left',
		cell: (row) => (row.fits ? { text: 'yes', style: 'green' } : { text: `no: ${whyNot(row)}`, style: 'red' }),
	},
];

export function renderPlan({ lose, add, down, alarms, tightest, deadlines }: PlanReport): string {
	if (tightest === null) return 'No deadline has a partition to prove.';
	const due = deadlines.filter(({ partitions }) => partitions > 0);
	const failing = due.filter(({ fits }) => !fits);
	const lines: string[] = [];
	if (lose !== null) lines.push(`Planned without ${lose}.`);
	if (add !== null) lines.push(`Planned with ${countOf(add.partitions, 'more partition')} for ${add.miner}.`);
	if (down.length > 0) lines.push(`Not counted, because down or draining: ${down.join(', ')}.`);
	const all = `${deadlines.length} deadlines${due.length < deadlines.length ? ` (${deadlines.length - due.length} empty)` : ''}`;
	lines.push(failing.length === 0 ? `All ${all} fit.` : `${failing.length} of ${all} will not fit.`);
	const spare = `${duration(tightest.spareMs ?? 0)} to spare before the ${limits.marginEpochs}-epoch safety margin`;
	lines.push(
		`Tightest: deadline ${tightest.deadline} of ${tightest.miner}, ${tightest.fits ? spare : whyNot(tightest)}.`,
	);
	lines.push(...new Set(failing.flatMap(({ problems }) => problems.map((problem) => PROBLEMS[problem].fix))));
	lines.push(...alarmLines(alarms));
	return [renderTable(columns, due), '', ...lines.map(safeText)].join('\n');
}

function alarmLines(alarms: readonly string[]): readonly string[] {
	if (alarms.length === 0) return [];
	return ['Fix these alarms first (see `poster-node alerts`):', ...alarms.map((alarm) => `- ${alarm}`)];
}

function whyNot({ problems, lostSectors }: PlannedDeadline): string {
	const lost = `${countOf(lostSectors, 'sector')} unavailable`;
	return problems.map((problem) => (problem === 'sectors-lost' ? lost : PROBLEMS[problem].text)).join(', ');
}

export function renderMaintenance(report: MaintenanceReport): string {
	const { node, minutes, interval, longest, problems, soleSectors, down } = report;
	const lines: string[] = [];
	if (interval === null) {
		lines.push(`${node} cannot be down for ${countOf(minutes, 'minute')} without risking a deadline.`);
		if (longest !== null) lines.push(`The longest safe interval is ${intervalText(longest)}.`);
	} else {
		lines.push(`${node} can be down ${intervalText(interval)}.`);
		const { endedBy } = interval;
		lines.push(
			endedBy === null
				? 'The other members cover its work, as long as they stay up.'
				: `Then deadline ${endedBy.deadline} of ${endedBy.miner} needs it.`,
		);
	}
	if (down.length > 0) lines.push(`Already down or draining: ${down.join(', ')}.`);
	if (problems.length > 0) lines.push(`Without it: ${problemList(report)}.`);
	if (soleSectors > 0)
		lines.push(`Only it serves ${countOf(soleSectors, 'sector')}, so a block won during the downtime may be lost.`);
	lines.push(...alarmLines(report.alarms));
	if (interval === null) lines.push(...problems.map((problem) => PROBLEMS[problem].fix));
	else if (interval.startInMs > 0)
		lines.push('The start is an estimate. Run this command again before you stop the node.');
	else lines.push(`To stop it, run \`poster-node stop --drain\` on ${node}.`);
	return lines.map(safeText).join('\n');
}

/** Null if the mesh does not need the node. */
export function stopWarning(report: MaintenanceReport): string | null {
	const { interval, problems } = report;
	if (problems.length === 0) return null;
	const backBy = interval?.startInMs === 0 ? interval.endWallMs : null;
	const when = backBy === null ? 'at once' : `before ${dateText(backBy)} UTC`;
	return `Start this node again ${when}. Without it: ${problemList(report)}.`;
}

function problemList({ problems }: MaintenanceReport): string {
	return problems.map((problem) => PROBLEMS[problem].text).join(', ');
}

function intervalText({ startInMs, startWallMs, endWallMs }: Interval): string {
	const from = startInMs === 0 ? 'from now' : `from ${dateText(startWallMs)} UTC (in ${duration(startInMs)})`;
	if (endWallMs === null) return `${from} on`;
	return `${from} until ${dateText(endWallMs)} UTC, for ${duration(endWallMs - startWallMs)}`;
}
