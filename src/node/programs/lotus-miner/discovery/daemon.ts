/** Finds the Lotus daemons that a shell or a running lotus-miner uses. */

import { join } from 'node:path';
import { parseApiInfo, parseToken } from '../../../../io/chain/rpc/endpoint-url.ts';
import { endpointsFromEnv } from '../../../base/config/values/environment.ts';
import { type Endpoint, Findings } from '../../common/findings.ts';
import { inRepo } from '../../common/pinned-repo.ts';
import type { MinerProcess } from '../../common/processes.ts';
import { repoOf, repoPath } from '../../common/repos.ts';
import { DAEMON_REPO, readFolder } from './repo.ts';

/**
 * How an endpoint carries the token of a repo. `file` gives its path, to be written into our config. `value` gives the
 * token itself, for use right away: the file could be replaced after `inRepo` has checked it.
 */
type TokenForm = 'file' | 'value';

/** The full nodes of FULLNODE_API_INFO and of the Lotus daemon's repo. */
export async function localFullNodes(
	env: NodeJS.ProcessEnv,
	processes: readonly MinerProcess[] = [],
	form: TokenForm = 'value',
): Promise<readonly Endpoint[]> {
	return [
		...(endpointsFromEnv(env, 'FULLNODE_API_INFO') ?? []),
		...(await daemonIn(repoPath(DAEMON_REPO, env, processes), form)),
	];
}

/** The full nodes of a running lotus-miner. Its variable wins over its --repo (`GetAPIInfoMulti` in lotus `cli/util`). */
export async function daemonsOf(server: MinerProcess, form: TokenForm = 'value'): Promise<readonly Endpoint[]> {
	const repo = repoOf(server, DAEMON_REPO);
	return endpointsFromEnv(server.env ?? {}, 'FULLNODE_API_INFO') ?? (repo === undefined ? [] : daemonIn(repo, form));
}

async function daemonIn(repo: string, form: TokenForm): Promise<readonly Endpoint[]> {
	const found = await inRepo(repo, async (folder, token) => {
		const findings = new Findings();
		const { sources = [] } = (await findings.optional(repo, () => readFolder(folder, findings))) ?? {};
		return sources
			.flatMap(({ fullNodes = [] }) => fullNodes)
			.map(({ url }) => {
				if (!token) return { url };
				if (form === 'file') return { url, tokenFile: join(repo, 'token') };
				return { url: `${parseToken(token)}:${parseApiInfo(url).href}` };
			});
	});
	return found ?? [];
}
