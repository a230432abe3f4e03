/** Spreads the cases over child processes, and sums up their results. */
import { once } from 'node:events';
import { join } from 'node:path';
import { forkSimulator } from '../whole/fork.ts';
import type { Outcome } from './trial.ts';

export interface Row extends Outcome {
	readonly case: string;
	readonly isFault: boolean;
	readonly isAttached: boolean;
	readonly ok: boolean;
	/** The file with the logs of a failed case. */
	readonly logs?: string;
}

export async function runDrill(names: readonly string[], jobs: number, report?: (row: Row) => void): Promise<Row[]> {
	const queue = names.values();
	const rows: Row[] = [];
	const work = async (): Promise<void> => {
		const child = forkSimulator(join(import.meta.dirname, 'child.ts'));
		const exited = once(child, 'exit');
		for (const name of queue) {
			child.send(name);
			const [row] = await Promise.race([once(child, 'message'), exited]);
			if (row?.case !== name) throw new Error(`${name} crashed the simulator`);
			rows.push(row);
			report?.(row);
		}
		child.kill();
	};
	await Promise.all(names.slice(0, jobs).map(work));
	return rows;
}

/** A run without a case is not ok. Every machine can stage every case, so `skipped` is empty. */
export function summarize(rows: readonly Row[]) {
	const faults = rows.filter(({ isFault }) => isFault);
	return {
		ok: rows.length > 0 && rows.every(({ ok }) => ok),
		faults: faults.length,
		attached: rows.filter(({ isAttached }) => isAttached).length,
		namedInTime: faults.filter(({ namedInTime }) => namedInTime).length,
		cleared: faults.filter(({ cleared }) => cleared).length,
		notifications: rows.reduce((sum, { notifications }) => sum + notifications.length, 0),
		falseAlarms: rows.reduce((sum, { falseAlarms }) => sum + falseAlarms, 0),
		skipped: [],
	};
}
