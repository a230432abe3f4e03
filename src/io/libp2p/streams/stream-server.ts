/**
 * The server side of the streams port. A call has one response frame, and a pull has many.
 *
 * Each inbound stream goes through `#serve`, which admits it, reads its request, and runs the responder that `onCall`
 * or `onPull` has registered. A failure resets only that stream. A malformed request is also a protocol violation.
 */
import type { Connection, Libp2p, Stream } from '@libp2p/interface';
import { raceSignal } from 'race-signal';
import { assert, PosterError } from '../../../domain/errors.ts';
import { type NodeId, nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { BulkWriter, Streams } from '../../../ports/streams.ts';
import type { Telemetry } from '../../../ports/telemetry.ts';
import type { Quota } from '../limits/peer-quotas.ts';
import type { Violations } from '../limits/violations.ts';
import { FrameReader, FrameWriter, isViolation, writeFrame } from './frames.ts';
import { PullSlots } from './pull-slots.ts';
import { entryToEvict } from './stream-slots.ts';

/** Concurrent inbound requests. Each buffers at most a few hundred KiB. */
const INCOMING_CALLS = 128;
/** Concurrent inbound requests per peer: `limits.outgoingCallsPerPeer`, plus some that are still closing. */
const INCOMING_CALLS_PER_PEER = 40;

export interface StreamServerComponents extends Telemetry {
	readonly node: Libp2p;
	readonly violations: Violations;
}

/** An inbound stream in progress. */
interface Serving {
	readonly peer: NodeId;
	readonly connection: Connection;
	readonly stream: Stream;
	readonly abort: AbortController;
}

type Responder = (serving: Serving, request: Uint8Array) => Promise<void>;

interface RequestBounds {
	readonly maxBytes: number;
	/** The quota charged for the request's bytes. */
	readonly quota: Quota;
}

export class StreamServer {
	readonly #components: StreamServerComponents;
	readonly #pulls: PullSlots;
	readonly #serving = new Set<Serving>();

	constructor(components: StreamServerComponents) {
		this.#components = components;
		this.#pulls = new PullSlots(components.clock);
	}

	onCall(...[protocol, maxRequestBytes, handler, cost]: Parameters<Streams['onCall']>): void {
		this.#register(protocol, 'request-bytes', maxRequestBytes, async ({ peer, stream, abort }, request) => {
			if (cost !== undefined && !this.#components.violations.spend(peer, protocol, cost)) {
				throw new PosterError('stream-busy', 'the peer exceeded its request quota');
			}
			const stop = this.#abortAfter(abort, limits.callHandlerMs, 'the handler took too long');
			try {
				// Release the stream even if the handler ignores its signal.
				const answer = await raceSignal(handler(peer, request, abort.signal), abort.signal);
				await writeFrame(stream, answer, abort.signal);
				await stream.close({ signal: abort.signal });
			} finally {
				stop();
			}
		});
	}

	onPull(...[protocol, maxRequestBytes, handler]: Parameters<Streams['onPull']>): void {
		this.#register(protocol, 'pull-bytes', maxRequestBytes, async (serving, request) => {
			const { peer, stream, abort } = serving;
			const pull = await this.#pulls.begin(peer, abort);
			const frames = new FrameWriter(stream, abort.signal);
			const writer: BulkWriter = {
				write: (frame) => {
					assert(frame.byteLength > 0 && frame.byteLength <= limits.bulkFrameBytes, 'size of a bulk frame');
					return pull.taken(frame.byteLength, frames.write(frame));
				},
			};
			try {
				await raceSignal(handler(peer, request, writer, abort.signal), abort.signal);
				await pull.taken(0, frames.write(END_MARK));
				await pull.taken(0, frames.flush());
				await stream.close({ signal: abort.signal });
			} finally {
				pull.end();
			}
		});
	}

	/** Resets every stream that is being served. */
	stop(): void {
		for (const { abort } of this.#serving) abort.abort(new PosterError('stream-reset', 'this node is shutting down'));
	}

	#register(protocol: string, quota: Quota, maxBytes: number, respond: Responder): void {
		const { node, log } = this.#components;
		const options = { maxInboundStreams: limits.streamsPerProtocol, maxOutboundStreams: limits.outgoingCallsPerPeer };
		node
			.handle(protocol, (stream, connection) => this.#serve(stream, connection, { quota, maxBytes }, respond), options)
			.catch((error: unknown) => log.error({ error, protocol }, 'protocol cannot be registered'));
	}

	async #serve(stream: Stream, connection: Connection, bounds: RequestBounds, respond: Responder): Promise<void> {
		const abort = new AbortController();
		const serving: Serving = { peer: nodeId(connection.remotePeer.toString()), connection, stream, abort };
		stream.addEventListener('close', () => abort.abort(new PosterError('stream-reset', 'the stream closed')));
		this.#serving.add(serving);
		try {
			this.#makeRoom(serving.peer);
			await respond(serving, await this.#readRequest(serving, bounds));
		} catch (error) {
			this.#resetStream(serving, error);
		} finally {
			this.#serving.delete(serving);
		}
	}

	/** Admits the peer's new stream, evicting one of a busier peer if necessary. Throws `stream-busy`. */
	#makeRoom(newcomer: NodeId): void {
		const serving = [...this.#serving].filter(({ abort }) => !abort.signal.aborted);
		const busy = new PosterError('stream-busy', 'too many inbound streams');
		if (serving.filter(({ peer }) => peer === newcomer).length > INCOMING_CALLS_PER_PEER) throw busy;
		if (serving.length <= INCOMING_CALLS) return;
		const loser = entryToEvict(serving, newcomer);
		if (loser === undefined) throw busy;
		loser.abort.abort(busy);
	}

	async #readRequest({ peer, stream, abort }: Serving, { quota, maxBytes }: RequestBounds): Promise<Uint8Array> {
		const stop = this.#abortAfter(abort, limits.requestReadMs, 'timed out reading the request');
		try {
			const request = await new FrameReader(stream).readOnly(maxBytes, abort.signal);
			if (request === undefined) throw new PosterError('stream-truncated', 'the stream ended without a request');
			if (!this.#components.violations.spend(peer, stream.protocol, quota, request.byteLength)) {
				throw new PosterError('stream-busy', 'the peer exceeded its quota of request bytes');
			}
			return request;
		} finally {
			stop();
		}
	}

	#resetStream({ peer, connection, stream, abort }: Serving, error: unknown): void {
		const { metrics, log, violations } = this.#components;
		const cause: unknown = abort.signal.aborted ? abort.signal.reason : error;
		const reason = cause instanceof PosterError ? cause.code : 'handler-failed';
		metrics.count('poster_stream_failures_total', { side: 'server', reason });
		log.debug({ peer, protocol: stream.protocol, reason, error: cause }, 'a stream from a peer was reset');
		// A broken connection truncates its streams, which is not a violation.
		if (isViolation(cause) && connection.status === 'open') violations.garbage(peer, stream.protocol, cause.code);
		stream.abort(cause instanceof Error ? cause : new Error('stream failed', { cause }));
	}

	#abortAfter(abort: AbortController, ms: number, why: string): () => void {
		return this.#components.clock.after(ms, () => abort.abort(new PosterError('stream-timeout', why)));
	}
}

/** An empty frame ends a pull, so that the reader can tell a complete response from one that was cut off. */
const END_MARK = new Uint8Array(0);
