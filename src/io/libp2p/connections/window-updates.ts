/**
 * @libp2p/yamux 8.0.3 answers every data frame with a window update, which doubles the frames of gossip and of small
 * requests. Like HashiCorp's yamux, this node waits until a part of the window is used.
 */
import type { StreamMuxer } from '@libp2p/interface';
import { limits } from '../../../domain/limits.ts';

/** Bytes to receive before an update is sent. A bulk frame is larger, so a transfer still has its whole window. */
const LEAST_BYTES = 16 * 1024;
/** yamux's state of an open stream. Before it, an update also opens or accepts the stream, so it must not wait. */
const ESTABLISHED = 3;

/** Private fields without a public equivalent. */
interface YamuxStream {
	readonly state: number;
	readonly recvWindowCapacity: number;
	sendWindowUpdate(): void;
}

export function collectWindowUpdates(muxer: StreamMuxer): void {
	const inside = muxer as unknown as { _newStream(...args: unknown[]): YamuxStream };
	const create = inside._newStream.bind(inside);
	inside._newStream = (...args) => {
		const stream = create(...args);
		const send = stream.sendWindowUpdate.bind(stream);
		stream.sendWindowUpdate = () => {
			if (stream.state !== ESTABLISHED || limits.streamWindowBytes - stream.recvWindowCapacity >= LEAST_BYTES) send();
		};
		return stream;
	};
}
