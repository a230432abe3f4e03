/** How `init` finds damocles-manager and its workers. */

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import { apiInfo } from '../../../base/config/schema/fields.ts';
import type { Discovery, PathContent, Search } from '../../common/discovery.ts';
import { Findings, type Software, type Source } from '../../common/findings.ts';
import { type ForeignFile, readForeignToml } from '../../common/foreign-file.ts';
import { type MinerProcess, serversOf, settingOf } from '../../common/processes.ts';
import { type Repo, repoOf, reposInUse } from '../../common/repos.ts';
import { attach } from './attach.ts';
import { readDamoclesManager } from './manager-config.ts';
import { isWorkerConfig, readDamoclesWorker } from './worker-config.ts';

/** cmd/damocles-manager/internal/global.go:33-110 */
const DAMOCLES_REPO: Repo = {
	// Linux cuts the name of a process to 15 characters.
	namedBy: 'damocles-manage',
	usual: '~/.damocles-manager',
	older: '~/.venus-sector-manager',
	flags: ['home'],
	variables: ['DAMOCLES_PATH', 'VENUS_SECTOR_MANAGER_PATH', 'VSM_PATH'],
	config: { flags: ['conf-dir'], variables: ['DAMOCLES_CONF_DIR', 'VENUS_SECTOR_MANAGER_CONF_DIR', 'VSM_CONF_DIR'] },
};
const FILES = ['sector-manager.cfg', 'ext-prover.cfg'];
const DAMOCLES_LISTEN = { flags: ['listen'], variables: [] };

export const discovery: Discovery = {
	processNames: ['damocles-manage', 'damocles-worker'],
	sharesGpuLock: true,
	repos: [DAMOCLES_REPO],
	repoFiles: FILES,
	readFolder,
	readToml,
	findInstances,
	attach,
};

async function readFolder(
	folder: string,
	findings: Findings,
	env: NodeJS.ProcessEnv = {},
): Promise<PathContent | undefined> {
	const sources: Source[] = [];
	for (const file of FILES.map((name) => join(folder, name)).filter((path) => existsSync(path))) {
		const source = await readDamoclesManager(await readForeignToml(file), findings, env);
		if (source !== undefined) sources.push(source);
	}
	return sources.length > 0 ? { sources } : undefined;
}

async function readToml(
	file: ForeignFile,
	_folder: string | undefined,
	{ findings, env }: Pick<Search, 'findings' | 'env'>,
): Promise<PathContent | undefined> {
	const source = await (isWorkerConfig(file)
		? readDamoclesWorker(file, findings, env)
		: readDamoclesManager(file, findings, env));
	return source && { sources: [source] };
}

async function findInstances(found: readonly Software[], search: Search): Promise<Software[]> {
	return [...(await runningPosters(search)), ...found].map((software) => withAddress(software, search));
}

/** Several managers can serve one miner, and only one that runs with --poster proves. */
function isPoster({ args }: MinerProcess): boolean {
	return args.some((arg) => /^--?poster(=(true|t|1))?$/i.test(arg));
}

/** The proving manager often has a home of its own, so its config may not be among the sources. */
async function runningPosters({ processes, findings }: Search): Promise<Software[]> {
	const sources: Source[] = [];
	for (const home of reposInUse(DAMOCLES_REPO, processes.filter(isPoster))) {
		const read = await readFolder(home, new Findings()).catch(expected);
		if (read !== undefined && !isPosterError(read)) sources.push(...read.sources);
	}
	// `attach` must follow the ext-provers of the poster, and not those of a manager that only seals or mines.
	if (sources.length > 0) findings.drop('extProverFile');
	findings.add(...sources.map(({ origin, extProverFile }) => ({ origin, extProverFile })));
	return sources.flatMap(({ software }) => software ?? []);
}

/**
 * Adds the API address of the manager that runs with this config. Only its command line has that address. There may be
 * no such process, because the config file can be a copy from another machine.
 */
function withAddress(software: Software, { processes }: Search): Software {
	const home = dirname(software.configFile ?? '');
	const servers = serversOf(processes, 'damocles-manage');
	// We may be unable to read the home of another user's manager, so those with an unknown home are candidates too.
	const possible = [home, undefined].flatMap((path) => servers.filter((one) => repoOf(one, DAMOCLES_REPO) === path));
	const server = possible.find(isPoster) ?? possible[0];
	if (server === undefined) return software;
	const listen = (settingOf(server, DAMOCLES_LISTEN) ?? ':1789').replace(/^:/, '127.0.0.1:');
	const api = apiInfo.safeParse(listen).success ? [{ url: parseApiInfo(listen, 'v0').href }] : [];
	return { ...software, api, isRunning: true };
}
