/** The TCP socket of a connection, which is a private field in @libp2p/tcp 11. */
import type { Socket } from 'node:net';
import type { Connection, MultiaddrConnection } from '@libp2p/interface';

/** This much is written at once, so that bulk transfers do not wait. */
const FLUSH_BYTES = 16 * 1024;

function socketOf(transport: MultiaddrConnection): Socket {
	return (transport as unknown as { readonly socket: Socket }).socket;
}

/** The IP address of this node that the connection uses. */
export function localHostOf(connection: Connection): string | undefined {
	return socketOf((connection as unknown as { readonly maConn: MultiaddrConnection }).maConn).localAddress;
}

/** Sends the writes of one tick together. libp2p sends a packet for each frame and another one for its length. */
export function coalesceWrites(transport: MultiaddrConnection): void {
	const socket = socketOf(transport);
	const write = socket.write.bind(socket);
	socket.write = (bytes: Uint8Array): boolean => {
		if (socket.writableCorked === 0) {
			socket.cork();
			process.nextTick(() => socket.uncork());
		}
		const hasRoom = write(bytes);
		if (socket.writableLength >= FLUSH_BYTES) socket.uncork();
		return hasRoom;
	};
	// A reset would discard the last handshake message, from which the other end detects a clone.
	const reset = socket.resetAndDestroy.bind(socket);
	socket.resetAndDestroy = (): Socket => {
		socket.uncork();
		return reset();
	};
}
