/**
 * Typed requests between members, on one protocol. A request is [name, value]. A response is [value], or
 * [code, message, advice] for an error.
 *
 * A feature declares a `Query`, answers it with `handle`, and sends it with `ask`. Some queries are open only to the
 * members that have a role for the miner. The operator's machine may have no such role, so it adds a grant to the
 * request: its own peer id, signed with an operator key.
 */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { cborText, cborTuple, decodeAnyCbor, encodeCbor } from '../../../codec/cbor.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { actorId, type NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isGranted, ROLES, type Role, type Roster, type RosterPeer } from '../../../domain/roster.ts';
import type { Clock } from '../../../ports/clock.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { Streams } from '../../../ports/streams.ts';
import type { Home } from '../home/home.ts';
import { readSigningKey } from '../home/operator-key-file.ts';
import { operatorKeys } from '../home/operator-keys.ts';
import { asRequest } from '../runtime/as-request.ts';
import { withTimeout } from '../runtime/with-timeout.ts';
import { answerBatch, BATCH, Batches, type Send } from './batches.ts';
import { bytes as bytesField, text } from './bounds.ts';

/** Concurrent queries of one kind to one peer. Further ones wait, and their timeout starts with their turn. */
export const QUERIES_AT_ONCE = 6;
const QUERY_PROTOCOL = '/poster/query/1';
const NAME_CHARS = 64;
const UPGRADE_ADVICE = 'Run the same release on both nodes.';
const Reply = z.union([z.tuple([z.unknown()]), z.tuple([text, text, text])]);
/** The operator's signature of the caller's peer id. */
const Granted = z.object({ grant: bytesField });
const grantSigningBytes = (peer: NodeId): Uint8Array => Buffer.from(`poster-node/grant/1\0${peer}`);

/** The members that have one of the roles for the request's miner, and any member that has an operator key. */
interface MinerCallers<Request, Response> {
	readonly roles: readonly Role[];
	miner(request: Request): number;
	/** With this, the other members get a part of the response instead of a refusal. */
	redact?(response: Response): Response;
}

/** An operator can run a miner's commands on any node that works for it. */
export const MINER_NODES = {
	roles: ROLES.filter((role) => role !== 'bootstrap'),
	miner: ({ miner }: { readonly miner: number }): number => miner,
};

/** The schemas encode and decode. Objects must not be strict, so that a later release can add fields. */
export interface Query<Request, Response> {
	readonly name: string;
	readonly callers: 'members' | MinerCallers<Request, Response>;
	readonly request: z.ZodType<Request>;
	readonly response: z.ZodType<Response>;
	/** Requests for several miners may share a call. The handler must change nothing, because it may run twice. */
	readonly isBatched?: boolean;
}

/** A handler has `limits.callHandlerMs`. A `PosterError` that it throws reaches the caller. */
type Handler<Request, Response> = (request: Request, peer: NodeId, signal: AbortSignal) => Response | Promise<Response>;

export interface AskOptions {
	readonly signal?: AbortSignal;
	readonly timeoutMs?: number;
}

export class Queries {
	readonly #streams: Streams;
	readonly #clock: Clock;
	readonly #self: NodeId;
	readonly #roster: () => Pick<Roster, 'peers' | 'keyChanges'>;
	readonly #home: Home | undefined;
	readonly #handlers = new Map<string, Handler<unknown, Uint8Array>>();
	readonly #batchableNames = new Set<string>();
	/** Limits the concurrent calls, by `peer/query name`. */
	readonly #callLimits = new Map<string, Semaphore>();
	readonly #batches: Batches;

