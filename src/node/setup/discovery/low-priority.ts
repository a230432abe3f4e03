/** The low-priority profile leaves the memory, CPU time and cards of a machine to the miner's own programs. */

import { existsSync } from 'node:fs';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { isLoopback } from '../../../miner-protocols/listen.ts';
import type { Table } from '../../base/config/load/normalize.ts';
import { toml } from '../../base/config/show/template.ts';
import { repoPath } from '../../programs/common/repos.ts';
import { DISCOVERIES } from '../../programs/index.ts';
import type { Survey } from './survey.ts';

const LOWEST_PRIORITY = 19;

/** A program may be stopped just now, or hidden from this user. So its repo and its API count too. */
export function isBesideMiner({ processes = [], findings, env }: Survey): boolean {
	const hosts = findings.get('minerApis')?.map(({ url }) => new URL(parseApiInfo(url).href).hostname) ?? [];
	const hasLocalApi = hosts.some(isLoopback);
	return processes.length > 0 || hasLocalApi || findings.get('repos') !== undefined || hasMinerRepo(env);
}

/** A joining prover that no flag or shared config describes takes nothing from the miner software on its machine. */
export function joinsBesideMiner(survey: Survey): boolean {
	const { flags, shared } = survey;
	return (flags.gpus ?? flags.slots) === undefined && !('prover' in shared) && isBesideMiner(survey);
}

/** The flags override this layer. An external prover is left out, because it may use any card and any amount of memory. */
export function lowPriorityLayer({ shared }: Survey): Table {
	return {
		prover: { slots: 1, memory_mode: 'low', ...('prover' in shared && { external: [] }) },
		native: { nice: LOWEST_PRIORITY },
	};
}

export function lowPriorityNote({ flags: { gpus = [] }, findings }: Survey): string {
	const { slots = [], external = [] } = findings.get('prover') ?? {};
	const unused = [...slots.map(toml), ...external.map(({ bin }) => String(bin))].join(', ');
	const cards = gpus.length === 0 ? 'no GPU unless you pass --gpus' : 'only the GPUs of --gpus';
	return `To leave room for other programs, the prover uses the low memory mode, the lowest priority and ${cards}. To give a node more, edit prover.memory_mode, native.nice and prover.slots in its config.toml (docs/proving.md#beside-a-miner).${unused && ` Left out from ${findings.origin('prover')}: ${unused}`}`;
}

function hasMinerRepo(env: NodeJS.ProcessEnv): boolean {
	return DISCOVERIES.some(({ repos }) => repos.some((repo) => existsSync(repoPath(repo, env))));
}
