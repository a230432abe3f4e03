/**
 * A dry run proves a deadline for `compute`, and sends nothing. Only a chain node can announce one, so other members
 * ask it to. They normally use the queries in operations/compute/, which call the `DryRunService` of this file.
 *
 * Release 0.1 lacks those queries. So the rest of this file is the server and the client of its stream protocol:
 *
 * Start: the request is [nonce, miner, deadline, partition or null] and the response is [announcement pages].
 * Cancel: the request is [nonce] and the response is [[]]. Only the announcer can retract an announcement.
 * An error response is [code, message, advice].
 */

import { cborInteger, cborList, cborText, cborTuple, decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { announcementTuple, readAnnouncement } from '../../../codec/mesh/announcement.ts';
import { U32_MAX, U53_MAX } from '../../../codec/mesh/wire.ts';
import { setBounded } from '../../../domain/bounded-map.ts';
import { chunksOf } from '../../../domain/chunks.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { actorId, deadlineIndex, type NodeId, partitionIndex } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Challenge } from '../../../domain/work.ts';
import type { Streams } from '../../../ports/streams.ts';
import { asRequest } from '../../base/runtime/as-request.ts';
import type { DryRun, DryRunRequest } from './dry-run.ts';

/** Dry runs requested by peers that a chain node remembers so that it can cancel them. */
export const DRY_RUNS_ASKED = 64;
/** Dry runs that a chain node prepares concurrently for peers, at most one per peer. This protects the full node. */
export const DRY_RUNS_MADE = 4;
/** Timeout of a dry run request. The chain node first reads the deadline's partitions and sectors. */
const DRY_RUN_ANSWER_MS = 30_000;
export const DRY_RUN_PROTOCOL = '/poster/dry-run/1';
const REQUEST_BYTES = 64;
const MAX_INDEX = 0xffff;

export interface DryRuns {
	/** Creates and announces a dry run. */
	readonly start: (request: DryRunRequest) => Promise<DryRun>;
	readonly withdraw: (challenge: Challenge) => void;
	readonly allows: (peer: NodeId, request: DryRunRequest) => boolean;
}

/** Remembers who requested each run, so that no other member can cancel it. */
export interface DryRunService {
	readonly start: (request: DryRunRequest, peer: NodeId) => Promise<DryRun>;
	/** Throws `compute-unknown` for another member's run. */
	readonly cancel: (challenge: Challenge, peer: NodeId) => null;
}

/** Serves the protocol of release 0.1, and returns the service for the queries. Both share one list of requesters. */
export function serveDryRuns(streams: Streams, { start, withdraw, allows }: DryRuns): DryRunService {
	/** Announced runs by requester and nonce. The oldest is evicted. */
	const announced = new Map<string, Challenge>();
	const service: DryRunService = {
		async start(request, peer) {
			const run = await start(request);
			setBounded(announced, `${peer} ${request.nonce}`, run.challenge, DRY_RUNS_ASKED);
			return run;
		},
		cancel(challenge, peer) {
			// A run from before a restart has no known requester, so any member may cancel it.
			const isKnown = announced.values().some(({ nonce }) => nonce === challenge.nonce);
			if (isKnown && !announced.has(`${peer} ${challenge.nonce}`)) throw unknownRun();
			withdraw(challenge);
			return null;
		},
	};
	serveFirstRelease(streams, { start, withdraw, allows }, service, announced);
	return service;
}

/** The server for members of release 0.1. Their cancellation has only the nonce, so `announced` supplies the run. */
function serveFirstRelease(
	streams: Streams,
	{ withdraw, allows }: DryRuns,
	service: DryRunService,
	announced: ReadonlyMap<string, Challenge>,
): void {
	/** Peers whose run is being read from the full node. */
	const preparingFor = new Set<NodeId>();
	const answer = async (peer: NodeId, bytes: Uint8Array): Promise<Uint8Array> => {
		const request = asRequest(() => readRequest(bytes));
		try {
			if (typeof request === 'number') {
				const known = announced.get(`${peer} ${request}`);
				if (known === undefined) throw unknownRun();
				withdraw(known);
				return encodeCbor([[]]);
			}
			if (!allows(peer, request)) throw refused(request);
			if (preparingFor.has(peer) || preparingFor.size >= DRY_RUNS_MADE) throw busy();
			preparingFor.add(peer);
			const { challenge, due } = await service.start(request, peer).finally(() => preparingFor.delete(peer));
			const pages = chunksOf(due, limits.announcementItems).map((items) => announcementTuple({ challenge, items }));
			return encodeCbor([pages]);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			return encodeCbor([error.code, error.message, error.advice ?? '']);
		}
	};
	streams.onCall(DRY_RUN_PROTOCOL, REQUEST_BYTES, answer, 'costly');
}

/** Returns null if the deadline is empty. Rejects with the chain node's error or `stream-…`. */
export async function requestDryRun(streams: Streams, peer: NodeId, request: DryRunRequest): Promise<DryRun | null> {
	const { nonce, miner, deadline, partition } = request;
	const pages = (await ask(streams, peer, [nonce, miner, deadline, partition])).map(readAnnouncement);
	const first = pages[0];
	return first === undefined ? null : { challenge: first.challenge, due: pages.flatMap(({ items }) => items) };
}

/** Rejects `compute-unknown` if the peer no longer knows the run, or `stream-…`. */
export async function cancelDryRun(streams: Streams, peer: NodeId, nonce: number): Promise<void> {
	await ask(streams, peer, [nonce]);
}

async function ask(streams: Streams, peer: NodeId, request: readonly unknown[]): Promise<readonly unknown[]> {
	const answer = await streams.call(peer, DRY_RUN_PROTOCOL, encodeCbor(request), {
		timeoutMs: DRY_RUN_ANSWER_MS,
		maxResponseBytes: limits.pullAnswerBytes,
	});
	const fields = cborList(decodeCbor(answer, limits.pullAnswerBytes, 'dry run'), 3, 'dry run');
	if (fields.length === 3) {
		const [code, message, advice] = fields.map((text) => cborText(text, limits.errorChars, 'error'));
		throw new PosterError(code ?? '', message ?? '', advice === undefined ? {} : { advice });
	}
	return cborList(fields[0], limits.challengeStatements, 'pages');
}

/** A bare nonce is a cancellation. */
function readRequest(bytes: Uint8Array): DryRunRequest | number {
	const fields = cborList(decodeCbor(bytes, REQUEST_BYTES, 'request'), 4, 'request');
	const nonce = cborInteger(fields[0], 0, U32_MAX, 'nonce');
	if (fields.length === 1) return nonce;
	const [, miner, deadline, partition] = cborTuple(fields, 4, 'request');
	return {
		nonce,
		miner: actorId(cborInteger(miner, 0, U53_MAX, 'miner')),
		deadline: deadlineIndex(cborInteger(deadline, 0, MAX_INDEX, 'deadline')),
		partition: partition === null ? null : partitionIndex(cborInteger(partition, 0, MAX_INDEX, 'partition')),
	};
}

/** Release 0.1 shows only the errors whose code starts with `compute-`. */
function refused({ miner }: DryRunRequest): PosterError {
	return new PosterError('compute-refused', `only a node of f0${miner} may start its dry runs`, {
		advice: 'Run the command on a chain, storage, prover or submitter node of that miner.',
	});
}

function busy(): PosterError {
	return new PosterError('compute-busy', 'this chain node is busy preparing other dry runs', {
		advice: 'Try again in a moment, or run the command on another chain node.',
	});
}

function unknownRun(): PosterError {
	return new PosterError('compute-unknown', 'the chain node does not know this dry run', {
		advice: 'The chain node has probably restarted. The run will expire by itself.',
	});
}
