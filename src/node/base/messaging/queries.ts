/**
 * Typed requests between members, on one protocol. A request is [name, value]. A response is [value], or
 * [code, message, advice] for an error.
 */
import type { z } from 'zod';
import { cborList, cborTuple, decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { cborText } from '../../../codec/mesh-cbor.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster } from '../../../domain/roster.ts';
import type { Streams } from '../../../ports/streams.ts';
import { asRequest } from '../runtime/as-request.ts';

const QUERY_PROTOCOL = '/poster/query/1';
const NAME_CHARS = 64;
const UPGRADE_ADVICE = 'Run the same release on both nodes.';

/** The schemas encode and decode. Objects must not be strict, so that a later release can add fields. */
export interface Query<Request, Response> {
	readonly name: string;
	readonly request: z.ZodType<Request>;
	readonly response: z.ZodType<Response>;
}

/** A handler has `limits.callHandlerMs`. A `PosterError` that it throws reaches the caller. */
type Handler<Request, Response> = (request: Request, peer: NodeId, signal: AbortSignal) => Response | Promise<Response>;

export interface AskOptions {
	readonly signal?: AbortSignal;
	readonly timeoutMs?: number;
}

export class Queries {
	readonly #streams: Streams;
	readonly #self: NodeId;
	readonly #handlers = new Map<string, Handler<unknown, unknown>>();

	constructor(streams: Streams, self: NodeId, _roster?: () => Roster) {
		this.#streams = streams;
		this.#self = self;
		streams.onCall(QUERY_PROTOCOL, limits.queryBytes, (peer, bytes, signal) => this.#answer(peer, bytes, signal));
	}

	handle<Request, Response>(query: Query<Request, Response>, handler: Handler<Request, Response>): void {
		this.#handlers.set(query.name, async (request, peer, signal) =>
			query.response.encode(await handler(parse(query.name, query.request, request), peer, signal)),
		);
	}

	/** The peer may be this node. Rejects with the handler's error, `query-…` or `stream-…`. */
	async ask<Request, Response>(
		peer: NodeId,
		query: Query<Request, Response>,
		request: Request,
		{ signal = new AbortController().signal, timeoutMs = limits.callHandlerMs }: AskOptions = {},
	): Promise<Response> {
		const bytes = encodeCbor([query.name, query.request.encode(request)]);
		// The peer would count an oversized request as a protocol violation.
		if (bytes.length > limits.queryBytes) {
			throw new PosterError('query-too-long', `the ${query.name} request is too large`, {
				advice: 'Ask for fewer items at a time.',
			});
		}
		const maxResponseBytes = limits.queryResponseBytes;
		const response = await (peer === this.#self
			? this.#answer(peer, bytes, AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]))
			: this.#streams.call(peer, QUERY_PROTOCOL, bytes, { signal, timeoutMs, maxResponseBytes }));
		const fields = cborList(decodeCbor(response, maxResponseBytes, 'response'), 3, 'response');
		if (fields.length === 1) return parse(query.name, query.response, fields[0]);
		const [code = '', message = '', advice = ''] = fields.map((text) => String(text).slice(0, limits.errorChars));
		throw new PosterError(code, message, { advice });
	}

	async #answer(peer: NodeId, bytes: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
		const [name, request] = asRequest(() => {
			const fields = cborTuple(decodeCbor(bytes, limits.queryBytes, 'query'), 2, 'query');
			return [cborText(fields[0], NAME_CHARS, 'query name'), fields[1]] as const;
		});
		const handler = this.#handlers.get(name);
		if (handler === undefined) {
			return encodeCbor(['query-unknown', `the node does not answer ${name} requests`, 'Check its roles and release.']);
		}
		try {
			return encodeCbor([await handler(request, peer, signal)]);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			return encodeCbor([error.code, error.message, error.advice ?? '']);
		}
	}
}

function parse<T>(name: string, schema: z.ZodType<T>, value: unknown): T {
	const { success, data, error } = schema.safeParse(value);
	if (success) return data;
	throw new PosterError('query-format', `the ${name} query has an unknown format`, {
		cause: error,
		advice: UPGRADE_ADVICE,
	});
}
