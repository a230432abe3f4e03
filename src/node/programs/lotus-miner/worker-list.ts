/**
 * Finds the addresses of a lotus-miner's workers, and probes them. Line numbers are those of lotus b835fab70.
 *
 * Lotus shows a worker's address only as the URL of its stores. A PoSt worker has a store too, unless it was first started
 * with --no-local-storage: its repo, which is only for sealing.
 *
 * Invariant: the admin token goes only to lotus-miner and to the workers in its index, to which lotus-miner sends such a
 * token too. A probe needs none.
 */
import { z } from 'zod';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { postJson, type RpcClient } from '../../../miner-protocols/rpc-client.ts';
import { IndexUrls } from '../../../miner-protocols/storage/index-urls.ts';
import type { Http } from '../../../ports/http.ts';
import { mayReachService } from '../common/listeners.ts';
import { ProofKind, type Worker, type WorkerList, type WorkerSupport } from '../common/workers.ts';
import { TASK_TYPES } from './adapter/worker-info.ts';
import { enabledWorkers } from './workers.ts';

/** A round of probes waits this long for a worker whose machine is off. Lotus itself waits 5 s. */
const ANSWER_MS = 10_000;

const StoreInfo = z.object({ URLs: z.array(z.string()).nullish(), CanSeal: z.boolean(), CanStore: z.boolean() });

export const workerSupport: WorkerSupport = {
	name: 'lotus-worker',
	probe: probeWorker,
	// Its index is only in memory, and a worker fills it in again at its next heartbeat (cli/worker/worker.go). The
	// scheduler of WindowPoSt starts before the API does.
	startRisk:
		"lotus-miner learns of its workers' sectors only some seconds after its start, and skips them in a deadline that is open then. So if the mesh can send, in standby or by a rescue, start it only once `poster-node history` shows that the open deadline has landed. If the mesh cannot send, start it at once, which saves its local sectors.",
};

/** A worker has no health route. But it refuses a request for a sector file without a token, and does not log that. */
async function probeWorker(address: string, http: Pick<Http, 'post'>, signal: AbortSignal): Promise<void> {
	const url = `http://${address}/remote/`;
	const { status } = await postJson({ url, method: 'GET', headers: {}, timeoutMs: ANSWER_MS }, signal, http);
	if (status === 401) return;
	throw new PosterError('adapter-protocol', `the server at ${address} is not a lotus-worker (HTTP ${status})`, {
		advice: 'Check which program listens on this address.',
	});
}

/** `stores` has the ids of all stores in the index. Needs an admin token. */
export async function findWorkers(
	rpc: RpcClient,
	stores: readonly string[],
	localStores: readonly string[],
	signal: AbortSignal,
): Promise<Pick<WorkerList, 'workers' | 'hiddenProofs' | 'missingProofs'>> {
	const storesByAddress = new Map<string, string[]>();
	for (const id of stores.filter((one) => !localStores.includes(one))) {
		const { URLs, CanSeal, CanStore } = await rpc.call('StorageInfo', [id], StoreInfo, signal);
		// A sector leaves such a store when it is finalized. A read-only store has neither flag.
		const isOnlyForSealing = CanSeal && !CanStore;
		for (const address of (URLs ?? []).flatMap(addressOf)) {
			const served = storesByAddress.getOrInsert(address, []);
			if (!isOnlyForSealing) served.push(id);
		}
	}
	const describe = async (address: string): Promise<Worker> => ({
		address,
		stores: storesByAddress.get(address) ?? [],
		proofs: await proofsOf(address, rpc, signal),
	});
	const workers = await Promise.all([...storesByAddress.keys()].sort().map(describe));
	const enabled = await enabledWorkers(rpc, signal);
	// If Lotus counts more workers for a proof than we have found, one of them cannot be probed.
	const isHidden = (kind: ProofKind): boolean =>
		enabled[kind].length > workers.filter(({ proofs }) => proofs?.includes(kind)).length;
	const missingProofs = ProofKind.options.filter((kind) => enabled[kind].length === 0);
	return { workers, hiddenProofs: ProofKind.options.filter(isHidden), missingProofs };
}

function addressOf(text: string): string[] {
	const url = URL.parse(text);
	return !url?.hostname ? [] : [`${url.hostname}:${url.port || 80}`];
}

/** A worker tells its tasks only to an admin token. It gets ours only if it answers like a worker without one. */
async function proofsOf(address: string, rpc: RpcClient, signal: AbortSignal): Promise<ProofKind[] | null> {
	const url = await new IndexUrls(rpc).resolve(`http://${address}`).catch(expected);
	if (isPosterError(url) || (await mayReachService(url))) return null;
	const tasks = await probeWorker(new URL(url).host, rpc.http, signal)
		.then(() => rpc.on(url).call('TaskTypes', [], z.record(z.string(), z.unknown()), signal))
		.catch(expected);
	return isPosterError(tasks) ? null : ProofKind.options.filter((kind) => TASK_TYPES[kind] in tasks);
}
