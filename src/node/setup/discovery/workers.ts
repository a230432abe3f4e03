/**
 * Finds the workers of the miner software, such as the lotus-workers that store a lotus-miner's sectors. The mesh watches
 * them, but listing them takes an admin token, which a node does not keep. So `init`, a join and `doctor` read the lists
 * as the operator, and pass them to the node without the token.
 */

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
	const running = processes ?? (await minerProcesses(procFolder(env), PROCESS_NAMES));
	const search = { env, known, processes: running };
	// Each program has its own discovery, and only some can list workers.
	return (await Array.fromAsync(DISCOVERIES, ({ findWorkers }) => findWorkers?.(search) ?? [])).flat();
}

/** What `init` says about one list. A worker that only seals does not matter to a proof, so it is left out. */
export function workersNote({ program, miner, workers }: WorkerList): string[] {
	const needed = workers.filter(({ stores, proofs }) => stores.length > 0 || (proofs ?? []).length > 0);
	const addresses = needed.map(({ address }) => address);
	if (addresses.length === 0) return [];
	const { name } = PROGRAMS[program];
	const where = listText(addresses, 'addresses');
	return [
		`${name} of ${minerAddress(miner as ActorId)} needs its workers on ${where}, so the mesh watches them. After you add or replace one, run \`poster-node doctor\` on the machine of ${name}.`,
	];
}

/** Writes the lists into a new home. Its node shares them with the mesh when it starts. */
export async function saveWorkerLists(root: string, lists: readonly WorkerList[]): Promise<void> {
	if (lists.length > 0) await writeFileAtomic(join(root, WORKERS_FILE), `${JSON.stringify(lists)}\n`, 0o644);
}
