/**
 * The process that downloads parameters or repairs sectors under sudo, as the owner of the target directory.
 *
 * jobs.ts starts it as root, and sends it one `Job`. It opens the files that only root may reach, becomes the job's
 * user, does the work, and sends back the outcome.
 */
import { once } from 'node:events';
import { existsSync, openSync } from 'node:fs';
import { isUrl } from '../../node/entry/config.ts';
import type { RepairPlan } from '../../node/entry/files.ts';
import { EXIT } from '../process/exit.ts';
import type { Account } from '../service/account.ts';
import { surviveOutputErrors } from '../terminal/output.ts';
import { openLine } from '../terminal/progress-line.ts';
import { type Download, downloadParameters, type Source } from '../work/params-download.ts';
import { type RepairFlags, repairAll } from '../work/repair-run.ts';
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
function openAsRoot(path: string): () => string {
	const descriptor = existsSync(path) ? openSync(path, 'r') : undefined;
	return () => (descriptor === undefined || existsSync(path) ? path : `/proc/self/fd/${descriptor}`);
}

/** The same for a source of parameters. Only a directory needs it. */
function openSourceAsRoot(source: Source): () => Source {
	if (typeof source !== 'string' || isUrl(source)) return () => source;
	const path = openAsRoot(source);
	return () => ({ name: source, folder: path() });
}

async function run(job: Job): Promise<unknown> {
	// This program's own files may be closed to the user, so load now what a job loads on demand.
	await import('undici');
	openLine(process.stderr);
	if ('repair' in job) {
		const worker = job.repair.worker.map(openAsRoot);
		dropPrivileges(job.user);
		return repairAll({ ...job.repair, worker: worker.map((path) => path()) }, job.flags);
	}
	const sources = job.download.sources.map(openSourceAsRoot);
	dropPrivileges(job.user);
	return downloadParameters({ ...job.download, sources: sources.map((source) => source()) });
}

surviveOutputErrors(EXIT.failed);
const [job] = await once(process, 'message');
process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
process.send?.(await outcomeOf(run(job as Job)), () => process.exit());
