/**
 * Says whether a lotus-miner has the PoSt workers that it needs, and whether the mesh can watch them. Without its
 * built-in prover, it needs one (storage/sealer/manager_post.go:82).
 *
 * Example: the only WindowPoSt worker, on gpu-1, dies. Lotus still lists it, but disabled and without its tasks
 * (storage/sealer/stats.go:24). So `readWorkers` counts no worker. It keeps the name "gpu-1" from the previous reading,
 * so that the alarm can say where to start one.
 */

import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import type { RpcClient } from '../../../miner-protocols/rpc-client.ts';
import type { Problem } from '../common/probe-api.ts';
import { lacksFallback, type ProgramSetup } from '../common/setup.ts';
import { READ_WORKERS, type WorkerList } from '../common/workers.ts';
import { TASK_TYPES, WORKER_PREFIX } from './adapter/worker-info.ts';

const PROOF_NAMES = { window: 'WindowPoSt', winning: 'WinningPoSt' };
type Kind = keyof typeof PROOF_NAMES;

export type Workers = Record<Kind, Omit<ProgramSetup[Kind], 'hasBuiltin'>>;

const WorkerStats = z.record(
	z.string(),
	z.object({ Info: z.object({ Hostname: z.string() }), Tasks: z.array(z.string()).nullable(), Enabled: z.boolean() }),
);

const LEARN = `To find the workers, run ${READ_WORKERS}.`;

/** The host name of each running worker outside the mesh, by its proof. Needs an admin token. */
export async function enabledWorkers(rpc: RpcClient, signal: AbortSignal): Promise<Record<Kind, string[]>> {
	const all = Object.values(await rpc.call('WorkerStats', [], WorkerStats, signal));
	const enabled = all.filter(({ Info, Enabled }) => Enabled && !Info.Hostname.startsWith(WORKER_PREFIX));
	const hostsFor = (kind: Kind): string[] =>
		enabled.filter(({ Tasks }) => Tasks?.includes(TASK_TYPES[kind])).map(({ Info }) => Info.Hostname);
	return { window: hostsFor('window'), winning: hostsFor('winning') };
}

/** Needs an admin token. */
export async function readWorkers(rpc: RpcClient, before: Workers, signal: AbortSignal): Promise<Workers> {
	const enabled = await enabledWorkers(rpc, signal);
	const workersFor = (kind: Kind): Workers[Kind] => {
		const hosts = enabled[kind];
		const named = hosts.length > 0 ? hosts : before[kind].workerHosts;
		return { otherWorkers: hosts.length, workerHosts: [...new Set(named)].sort().slice(0, limits.riskAlarms) };
	};
	return { window: workersFor('window'), winning: workersFor('winning') };
}

/** With DisableWinningPoSt it starts no block producer (node/builder_miner.go:91). */
function needsWorker(setup: ProgramSetup, kind: Kind): boolean {
	return setup[kind].hasBuiltin === false && !(kind === 'winning' && setup.isMiningOff);
}

export function missingWorker(setup: ProgramSetup, kind: Kind): Problem | undefined {
	const { otherWorkers, workerHosts = [] } = setup[kind];
	if (!needsWorker(setup, kind) || otherWorkers !== 0) return undefined;
	const proof = PROOF_NAMES[kind];
	const need = setup.hasRemoteSectors
		? 'its own prover cannot read the sectors on its storage workers'
		: `DisableBuiltin${proof} is set`;
	const where = workerHosts.length > 0 ? ` on ${workerHosts.join(' or ')}` : '';
	const afterChange =
		setup.workers === undefined ? '' : ` Only an admin token tells that to the mesh, so then run ${READ_WORKERS}.`;
	return {
		title: `lotus-miner has no ${proof} worker`,
		reason: `lotus-miner needs a ${proof} worker, because ${need}. None is known to be connected${where}.`,
		advice: `Start the lotus-worker for ${proof}${where}, and check that \`lotus-miner proving workers\` shows it.${afterChange}`,
		sparesBlocks: kind === 'window',
		skipped: setup.remoteSectors,
	};
}

/**
 * See `Program.unwatchedWorkers`. `otherWorkers` is -1 if no member has an admin token to count the workers. They can
 * then be watched only by probing the addresses in `setup.workers`, the list from an earlier `init` or `doctor`.
 */
export function unwatchedWorkers(setup: ProgramSetup, hasSectorsElsewhere: boolean): string[] {
	const { workers, hasRemoteSectors, window } = setup;
	const unwatched = (['window', 'winning'] as const).filter(
		(kind) => needsWorker(setup, kind) && setup[kind].otherWorkers < 0,
	);
	if (workers !== undefined) return unwatched.flatMap((kind) => whyUnwatched(workers, kind));
	const sentences = unwatched.length > 0 ? ['The PoSt workers of lotus-miner are not watched.'] : [];
	// Only an admin token shows whether it mounts the disks of the other machines, or has workers there.
	if (hasRemoteSectors || (hasSectorsElsewhere && window.otherWorkers < 0))
		sentences.push('If lotus-miner reads sectors through workers, those are not watched.');
	return sentences.length === 0 ? [] : [...sentences, LEARN];
}

/** A list of release 0.17 does not say whether lotus-miner lacked a worker for this proof, so we raise no alarm for that. */
function whyUnwatched({ workers, hiddenProofs }: WorkerList, kind: Kind): string[] {
	const proof = PROOF_NAMES[kind];
	if (hiddenProofs?.includes(kind))
		return [
			`A ${proof} worker of lotus-miner is not watched, because it shows no address, or did not answer when the workers were last read.`,
		];
	// A listed worker that no member has reached gets a sentence of its own.
	if (workers.some(({ proofs }) => proofs?.includes(kind))) return [];
	return [`lotus-miner needs a ${proof} worker, and had none when its workers were last read.`];
}

export function whyNoFallback(setup: ProgramSetup, kind: Kind): string | undefined {
	if (!lacksFallback(setup, kind)) return undefined;
	return setup.hasRemoteSectors
		? 'lotus-miner cannot prove the sectors on its storage workers without the mesh, because its own prover reads only local paths.'
		: `DisableBuiltin${PROOF_NAMES[kind]} is set, so lotus-miner cannot prove without the mesh.`;
}
