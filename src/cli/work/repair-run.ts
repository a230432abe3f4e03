/** The work of `sectors repair`, once the node has planned it. It may run in another process than the command. */
import { type RepairPlan, type RepairRow, repairPlanned } from '../../node/entry/files.ts';
import { renderRepairRow, repairProgress } from '../render/repair.ts';
import { printText } from '../terminal/output.ts';
import { openLine, type ProgressLine } from '../terminal/progress-line.ts';

export interface RepairFlags {
	readonly json?: boolean;
	readonly out?: string;
	readonly threads?: number;
	readonly rowsToDiscard?: number;
	readonly force?: boolean;
}

export interface Repaired extends Pick<RepairPlan, 'unsearched'> {
	readonly rows: readonly RepairRow[];
}

const SILENT: ProgressLine = { show: () => undefined, note: () => undefined, done: () => undefined };

export function repairLine({ json }: RepairFlags): ProgressLine {
	return json && !process.stderr.isTTY ? SILENT : openLine(process.stderr);
}

export async function repairAll(plan: RepairPlan, flags: RepairFlags): Promise<Repaired> {
	const line = repairLine(flags);
	const unsearched = new Map(plan.unsearched.map(({ path, reason }) => [path, reason]));
	const rows: RepairRow[] = [];
	for (const [position, planned] of plan.sectors.entries()) {
		const describe = repairProgress(planned.sector, position, plan.sectors.length);
		const progress = (done: number, total: number): void =>
			line.show(`sector ${planned.sector}`, describe(done, total, performance.now()), done / total);
		const copies = await repairPlanned(plan, planned, { ...flags, progress, unsearched }).finally(() => line.done());
		rows.push(...copies);
		// A long run may be interrupted before its report.
		for (const row of flags.json ? [] : copies) printText(renderRepairRow(row));
	}
	return { rows, unsearched: [...unsearched].map(([path, reason]) => ({ path, reason })) };
}