	/** Without a home, the node neither presents nor accepts the operator's grant. */
	constructor(
		{ streams, clock }: { readonly streams: Streams; readonly clock: Clock },
		self: NodeId,
		roster: () => Pick<Roster, 'peers' | 'keyChanges'>,
		home?: Home,
	) {
		this.#streams = streams;
		this.#clock = clock;
		this.#batches = new Batches(clock);
		this.#self = self;
		this.#roster = roster;
		this.#home = home;
		streams.onCall(QUERY_PROTOCOL, limits.queryBytes, (peer, bytes, signal) => this.#answer(peer, bytes, signal));
		this.handle(BATCH, (requests, peer, signal) =>
			answerBatch(clock, requests, (one) => this.#answer(peer, one, signal, true)),
		);
	}

	/**
	 * Registers the handler of a query. Every member may ask for the same large response, and `bulkOf` avoids encoding it
	 * each time. It returns the response's large part, which must be immutable and serves as the key of a cache.
	 */
	handle<Request, Response>(
		query: Query<Request, Response>,
		handler: Handler<Request, Response>,
		bulkOf?: (response: Response) => object,
	): void {
		const { name, callers, isBatched } = query;
		if (isBatched) this.#batchableNames.add(name);
		const encodedByBulk = new WeakMap<object, { readonly response: Response; readonly bytes: Uint8Array }>();
		const encode = (response: Response): Uint8Array => {
			const bulk = bulkOf?.(response);
			const cached = bulk && encodedByBulk.get(bulk);
			if (cached && isDeepStrictEqual(cached.response, response)) return cached.bytes;
			const bytes = encodeCbor([valid(name, query.response.safeEncode(response))]);
			if (bulk) encodedByBulk.set(bulk, { response, bytes });
			return bytes;
		};
		this.#handlers.set(name, async (value, peer, signal) => {
			const request = valid(name, query.request.safeParse(value));
			const isAllowed = peer === this.#self || this.allows(peer, query, request) || this.#hasGrant(peer, value);
			const redact = callers !== 'members' && this.#member(peer) ? callers.redact : undefined;
			if (!isAllowed && redact === undefined) throw refusal(query, request);
			const response = await handler(request, peer, signal);
			return encode(isAllowed ? response : (redact?.(response) as Response));
		});
	}

	/** Whether the roster lets the peer send this request. */
	allows<Request, Response>(peer: NodeId, { callers }: Query<Request, Response>, request: Request): boolean {
		const member = this.#member(peer);
		if (member === undefined) return false;
		if (callers === 'members') return true;
		return callers.roles.some((role) => isGranted(member, role, actorId(callers.miner(request))));
	}

