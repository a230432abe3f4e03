/** Finds the workers of the miner software for `init`, a join and `doctor`. The result has no token. */

import { join } from 'node:path';
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { listText } from '../../../text/lists.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import type { Endpoint } from '../../programs/common/findings.ts';
import { type MinerProcess, minerProcesses, procFolder } from '../../programs/common/processes.ts';
import { WORKERS_FILE, type WorkerList } from '../../programs/common/workers.ts';
import { DISCOVERIES, PROCESS_NAMES, PROGRAMS } from '../../programs/index.ts';

/**
 * `known` are the APIs that the operator has named. Never pass one from a node's home: this can run as root, and the
 * service can write its home.
 */
export async function findWorkerLists(
	env: NodeJS.ProcessEnv,
	known: readonly Endpoint[] = [],
	processes?: readonly MinerProcess[],
): Promise<WorkerList[]> {
	const search = { env, known, processes: processes ?? (await minerProcesses(procFolder(env), PROCESS_NAMES)) };
	return (await Array.fromAsync(DISCOVERIES, ({ findWorkers }) => findWorkers?.(search) ?? [])).flat();
}

export function workersNote({ program, miner, workers }: WorkerList): string[] {
	const addresses = workers.flatMap(({ address, stores, proofs }) =>
		stores.length > 0 || proofs?.length ? address : [],
	);
	if (addresses.length === 0) return [];
	const { name } = PROGRAMS[program];
	const where = listText(addresses, 'addresses');
	return [
		`${name} of ${minerAddress(miner as ActorId)} needs its workers on ${where}, so the mesh watches them. After you add or replace one, run \`poster-node doctor\` on the machine of ${name}.`,
	];
}

/** The node shares them at its start. */
export async function saveWorkerLists(root: string, lists: readonly WorkerList[]): Promise<void> {
	if (lists.length > 0) await writeFileAtomic(join(root, WORKERS_FILE), `${JSON.stringify(lists)}\n`, 0o644);
}
