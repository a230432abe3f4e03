/** Spreads the cases over several meshes. Each mesh has one fault at a time, and is replaced if it stays broken. */
import { Semaphore } from '../../../src/ports/semaphore.ts';
import type { Case } from './cases.ts';
import type { Layout } from './layouts.ts';
import { Rig } from './rig.ts';
import { drillPatience, type Outcome, type Patience, Trial } from './trial.ts';

export interface Row extends Partial<Outcome> {
	readonly case: string;
	readonly isFault: boolean;
	readonly isAttached: boolean;
	readonly ok: boolean;
	/** Why this machine cannot stage the case. */
	readonly skipped?: string;
	/** The folder with the logs of a failed case. */
	readonly logs?: string;
}

export interface DrillOptions {
	/** Meshes that run side by side. */
	readonly jobs: number;
	readonly patience?: (layout: Layout) => Patience;
	/** Aborting it takes the meshes down. */
	readonly signal?: AbortSignal;
}

export async function runDrill(cases: readonly Case[], options: DrillOptions, report: (row: Row) => void) {
	const { jobs, patience = drillPatience, signal = new AbortController().signal } = options;
	const aborted = new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
	const queue = [...cases];
	const rows: Row[] = [];
	const record = (each: Case, row: Omit<Row, 'case' | 'isFault' | 'isAttached'>): void => {
		rows.push({ case: each.name, isFault: 'inject' in each, isAttached: 'caller' in each.layout, ...row });
		report(rows.at(-1));
	};
	const take = (layout: Layout): Case | undefined => {
		const index = queue.findIndex((each) => each.layout === layout);
		return index < 0 ? undefined : queue.splice(index, 1)[0];
	};
	// Meshes start in turn. Members that start far apart on a busy machine would rightly be reported as down.
	const starts = new Semaphore(1);
	const useMesh = async (first: Case): Promise<void> => {
		await using stack = new AsyncDisposableStack();
		let rig: Rig;
		const release = await starts.acquire(signal);
		try {
			rig = await Rig.start(first.layout, stack);
		} catch (error) {
			return record(first, { ok: false, problems: [`the mesh did not start: ${(error as Error).message}`] });
		} finally {
			release();
		}
		let keepsLogs = false;
		for (let each = first; each !== undefined; each = take(first.layout)) {
			const skipped = 'needs' in each && rig.lacks[each.needs];
			if (skipped) {
				record(each, { ok: false, skipped });
				continue;
			}
			const outcome = await Promise.race([new Trial(rig, patience(each.layout)).run(each), aborted]);
			const ok = outcome.problems.length === 0;
			record(each, { ok, ...outcome, ...(!ok && { logs: rig.bench.folder }) });
			if (!ok && !outcome.cleared) return;
			keepsLogs ||= !ok;
		}
		if (!keepsLogs) rig.bench.finish();
	};
	const work = async (): Promise<void> => {
		while (queue.length > 0 && !signal.aborted) await useMesh(queue.shift());
	};
	const failure = (await Promise.allSettled(Array.from({ length: jobs }, work))).find((end) => 'reason' in end);
	if (failure) throw failure.reason;
	return summarize(rows);
}

/** A skipped case counts nowhere but in `skipped`. A run that staged nothing is not ok. */
export function summarize(rows: readonly Row[]) {
	const staged = rows.filter(({ skipped }) => skipped === undefined);
	const faults = staged.filter(({ isFault }) => isFault);
	return {
		ok: staged.length > 0 && staged.every(({ ok }) => ok),
		faults: faults.length,
		attached: staged.filter(({ isAttached }) => isAttached).length,
		namedInTime: faults.filter(({ namedInTime }) => namedInTime).length,
		cleared: faults.filter(({ cleared }) => cleared).length,
		notifications: staged.reduce((sum, { notifications = [] }) => sum + notifications.length, 0),
		falseAlarms: staged.reduce((sum, { falseAlarms = 0 }) => sum + falseAlarms, 0),
		skipped: rows.flatMap((row) => (row.skipped ? [{ case: row.case, reason: row.skipped }] : [])),
	};
}
