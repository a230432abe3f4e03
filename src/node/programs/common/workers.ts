/**
 * The workers of the miner software: separate processes that serve its sectors or compute its proofs. Only an admin
 * token lists them, but a probe needs none. So whoever has that token reads the list, and the members share it.
 *
 * Invariant: a worker does not leave the list merely because the program has forgotten it. A program also forgets a
 * worker that was stopped, or that was dead when the program restarted, and it still needs that worker.
 *
 * Example: store-1 serves the store A, and is stopped. The next reading has neither, so store-1 stays in the list as
 * `isDetached`. It leaves the list once a reading shows A on another machine.
 */

import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import { z } from 'zod';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { PROGRAM_KINDS } from '../../../domain/program-kinds.ts';
import type { Http } from '../../../ports/http.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import { pagesOf } from '../../base/messaging/pages.ts';
import { renewedValue, type SharedValues } from '../../base/messaging/shared-values.ts';

export const ProofKind = z.enum(['window', 'winning']);
export type ProofKind = z.infer<typeof ProofKind>;

const Worker = z.object({
	/** Its host and port, as the program reaches it. */
	address: z.string().regex(/^[\w.:[\]-]+:\d+$/),
	/** The stores in which it keeps sealed sectors. */
	stores: z.array(z.string()),
	/** The proofs that it computes. Null if it did not answer the reading. */
	proofs: z.array(ProofKind).nullable(),
	/** The program no longer lists it. */
	isDetached: z.boolean().optional(),
});
export type Worker = z.infer<typeof Worker>;

/** A reading names the stores by their ids, and a shared list by their `storeKey`. */
export const WorkerList = z.object({
	program: z.enum(PROGRAM_KINDS).default(PROGRAM_KINDS[0]),
	miner: z.int(),
	readWallMs: z.int(),
	/** The stores that the program's own process reads. */
	localStores: z.array(z.string()),
	workers: z.array(Worker),
	/** The proofs for which the program also has a worker that shows no address. */
	hiddenProofs: z.array(ProofKind).optional(),
	/** The proofs for which the program had no enabled worker, whatever answered at the listed addresses. */
	missingProofs: z.array(ProofKind).optional(),
});
export type WorkerList = z.infer<typeof WorkerList>;

type Values = Pick<SharedValues, 'list' | 'publishPages'>;

/** In a node's home: the readings that `init` has made. */
export const WORKERS_FILE = 'software-workers.json';

/** The subject is the miner's actor id. A long list takes several pages. */
export const WORKER_LISTS = renewedValue('software-workers', limits.operationsEpochs, WorkerList);

/** Completes the advice "run …". This command reads the list of workers anew. */
export const READ_WORKERS =
	'`poster-node doctor` on any member, with the admin token of the miner software in MINER_API_INFO, or as a user who can read that token in its repo';

/** Without an admin token, a node cannot tell a worker that was replaced from one that has died. */
export const REPLACED_WORKER_ADVICE = `If you have replaced that worker, run ${READ_WORKERS}.`;

/** What a program with workers knows about them. */
export interface WorkerSupport {
	/** The name of their process. */
	readonly name: string;
	/** Rejects with `adapter-…` if the worker at this `HOST:PORT` does not run. */
	probe(address: string, http: Pick<Http, 'post'>, signal: AbortSignal): Promise<void>;
	/** What the operator must know before starting the program while workers serve its sectors. */
	readonly startRisk: string;
}

/** A short name for the id in sectorstore.json, so that thousands of stores fit in one shared value. */
export function storeKey(id: string): string {
	return crc32(id).toString(36);
}

/** The newest list of any member. */
export function workerListOf(values: Pick<SharedValues, 'list'>, miner: ActorId): WorkerList | undefined {
	const all = values.list(WORKER_LISTS).filter(({ value }) => value.miner === miner);
	const [newest] = all.toSorted((a, b) => b.value.readWallMs - a.value.readWallMs);
	// The pages arrive one by one. Until then an older page stands in, or its workers would be forgotten.
	const pages = all.flatMap(({ author, value }) => (author === newest?.author ? value : []));
	return pages[0] && { ...pages[0], workers: pages.flatMap(({ workers }) => workers) };
}

/**
 * Merges a new reading into the shared list. That of a command is always published, because its time confirms the workers
 * that have returned. A routine one is published if more than its time has changed.
 */
export function shareWorkers(values: Values, reading: WorkerList, kind?: 'routine'): void {
	const previous = workerListOf(values, reading.miner as ActorId);
	const list = mergeReading(previous, reading);
	const isUnchanged = isDeepStrictEqual(previous, { ...list, readWallMs: previous?.readWallMs });
	if (kind !== 'routine' || !isUnchanged) publish(values, list);
}

/** Records stores that the program's own process has attached since the last reading, as from a retired worker. */
export function shareLocalStores(values: Values, previous: WorkerList, ids: readonly string[]): void {
	const added = new Set(ids.map(storeKey)).difference(new Set(previous.localStores));
	if (added.size === 0) return;
	const localStores = [...previous.localStores, ...added].sort();
	// The newest list wins, so this one must be dated after the one that it replaces.
	publish(values, { ...previous, readWallMs: previous.readWallMs + 1, localStores });
}

/** One process can list about 6,000 stores. `status` reports any further one as not watched. */
function publish(values: Values, list: WorkerList): void {
	const localStores = fitStatement(list.localStores);
	const workers = list.workers.map((worker) => ({ ...worker, stores: fitStatement(worker.stores) }));
	const pageOf = (page: Worker[], i: number): WorkerList => ({
		...list,
		localStores: i === 0 ? localStores : [],
		workers: page,
	});
	values.publishPages(WORKER_LISTS, String(list.miner), pagesOf(workers, localStores).map(pageOf));
}

function mergeReading(previous: WorkerList | undefined, reading: WorkerList): WorkerList {
	const previousWorkers = new Map(previous?.workers.map((worker) => [worker.address, worker]));
	const localStores = reading.localStores.map(storeKey).sort();
	const { hiddenProofs = [], missingProofs = [] } = reading;
	const coveredProofs = new Set([...hiddenProofs, ...reading.workers.flatMap(({ proofs }) => proofs ?? [])]);
	// A worker that is silent or forgotten stays responsible for its kinds of proof until another worker computes them.
	// Being listed does not show that it is still needed: the program lists a killed worker even after its replacement.
	const proofsLeftTo = (address: string): ProofKind[] =>
		previousWorkers.get(address)?.proofs?.filter((kind) => !coveredProofs.has(kind)) ?? [];
	const listed = reading.workers.map(({ address, stores, proofs }) => ({
		address,
		stores: stores.map(storeKey).sort(),
		proofs: proofs ?? proofsLeftTo(address),
	}));
	const servedStores = new Set([...localStores, ...listed.flatMap(({ stores }) => stores)]);
	const forgotten = [...previousWorkers.values()].filter(
		({ address }) => !listed.some((one) => one.address === address),
	);
	const detached = forgotten.map(({ address, stores }) => ({
		address,
		stores: stores.filter((key) => !servedStores.has(key)),
		proofs: proofsLeftTo(address),
		isDetached: true,
	}));
	const workers = [...listed, ...detached].filter(({ stores, proofs }) => stores.length + proofs.length > 0);
	return {
		program: reading.program,
		miner: reading.miner,
		// The clock of the reader may be behind that of the previous one.
		readWallMs: Math.max(reading.readWallMs, (previous?.readWallMs ?? 0) + 1),
		localStores,
		workers,
		hiddenProofs,
		missingProofs,
	};
}
