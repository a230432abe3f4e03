/**
 * Adds timeouts to libp2p's built-in protocols, which would wait forever for a slow sender. Also reports streams that
 * end inside a frame.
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
	let seen = 0;
	let cancel = abortOnTimeout(stream, clock, late);
	const endIfEnded = (): void => {
		if (stream.remoteWriteStatus === 'writable' || stream.readBufferLength > 0) return;
		cancel();
		const whole = progress.frames > 0 && !progress.inside;
		// A broken connection truncates its streams, which is not a violation.
		if (whole || stream.status !== 'open' || connection.status !== 'open') return;
		garbage(connection, protocol, 'stream-truncated');
		stream.abort(new PosterError('stream-truncated', 'the stream ended inside a frame'));
	};
	stream.addEventListener('message', () => {
		if (progress.frames !== seen || !progress.inside) {
			seen = progress.frames;
			cancel();
			if (progress.inside) cancel = abortOnTimeout(stream, clock, late);
		}
		endIfEnded();
	});
	stream.addEventListener('close', () => cancel());
	stream.addEventListener('remoteCloseWrite', endIfEnded);
	// The stream may have ended during protocol negotiation.
	endIfEnded();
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