	/** The peer may be this node. Rejects with the handler's error, `<name>-refused`, `query-…` or `stream-…`. */
	async ask<Request, Response>(
		peer: NodeId,
		query: Query<Request, Response>,
		request: Request,
		{ signal = new AbortController().signal, timeoutMs = limits.callHandlerMs }: AskOptions = {},
	): Promise<Response> {
		const value = valid(query.name, query.request.safeEncode(request), 'Check the numbers in the command.');
		const needsGrant =
			query.callers !== 'members' && typeof value === 'object' && !this.allows(this.#self, query, request);
		const bytes = encodeCbor([query.name, needsGrant ? { ...value, ...(await this.#signGrant()) } : value]);
		// The peer would count an oversized request as a protocol violation.
		if (bytes.length > limits.queryBytes) {
			throw new PosterError('query-too-long', `the ${query.name} request is too large`, {
				advice: 'Ask for fewer items at a time.',
			});
		}
		const response = await (peer === this.#self
			? withTimeout(this.#clock, { signal, timeoutMs }, (late) => this.#answer(peer, bytes, late), 'stream-timeout')
			: this.#call(peer, query, bytes, { signal, timeoutMs }));
		const reply = valid(query.name, Reply.safeParse(decodeAnyCbor(response, limits.queryResponseBytes, 'response')));
		if (reply.length === 1) return valid(query.name, query.response.safeParse(reply[0]));
		const [code, message, advice] = reply;
		throw new PosterError(code, message, { advice });
	}

	async #call(
		peer: NodeId,
		{ name, isBatched }: Pick<Query<unknown, unknown>, 'name' | 'isBatched'>,
		bytes: Uint8Array,
		{ signal, timeoutMs }: Required<AskOptions>,
	): Promise<Uint8Array> {
		const key = `${peer}/${name}`;
		const send: Send = (all) => this.ask(peer, BATCH, all, { timeoutMs });
		const batchAnswer = isBatched && (await this.#batches.join(`${key}/${timeoutMs}`, bytes, send, signal));
		if (batchAnswer) return batchAnswer;
		// Sent at once, the requests for all miners would take all calls to that peer.
		const callLimit = this.#callLimits.get(key) ?? new Semaphore(QUERIES_AT_ONCE);
		setBounded(this.#callLimits, key, callLimit, limits.rosterPeers);
		if (callLimit.queued >= limits.rosterMiners) throw new PosterError('stream-busy', 'too many queries are waiting');
		const release = await callLimit.acquire(signal).catch((cause: unknown) => {
			throw new PosterError('stream-aborted', 'this node cancelled the request', { cause });
		});
		const options = { signal, timeoutMs, maxResponseBytes: limits.queryResponseBytes };
		return this.#streams.call(peer, QUERY_PROTOCOL, bytes, options).finally(release);
	}

	#member(peer: NodeId): RosterPeer | undefined {
		return this.#roster().peers.find(({ id }) => id === peer);
	}

	/** Reads the key on demand, because an operator may keep it off the node between commands. */
	async #signGrant(): Promise<z.infer<typeof Granted> | undefined> {
		try {
			if (this.#home === undefined) return undefined;
			const operatorKey = await readSigningKey(this.#home, this.#roster());
			return { grant: operatorKey.sign(grantSigningBytes(this.#self)) };
		} catch (error) {
			if (!isPosterError(error)) throw error;
			return undefined;
		}
	}

	#hasGrant(peer: NodeId, value: unknown): boolean {
		const grant = Granted.safeParse(value).data?.grant;
		if (grant === undefined || this.#home === undefined) return false;
		const { identity, operatorId } = this.#home;
		const keys = operatorKeys(this.#roster(), operatorId);
		return keys.some(({ id }) => identity.verify(id, grantSigningBytes(peer), grant));
	}

	async #answer(peer: NodeId, bytes: Uint8Array, signal: AbortSignal, isInBatch = false): Promise<Uint8Array> {
		const [name, request] = asRequest(() => {
			const fields = cborTuple(decodeAnyCbor(bytes, limits.queryBytes, 'query'), 2, 'query');
			return [cborText(fields[0], NAME_CHARS, 'query name'), fields[1]] as const;
		});
		const handler = this.#handlers.get(name);
		if (handler === undefined) {
			return encodeCbor(['query-unknown', `the node does not answer ${name} requests`, 'Check its roles and release.']);
		}
		if (isInBatch && !this.#batchableNames.has(name))
			throw new PosterError('batch-refused', `a batch cannot hold ${name} requests`, {
				advice: 'Send each by itself.',
			});
		try {
			return await handler(request, peer, signal);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			return encodeCbor([error.code, error.message, error.advice ?? '']);
		}
	}
}

function refusal<Request, Response>({ name, callers }: Query<Request, Response>, request: Request): PosterError {
	let wanted = callers === 'members' ? 'a member' : "the operator's node";
	if (callers !== 'members' && callers.roles.length > 0)
		wanted = `a node of f0${callers.miner(request)} (${callers.roles.join(', ')})`;
	return new PosterError(`${name}-refused`, `only ${wanted} may send ${name} requests`, {
		advice:
			'Run the command on such a node, or on a node that has operator.key. `poster-node roster show` lists the roles and miners.',
	});
}

function valid<T>(name: string, { success, data, error }: z.ZodSafeParseResult<T>, advice = UPGRADE_ADVICE): T {
	if (success) return data;
	throw new PosterError('query-format', `the ${name} query has an unknown format or exceeds a limit`, {
		cause: error,
		advice,
	});
}
