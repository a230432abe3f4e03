/** Reads the repo of a Lotus daemon, miner or worker (lotus `node/repo/fsrepo.go`). */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { apiInfo } from '../../../base/config/schema/fields.ts';
import type { PathContent, Search } from '../../common/discovery.ts';
import { type Findings, feeLimit, type Source } from '../../common/findings.ts';
import {
	decodeAsGo,
	type ForeignFile,
	keysOf,
	notTaken,
	readForeignToml,
	readText,
} from '../../common/foreign-file.ts';
import { hasOwnToken } from '../../common/pinned-repo.ts';
import type { Repo } from '../../common/repos.ts';
import { readStorageFile } from '../../common/storage-file.ts';

// The flags and variables are those of lotus `cli/`.
export const DAEMON_REPO: Repo = {
	namedBy: 'lotus-miner',
	usual: '~/.lotus',
	flags: ['repo'],
	variables: ['LOTUS_PATH'],
};
export const LOTUS_MINER_REPO: Repo = {
	namedBy: 'lotus-miner',
	usual: '~/.lotusminer',
	flags: ['miner-repo', 'storagerepo'],
	variables: ['LOTUS_MINER_PATH', 'LOTUS_STORAGE_PATH'],
};
export const LOTUS_WORKER_REPO: Repo = {
	namedBy: 'lotus-worker',
	usual: '~/.lotusworker',
	flags: ['worker-repo', 'workerrepo'],
	variables: ['LOTUS_WORKER_PATH', 'WORKER_PATH'],
};

const LotusConfig = z.object({
	api: z.object({ listenaddress: apiInfo.optional() }).optional(),
	fees: z.object({ maxwindowpostgasfee: feeLimit.optional() }).optional(),
	chainstore: z.unknown().optional(),
	sealing: z.unknown().optional(),
	subsystems: z.object({ disablewindowpost: z.unknown().optional() }).optional(),
	proving: z
		.object({ disablebuiltinwindowpost: z.unknown(), disablebuiltinwinningpost: z.unknown() })
		.partial()
		.optional(),
});

/**
 * The proving settings that `init` does not copy, and lists in a note. `DisableBuiltin…` is not among them, because the
 * running node reads it from the repo.
 */
const NOT_TAKEN = /^(proving\.(?!disablebuiltin)|fees\.maximizewindowpostfeecap|addresses\.disable)/i;

export async function readFolder(folder: string, findings: Findings): Promise<PathContent | undefined> {
	return readToml(await readForeignToml(join(folder, 'config.toml')), folder, { findings });
}

export async function readToml(
	file: ForeignFile,
	folder: string | undefined,
	{ findings }: Pick<Search, 'findings'>,
): Promise<PathContent | undefined> {
	const source = await readLotusRepo(folder ?? '.', findings, file);
	return source && { sources: [source] };
}

/**
 * A miner's config or a storage.json marks the repo of a miner or a worker. Any other repo is taken for a daemon's,
 * whose API is a full node. Returns undefined if the directory is not a repo.
 */
async function readLotusRepo(repo: string, findings: Findings, foreign: ForeignFile): Promise<Source | undefined> {
	const config = decodeAsGo(foreign, LotusConfig);
	const tokenFile = join(repo, 'token');
	const storageFile = join(repo, 'storage.json');
	// Lotus removes `api` when it stops.
	const url = apiInfo.safeParse(await readText(join(repo, 'api'))).data?.trim() ?? config.api?.listenaddress;
	const endpoint = url === undefined ? undefined : { url, ...(hasOwnToken(tokenFile) && { tokenFile }) };
	const hasStorage = existsSync(storageFile);
	const isMiner = (config.sealing ?? config.proving) !== undefined || (hasStorage && isMinersRepo(repo, foreign));
	noteDisabledProving(foreign.file, config, findings);
	if (hasStorage || isMiner) {
		const ignoredKeys = keysOf(foreign.table).filter((key) => NOT_TAKEN.test(key));
		findings.notes.push(...notTaken(foreign.file, ignoredKeys));
		return {
			...(hasStorage && (await readStorageFile(storageFile, findings))),
			origin: repo,
			repos: isMiner ? [repo] : undefined,
			software: isMiner ? { program: 'lotus', repo, api: endpoint && [endpoint] } : undefined,
			// A lotus-worker's repo has a datastore too, but its API is the worker's own.
			minerApis: endpoint && (isMiner || !existsSync(join(repo, 'datastore'))) ? [endpoint] : undefined,
			maxFee: config.fees?.maxwindowpostgasfee,
		};
	}
	if (endpoint !== undefined) return { origin: repo, fullNodes: [endpoint] };
	if (config.api === undefined && config.chainstore === undefined) return undefined;
	findings.notes.push(`The Lotus daemon of ${repo} is not running. Start it, or name another full node.`);
	return { origin: repo };
}

function noteDisabledProving(file: string, config: z.infer<typeof LotusConfig>, { notes }: Findings): void {
	const disabled: string[] = [];
	if (config.proving?.disablebuiltinwindowpost === true) disabled.push('DisableBuiltinWindowPoSt');
	if (config.proving?.disablebuiltinwinningpost === true) disabled.push('DisableBuiltinWinningPoSt');
	if (disabled.length > 0)
		notes.push(
			`${file} sets ${disabled.join(' and ')}, so lotus-miner needs a PoSt worker. \`poster-node status\` says if that worker is not watched.`,
		);
	if (config.subsystems?.disablewindowpost === true)
		notes.push(`${file} sets DisableWindowPoSt, so lotus-miner sends no WindowPoSt. Watch mode needs it unset.`);
}

/**
 * The repo of a lotus-worker or of Curio has a storage.json too, but an empty config. A miner's config can be empty as
 * well. Only its repo has both a journal (`cli/miner/init.go`) and a datastore.
 */
function isMinersRepo(repo: string, { table }: ForeignFile): boolean {
	return Object.keys(table).length > 0 || ['journal', 'datastore'].every((name) => existsSync(join(repo, name)));
}
