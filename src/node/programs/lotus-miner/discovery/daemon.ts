/** Finds the Lotus daemons that a shell or a running lotus-miner uses. */

import { endpointsFromEnv } from '../../../base/config/values/environment.ts';
import { type Endpoint, Findings } from '../../common/findings.ts';
import type { MinerProcess } from '../../common/processes.ts';
import { repoOf, repoPath } from '../../common/repos.ts';
import { DAEMON_REPO, readFolder } from './repo.ts';

/** The full nodes of FULLNODE_API_INFO and of the Lotus daemon's repo. */
export async function localFullNodes(
	env: NodeJS.ProcessEnv,
	processes: readonly MinerProcess[] = [],
): Promise<readonly Endpoint[]> {
	return [
		...(endpointsFromEnv(env, 'FULLNODE_API_INFO') ?? []),
		...(await daemonIn(repoPath(DAEMON_REPO, env, processes))),
	];
}

/** The full nodes of a running lotus-miner. Its variable wins over its --repo (`GetAPIInfoMulti` in lotus `cli/util`). */
export async function daemonsOf(server: MinerProcess): Promise<readonly Endpoint[]> {
	const repo = repoOf(server, DAEMON_REPO);
	return endpointsFromEnv(server.env ?? {}, 'FULLNODE_API_INFO') ?? (repo === undefined ? [] : daemonIn(repo));
}

async function daemonIn(repo: string): Promise<readonly Endpoint[]> {
	const findings = new Findings();
	const { sources = [] } = (await findings.optional(repo, () => readFolder(repo, findings))) ?? {};
	return sources.flatMap(({ fullNodes = [] }) => fullNodes);
}
