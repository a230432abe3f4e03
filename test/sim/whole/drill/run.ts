/** Spreads the cases over child processes, and sums up their results. */
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { forkSimulator } from '../fork.ts';
import { CASES } from './cases/index.ts';
import type { Outcome } from './trial.ts';

const CHILD = join(import.meta.dirname, 'child.ts');
const EXTRA_PER_FAULT = 0.3;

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
		using simulator = forkSimulator(CHILD);
		for (const name of queue) {
			using real = CASES[name].isReal ? (await import('./namespaces.ts')).forkIsolated(CHILD) : undefined;
			const row = await ask(real ?? simulator, name);
			rows.push(row);
			report?.(row);
		}
	};
	await Promise.all(names.slice(0, jobs).map(work));
	return rows;
}

function ask(child: ChildProcess, name: string): Promise<Row> {
	const { promise, resolve, reject } = Promise.withResolvers<Row>();
	const crashed = (): void => reject(new Error(`${name} crashed its process`));
	child.once('message', resolve).once('exit', crashed).send(name);
	return promise.finally(() => child.off('exit', crashed));
}

/** A run is not ok without a case, if this machine could not stage one, or with over 1.3 messages per fault. */
export function summarize(rows: readonly Row[], skipped: readonly string[] = []) {
	const faults = rows.filter(({ isFault }) => isFault);
	const falseAlarms = rows.reduce((sum, row) => sum + row.falseAlarms, 0);
	const isQuiet = falseAlarms <= Math.ceil(EXTRA_PER_FAULT * faults.length);
	return {
		ok: rows.length > 0 && skipped.length === 0 && isQuiet && rows.every(({ ok }) => ok),
		faults: faults.length,
		attached: rows.filter(({ isAttached }) => isAttached).length,
		namedInTime: faults.filter(({ namedInTime }) => namedInTime).length,
		cleared: faults.filter(({ cleared }) => cleared).length,
		notifications: rows.reduce((sum, { notifications }) => sum + notifications.length, 0),
		falseAlarms,
		skipped,
	};
}
