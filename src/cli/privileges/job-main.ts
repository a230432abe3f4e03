/** The process of one job in jobs.ts. It opens what only root may reach, and then becomes the job's user. */
import { once } from 'node:events';
import { existsSync, openSync } from 'node:fs';
import { isUrl } from '../../node/entry/config.ts';
import type { RepairPlan } from '../../node/entry/files.ts';
import { type Download, downloadParameters } from '../params-download.ts';
import { openLine } from '../progress-line.ts';
import { type RepairFlags, repairAll } from '../repair-run.ts';
import type { Account } from '../service/account.ts';
import { dropPrivileges } from './identity.ts';
import { outcomeOf } from './monitor.ts';

export type Job = { readonly user: Account } & (
	| { readonly download: Download }
	| { readonly repair: RepairPlan; readonly flags: RepairFlags }
);

/**
 * Opens a path while this process is still root. Call the result after the change of user: it returns the path if that
 * user can reach it, and otherwise the open descriptor under /proc/self/fd.
 */
function opened(path: string): () => string {
	const descriptor = existsSync(path) ? openSync(path, 'r') : undefined;
	return () => (descriptor === undefined || existsSync(path) ? path : `/proc/self/fd/${descriptor}`);
}

async function run(job: Job): Promise<unknown> {
	// This program's own files may be closed to the user, so load now what a job loads on demand.
	await import('undici');
	openLine(process.stderr);
	if ('repair' in job) {
		const worker = job.repair.worker.map(opened);
		dropPrivileges(job.user);
		return repairAll({ ...job.repair, worker: worker.map((path) => path()) }, job.flags);
	}
	const { sources } = job.download;
	const folders = sources.map((name) =>
		typeof name === 'string' && !isUrl(name) ? { name, path: opened(name) } : undefined,
	);
	dropPrivileges(job.user);
	const reachable = sources.map((source, index) => {
		const folder = folders[index];
		return folder === undefined ? source : { name: folder.name, folder: folder.path() };
	});
	return downloadParameters({ ...job.download, sources: reachable });
}

const [job] = await once(process, 'message');
process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
process.send?.(await outcomeOf(run(job as Job)), () => process.exit());
