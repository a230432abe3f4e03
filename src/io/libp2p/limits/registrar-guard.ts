/**
 * Wraps the protocol handlers of libp2p's services to apply quotas and report malformed input, for which libp2p only
 * resets the stream. A middleware cannot do this. It does not see the handler's errors, and its `message` listener would
 * consume the buffered data before the handler starts.
 */
import type { Connection, Stream, StreamHandler, StreamHandlerOptions } from '@libp2p/interface';
import type { KadDHTComponents } from '@libp2p/kad-dht';
import { PosterError } from '../../../domain/errors.ts';
import { FrameCounter } from './frame-counter.ts';
import { limitLifetime, type StreamWatch, watchFrames } from './stream-watch.ts';

type Registrar = KadDHTComponents['registrar'];

export interface RegistrarGuard {
	/** Called for each inbound stream before its handler. */
	readonly opened: (stream: Stream, connection: Connection, protocol: string) => void;
	/** Receives timeouts and handler errors other than a normal end of the stream. */
	readonly watch: StreamWatch;
}

type Spend = (connection: Connection, protocol: string, cost: number) => boolean;

/** Resets a stream whose frames exceed `maxBytes` or stall. `spend` returns false when the frame quota is used up. */
export function boundFrames(maxBytes: number, watch: StreamWatch, spend: Spend): RegistrarGuard {
	return {
		watch,
		opened: (stream, connection, protocol) => {
			const counter = new FrameCounter(maxBytes);
			stream.addEventListener('message', (event) => {
				if (stream.status !== 'open') return;
				const frames = counter.count(event.data);
				if (frames === undefined) {
					watch.garbage(connection, protocol, 'stream-too-long');
					stream.abort(new PosterError('stream-too-long', 'a frame is longer than allowed'));
				} else if (!spend(connection, protocol, frames)) {
					event.stopImmediatePropagation();
				}
			});
			watchFrames(stream, connection, counter, watch);
		},
	};
}

/** Like `boundFrames`, with a bounded lifetime. After a push, libp2p closes only its own side of the stream. */
export function boundPush(maxBytes: number, watch: StreamWatch, spend: Spend): RegistrarGuard {
	const frames = boundFrames(maxBytes, watch, spend);
	return {
		watch,
		opened: (stream, connection, protocol) => {
			limitLifetime(stream, watch);
			frames.opened(stream, connection, protocol);
		},
	};
}

/** Bounds the bytes and lifetime of unframed protocols, which echo or ignore their input. */
export function boundBytes(watch: StreamWatch, spend: Spend): RegistrarGuard {
	return {
		watch,
		opened: (stream, connection, protocol) => {
			limitLifetime(stream, watch);
			stream.addEventListener('message', (event) => {
				if (!spend(connection, protocol, event.data.byteLength)) event.stopImmediatePropagation();
			});
		},
	};
}

/** Errors that are not protocol violations: a reset, a close or a shutdown. */
const ENDINGS: ReadonlySet<string> = new Set([
	'AbortError',
	'StreamResetError',
	'StreamClosedError',
	'StreamStateError',
	'ConnectionClosedError',
	'MuxerClosedError',
	'UnexpectedEOFError',
	// Already counted where it was thrown.
	'PosterError',
]);

/** Wraps a service factory so that `guard` covers every protocol that the service registers. */
export function guarded<C extends { registrar: Registrar }, Service>(
	create: (components: C) => Service,
	guard: RegistrarGuard,
): (components: C) => Service {
	return (components) => {
		const registrar: Registrar = Object.create(components.registrar);
		registrar.handle = (protocol: string, handler: StreamHandler, options?: StreamHandlerOptions) =>
			components.registrar.handle(protocol, guardHandler(protocol, handler, guard), options);
		return create(Object.create(components, { registrar: { value: registrar } }));
	};
}

function guardHandler(protocol: string, handler: StreamHandler, guard: RegistrarGuard): StreamHandler {
	return async (stream, connection) => {
		let reported = false;
		const reportOnce = (error: unknown): void => {
			const name = error instanceof Error ? error.name : '';
			if (reported || ENDINGS.has(name)) return;
			reported = true;
			if (name === 'TimeoutError') guard.watch.late(protocol);
			else guard.watch.garbage(connection, protocol, 'unparsable');
		};
		// Some handlers abort the stream and then return without an error.
		stream.addEventListener('close', ({ local, error }) => {
			if (local === true && error !== undefined) reportOnce(error);
		});
		try {
			guard.opened(stream, connection, protocol);
			await handler(stream, connection);
		} catch (error) {
			reportOnce(error);
			throw error;
		}
	};
}
