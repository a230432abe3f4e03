/**
 * Repairs one sector for `sectors repair`. The node plans the repair (plan.ts), but never writes to storage, so this
 * runs in the command's process. It has the native worker rebuild the sector's cache from each of its replicas, and
 * returns a row for each. `explain` turns a fault into a message with advice.
 */
import { dirname, join } from 'node:path';
import { expected, PosterError } from '../../../domain/errors.ts';
import {
	type RepairedCopy,
	type RepairFault,
	type RepairJob,
	repairSector,
} from '../../../io/native/storage/repair.ts';
import type { PlannedSector, RepairPlan } from './plan.ts';

/** A repair gives up on a file operation after this time. The largest one reads 8 MiB at the idle I/O priority. */
const REPAIR_OPERATION_MS = 120_000;

export interface RepairError {
	readonly code: string;
	readonly message: string;
	readonly advice: string;
}

/** One copy of a sector, or a sector without any. */
export interface RepairRow {
	readonly sector: number;
	readonly status: 'repaired' | 'intact' | 'failed';
	readonly replica: string | null;
	readonly cache: string | null;
	/** The files that were created or replaced. */
	readonly written: readonly string[];
	/** The directory with the replaced files. */
	readonly kept: string | null;
	readonly rowsToDiscard: number | null;
	readonly error: RepairError | null;
}

export interface RepairRun
	extends Partial<Pick<RepairJob, 'out' | 'rowsToDiscard' | 'force' | 'threads' | 'timeoutMs'>> {
	readonly progress: (done: number, total: number) => void;
	/** Storage paths that hung or failed, with the reason. Later sectors do not wait for them again. */
	readonly unsearched: Map<string, string>;
}

/** Never rejects with a `PosterError`, so that one sector does not stop the others. */
export async function repairPlanned(plan: RepairPlan, planned: PlannedSector, run: RepairRun): Promise<RepairRow[]> {
	const { sector, commR } = planned;
	const blank = { sector, replica: null, cache: null, written: [], kept: null, rowsToDiscard: null, error: null };
	const failed = (fault: RepairFault, replica: string | null = null): RepairRow => ({
		...blank,
		status: 'failed',
		replica,
		error: explain(fault, plan, planned, run),
	});
	if (commR === null) return [failed(notLive(plan, planned))];
	const storage = plan.storage.filter((path) => !run.unsearched.has(path));
	if (storage.length === 0) return [failed(blameHungPath({ code: 'no-replica', reason: NO_PATHS, path: null }, run))];
	const job = { ...plan, timeoutMs: REPAIR_OPERATION_MS, ...run, storage, sector, commR };
	const outcome = await repairSector({ ...job, pAux: planned.pAux ?? undefined }, run.progress).catch(expected);
	if (outcome instanceof PosterError) {
		const { code, message, advice = '' } = outcome;
		return [{ ...blank, status: 'failed', error: { code, message, advice } }];
	}
	for (const { path, reason } of outcome.unsearched) if (path !== null) run.unsearched.set(path, reason);
	const rowOf = (copy: RepairedCopy): RepairRow => {
		if (!('error' in copy)) return { ...blank, status: copy.written.length > 0 ? 'repaired' : 'intact', ...copy };
		const { code, path, reason } = copy.error;
		const hung = code === 'hung' ? storage.find((root) => path?.startsWith(join(root, '/'))) : undefined;
		if (hung !== undefined) run.unsearched.set(hung, reason);
		return failed(copy.error, copy.replica);
	};
	return outcome.fault === null ? outcome.copies.map(rowOf) : [failed(blameHungPath(outcome.fault, run))];
}

const NO_PATHS = 'this node has no storage paths';

function notLive({ miner }: RepairPlan, { state }: PlannedSector): RepairFault {
	if (state === 'terminated') return { code: 'terminated', reason: 'it is terminated on chain', path: null };
	return { code: 'unknown-sector', reason: `${miner} has no such sector on chain`, path: null };
}

/**
 * If the worker found no file while a storage path could not be searched, the file may be on that path. The operator is
 * then told to restore the mount, and not the sector.
 */
function blameHungPath(fault: RepairFault, { unsearched }: RepairRun): RepairFault {
	const [first] = unsearched;
	if (first === undefined || fault.path !== null) return fault;
	const [path, reason] = first;
	return { code: 'hung', reason: `it may be on a path that cannot be read: ${reason}`, path };
}

function explain(fault: RepairFault, plan: RepairPlan, planned: PlannedSector, { out }: RepairRun): RepairError {
	const { sector, holders } = planned;
	const command = `poster-node sectors repair ${sector} --miner ${plan.miner}`;
	const otherNodes = [...new Set(holders.map(({ node }) => node).filter((node) => node !== plan.node))].join(', ');
	const source = otherNodes === '' ? 'a backup' : `${otherNodes} or a backup`;
	const code = fault.code === 'no-replica' && otherNodes !== '' ? 'other-node' : fault.code;
	const advice: Readonly<Record<string, string>> = {
		'unknown-sector': 'Check the number and --miner.',
		terminated: 'A terminated sector cannot regain its power.',
		'other-node': `The sector is on ${otherNodes}. Run \`${command}\` there.`,
		'no-replica': `Mount the disk with the replica, or restore it from a backup. \`poster-node sectors ${sector}\` shows where it was last seen.`,
		'replica-damaged': `Restore the replica from ${source}, and run \`${command}\` again.`,
		'replica-unreadable': `Check the disk and the file's permissions. If the disk is failing, restore the replica from ${source}.`,
		superseded: `The chain has the sector's Snap upgrade. Mount the disk with its file in update/, or restore it from ${source}.`,
		'no-p-aux': `Restore the sector's p_aux from ${source}. Without it, only sealing the sector again can rebuild the cache.`,
		mismatch: `The replica or p_aux is damaged, or a Snap upgrade is missing from update/. Restore them from ${source}.`,
		'other-layout':
			'Leave out --rows-to-discard to keep them. Add --force only if every program that proves this sector has that FIL_PROOFS_ROWS_TO_DISCARD.',
		'read-only':
			out === undefined
				? `Run the command as a user who may write there, or write elsewhere with \`${command} --out repaired\`.`
				: 'Choose a writable directory for --out.',
		'disk-full': `Free some space in ${dirname(fault.path ?? '.')}, or write to another disk with --out. The next run continues the work.`,
		hung: 'Restore the mount, and run the command again. It continues the work.',
		busy: 'Wait for the other `sectors repair` to finish.',
	};
	const isFinal = code === 'replica-damaged' || code === 'no-p-aux' || code === 'mismatch';
	return {
		code: `repair-${code}`,
		message: `sector ${sector} ${isFinal ? 'cannot be repaired' : 'was not repaired'}: ${fault.reason}`,
		advice: advice[code] ?? 'Check the path and its disk, and run the command again.',
	};
}
