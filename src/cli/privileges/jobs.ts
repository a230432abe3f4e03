/**
 * Under sudo, `params fetch` and `sectors repair` write into the miner's directories, which the home's owner often
 * cannot. Root runs such a job in another process (job-main.ts), as the directory's owner.
 *
 * The directories in a request come from the config or the node, which root does not trust. So a flag, a default or the
 * miner software's own files must confirm them.
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { PosterError } from '../../domain/errors.ts';
import { PUBLISHED_PARAMETERS } from '../../domain/proofs/parameters.ts';
import { probeStorage } from '../../io/native/storage/probe-storage.ts';
import { defaultParams, isUrl } from '../../node/entry/config.ts';
import type { RepairPlan, RepairRow } from '../../node/entry/files.ts';
import { runningParameterFolders } from '../../node/entry/programs.ts';
import { usageError } from '../process/exit.ts';
import { type Account, succeedsAs } from '../service/account.ts';
import { nativeWorker } from '../work/native-worker.ts';
import type { Download, Fetched, Source } from '../work/params-download.ts';
import type { Repaired } from '../work/repair-run.ts';
import { harmlessVariables } from './environment.ts';
import type { Grant } from './grant.ts';
import type { Job } from './job-main.ts';
import { type Outcome, resultOf, startChild } from './monitor.ts';
import { accountOf, isFixedFile, writerOf } from './owners.ts';

const STORE_MARKS = ['sectorstore.json', 'sealed', 'update'];

/** Undefined if the command must download as its own user. */
export async function fetchParameters({ flags, owner }: Grant, request: Download): Promise<Fetched | undefined> {
	const folder = resolve(request.folder);
	const softwareFolders = await runningParameterFolders(owner?.uid);
	const trustedFolders = [flags.dir, defaultParams({}), defaultParams(process.env), ...softwareFolders];
	const hasParameters = PUBLISHED_PARAMETERS.some(({ name }) => isFixedFile(join(folder, name), owner?.uid));
	if (!trustedFolders.includes(request.folder) && !hasParameters) return undefined;
	const writer = await jobUser(folder, owner);
	if (writer === owner?.uid) return undefined;
	const files = PUBLISHED_PARAMETERS.filter(({ name }) => request.files.some((file) => file.name === name));
	const flagSources = flags.source?.map((source) => resolve(source)) ?? [];
	const sources = request.sources.filter((source) => isAllowedSource(source, flagSources));
	if (sources.length === 0) {
		throw usageError(`only the config names a source for ${folder}`, 'Name that directory with --source.');
	}
	return (await runJob({ user: await accountOf(writer), download: { folder, files, sources } })) as Fetched;
}

/** A directory that --source has not named could hold links to private files. */
function isAllowedSource(source: Source, flagSources: readonly string[]): boolean {
	if (typeof source === 'string') return isUrl(source) || flagSources.includes(source);
	// Only job-main.ts makes a source with a `folder`, from a directory that has passed this check.
	return !('folder' in source);
}

/**
 * The node's plan also names a worker, but only this installation's own may run as another user. If the stores have
 * several owners, each one tries the sectors that are left. Undefined if the command must repair as its own user.
 */
export async function repairSectors({ flags, owner }: Grant, request: RepairPlan): Promise<Repaired | undefined> {
	const searched = request.storage.filter((path) => !request.unsearched.some((one) => one.path === path));
	const stores = await storesAmong(searched);
	const storeUsers = await Promise.all(stores.map((path) => jobUser(join(path, 'cache'), owner)));
	const writers = new Set(flags.out === undefined ? storeUsers : [await jobUser(flags.out, owner)]);
	if ([...writers].every((uid) => uid === owner?.uid)) return undefined;
	// The owner of --out may be unable to read the replicas, so root tries what is left.
	if (flags.out !== undefined) writers.add(0);

	const { miner, minerId, node, proofType, threads } = request;
	const common = { miner, minerId, node, proofType, threads, worker: [await nativeWorker()] };
	const reason = 'it does not answer, or has no sealed/ directory';
	const notStores = request.storage.filter((path) => !stores.includes(path)).map((path) => ({ path, reason }));
	let result: Repaired = { rows: [], unsearched: [...notStores, ...request.unsearched] };
	// The sectors that the next user should try.
	let { sectors } = request;
	for (const uid of writers) {
		// The home's owner could place links in a store that it can write. So another user's job gets no such store.
		const storage = stores.filter((_, index) => uid === owner?.uid || storeUsers[index] !== owner?.uid);
		const repair = { ...common, storage, sectors, unsearched: [...notStores, ...request.unsearched] };
		const { rows, unsearched } = (await runJob({ user: await accountOf(uid), repair, flags })) as Repaired;
		const finished = result.rows.filter((row) => !sectors.some(({ sector }) => sector === row.sector));
		result = { rows: [...finished, ...rows], unsearched };
		sectors = sectors.filter(({ sector }) => rows.some((row) => row.sector === sector && mayBeDenied(row)));
		if (sectors.length === 0) break;
	}
	return result;
}

/**
 * The user who writes into a directory: normally its owner. If the home's owner can write there, it could have placed
 * links that redirect the job, so the job gets only that user's rights.
 */
async function jobUser(folder: string, owner: Account | undefined): Promise<number> {
	const uid = writerOf(folder, owner?.uid);
	if (owner === undefined || uid === owner.uid) return uid;
	let existing = resolve(folder);
	while (!existsSync(existing)) existing = dirname(existing);
	// A test that hangs gives undefined, and must not count as a denial.
	const isOwnerDenied = (await succeedsAs(owner, ['test', '-w', '.'], existing)) === false;
	return isOwnerDenied ? uid : owner.uid;
}

/** True if a repair may have failed for lack of permission, so that the next user should try. */
function mayBeDenied({ error }: RepairRow): boolean {
	const sameForEveryUser = /-(damaged|mismatch|terminated|unknown-sector|other-layout|busy|disk-full)$/;
	return error !== null && !sameForEveryUser.test(error.code);
}

/** The miner software marks a store with sectorstore.json, or at least with its directory of replicas. */
async function storesAmong(paths: readonly string[]): Promise<string[]> {
	const marks = paths.flatMap((path) => STORE_MARKS.map((name) => join(path, name)));
	const found = await probeStorage('realPaths', [marks]);
	const marked = new Set(marks.filter((_, index) => found[index]).map(dirname));
	return paths.filter((path) => marked.has(path));
}

async function runJob(job: Job): Promise<unknown> {
	const child = startChild([], 'job-main', [], harmlessVariables(process.env));
	child.send(job);
	const [outcome] = await Promise.race([once(child, 'message'), once(child, 'disconnect')]);
	if (outcome !== undefined) return resultOf(outcome as Outcome);
	throw new PosterError('job-stopped', `the process that writes as ${job.user.name} has ended`, {
		advice: 'Run the command again. It continues the work.',
	});
}
