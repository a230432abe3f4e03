/**
 * The PoSt workers of a lotus-miner. Without its built-in prover, it needs one (storage/sealer/manager_post.go:82).
 *
 * Example: the only WindowPoSt worker, on gpu-1, dies. Lotus still lists it, but disabled and without its tasks
 * (storage/sealer/stats.go:24). So the reading has no workers, and keeps "gpu-1" from the one before for the page.
 */
import { z } from 'zod';
import type { RpcClient } from '../../../compat/rpc-client.ts';
import { limits } from '../../../domain/limits.ts';
import type { Problem } from '../common/probe-api.ts';
import type { ProgramSetup } from '../common/setup.ts';
import { lacksFallback } from '../common/setup.ts';
import { TASK_TYPES, WORKER_PREFIX } from './adapter/worker-info.ts';

const PROOF_NAMES = { window: 'WindowPoSt', winning: 'WinningPoSt' };
type Kind = keyof typeof PROOF_NAMES;

export type Workers = Record<Kind, Omit<ProgramSetup[Kind], 'hasBuiltin'>>;

const WorkerStats = z.record(
	z.string(),
	z.object({ Info: z.object({ Hostname: z.string() }), Tasks: z.array(z.string()).nullable(), Enabled: z.boolean() }),
);

const UNWATCHED_POST_WORKERS =
	'The PoSt workers of lotus-miner are not watched, because only an admin token in miner_software.api lists them.';
export const UNWATCHED_STORAGE_WORKERS =
	'The storage workers of lotus-miner are not watched. If one stops, lotus-miner skips its sectors.';
const UNKNOWN_WORKERS = 'If lotus-miner reads sectors through workers, those are not watched.';

/** Needs an admin token. */
export async function readWorkers(rpc: RpcClient, before: Workers, signal: AbortSignal): Promise<Workers> {
	const all = Object.values(await rpc.call('WorkerStats', [], WorkerStats, signal));
	const enabled = all.filter(({ Info, Enabled }) => Enabled && !Info.Hostname.startsWith(WORKER_PREFIX));
	const workersFor = (kind: Kind): Workers[Kind] => {
		const hosts = enabled.filter(({ Tasks }) => Tasks?.includes(TASK_TYPES[kind])).map(({ Info }) => Info.Hostname);
		const named = hosts.length > 0 ? hosts : before[kind].workerHosts;
		return { otherWorkers: hosts.length, workerHosts: [...new Set(named)].sort().slice(0, limits.riskAlarms) };
	};
	return { window: workersFor('window'), winning: workersFor('winning') };
}

export function missingWorker(setup: ProgramSetup, kind: Kind): Problem | undefined {
	const { hasBuiltin, otherWorkers, workerHosts = [] } = setup[kind];
	if (hasBuiltin !== false || otherWorkers !== 0) return undefined;
	const proof = PROOF_NAMES[kind];
	const need = setup.hasRemoteSectors
		? 'its own prover cannot read the sectors on its storage workers'
		: `DisableBuiltin${proof} is set`;
	const where = workerHosts.length > 0 ? ` on ${workerHosts.join(' or ')}` : '';
	return {
		title: `lotus-miner has no ${proof} worker`,
		reason: `lotus-miner needs a ${proof} worker, because ${need}. None is connected${where}.`,
		advice: `Start the lotus-worker for ${proof}${where}, and check that \`lotus-miner proving workers\` shows it.`,
		sparesBlocks: kind === 'window',
		skipped: setup.remoteSectors,
	};
}

export function unwatchedWorkers(
	{ window, winning, hasRemoteSectors }: ProgramSetup,
	hasSectorsElsewhere: boolean,
): string[] {
	const sentences: string[] = [];
	const needsWorker = window.hasBuiltin === false || winning.hasBuiltin === false;
	if (needsWorker && window.otherWorkers < 0) sentences.push(UNWATCHED_POST_WORKERS);
	if (hasRemoteSectors) sentences.push(UNWATCHED_STORAGE_WORKERS);
	// Only an admin token shows whether it mounts the disks of the other machines, or has workers there.
	else if (hasSectorsElsewhere && window.otherWorkers < 0) sentences.push(UNKNOWN_WORKERS);
	return sentences;
}

export function whyNoFallback(setup: ProgramSetup, kind: Kind): string | undefined {
	if (!lacksFallback(setup, kind)) return undefined;
	return setup.hasRemoteSectors
		? 'lotus-miner cannot prove the sectors on its storage workers without the mesh, because its own prover reads only local paths.'
		: `DisableBuiltin${PROOF_NAMES[kind]} is set, so lotus-miner cannot prove without the mesh.`;
}
