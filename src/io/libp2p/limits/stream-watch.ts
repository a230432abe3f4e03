/**
 * Adds timeouts to libp2p's built-in protocols, which would wait forever for a slow sender. Also reports streams that
 * end inside a frame.
 *
 * This file parses nothing. The caller feeds the stream to a frame counter first, and passes that as `FrameProgress`.
 */
import type { Connection, Stream } from '@libp2p/interface';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';

export interface FrameProgress {
	/** The number of frames started. */
	readonly frames: number;
	/** True in the middle of a frame. */
	readonly inside: boolean;
}

export interface StreamWatch {
	readonly clock: Clock;
	/** Reports a timeout. It is not a violation, because this node may have stalled itself. */
	readonly late: (protocol: string) => void;
	/** Reports malformed input, which counts towards a ban of the peer. */
	readonly garbage: (connection: Connection, protocol: string, reason: string) => void;
}

/** The first frame, and every later frame once started, must complete within `requestReadMs`. */
export function watchFrames(
	stream: Stream,
	connection: Connection,
	progress: FrameProgress,
	{ clock, late, garbage }: StreamWatch,
): void {
	const { protocol } = stream;
	let framesSeen = 0;
	let cancelTimeout = abortOnTimeout(stream, clock, late);
	const checkForTruncation = (): void => {
		const mayGetMore = stream.remoteWriteStatus === 'writable' || stream.readBufferLength > 0;
		if (mayGetMore) return;
		cancelTimeout();
		const endsBetweenFrames = progress.frames > 0 && !progress.inside;
		// A broken connection truncates its streams, which is not a violation.
		if (endsBetweenFrames || stream.status !== 'open' || connection.status !== 'open') return;
		garbage(connection, protocol, 'stream-truncated');
		stream.abort(new PosterError('stream-truncated', 'the stream ended inside a frame'));
	};
	stream.addEventListener('message', () => {
		// The timeout ends with its frame. More bytes of the same frame do not extend it.
		if (progress.frames !== framesSeen || !progress.inside) {
			framesSeen = progress.frames;
			cancelTimeout();
			if (progress.inside) cancelTimeout = abortOnTimeout(stream, clock, late);
		}
		checkForTruncation();
	});
	stream.addEventListener('close', () => cancelTimeout());
	stream.addEventListener('remoteCloseWrite', checkForTruncation);
	// The stream may have ended during protocol negotiation.
	checkForTruncation();
}

/** Bounds the lifetime of a stream that serves one short exchange. */
export function limitLifetime(stream: Stream, { clock, late }: StreamWatch): void {
	stream.addEventListener('close', abortOnTimeout(stream, clock, late));
}

function abortOnTimeout(stream: Stream, clock: Clock, late: StreamWatch['late']): () => void {
	return clock.after(limits.requestReadMs, () => {
		if (stream.status !== 'open') return;
		late(stream.protocol);
		stream.abort(new PosterError('stream-timeout', 'timed out reading from the peer'));
	});
}
