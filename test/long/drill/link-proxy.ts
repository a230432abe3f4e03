/**
 * A loopback proxy for all links of a mesh. Each node announces only its proxy port. The proxy identifies the dialer by
 * the socket's owner, so it can reset each link, or block either of its directions.
 */
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** Bytes buffered per direction before backpressure applies. */
const PIPE_BYTES = 1024 * 1024;

interface Connection {
	readonly from: string;
	readonly to: string;
	readonly sockets: readonly Socket[];
	readonly pipes: readonly Pipe[];
}

export class LinkProxy {
	readonly #nodes: () => ReadonlyMap<number, string>;
	readonly #servers = new Map<string, Server>();
	readonly #blocks = new Set<{ readonly from: string; readonly to: string }>();
	readonly #connections = new Set<Connection>();

	/** `nodes` maps process IDs to node names. */
	constructor(nodes: () => ReadonlyMap<number, string>) {
		this.#nodes = nodes;
	}

	/** Starts proxying to a node's port. Returns the proxy's port. */
	async open(name: string, port: number): Promise<number> {
		const server = createServer({ allowHalfOpen: true, noDelay: true });
		this.#servers.set(name, server);
		server.on('connection', (client) => {
			// The client may disconnect before it is identified.
			client.on('error', () => undefined);
			this.#serve(client, name, port);
		});
		server.listen(0, '127.0.0.1');
		await once(server, 'listening');
		return (server.address() as AddressInfo).port;
	}

	/** Holds back one direction's traffic without an error, until the returned function is called. */
	block(from: string, to: string): () => void {
		const block = { from, to };
		this.#blocks.add(block);
		return () => {
			this.#blocks.delete(block);
			this.#wake();
		};
	}

	/** Resets every connection between the two. */
	cut(a: string, b: string): number {
		const hit = [...this.#connections].filter(({ from, to }) => (from === a && to === b) || (from === b && to === a));
		for (const connection of hit) this.#reset(connection);
		return hit.length;
	}

	async close(): Promise<void> {
		for (const connection of this.#connections) this.#reset(connection);
		for (const server of this.#servers.values()) server.close();
		await Promise.all([...this.#servers.values()].map((server) => once(server, 'close')));
	}

	#blocksDirection(from: string, to: string): boolean {
		return [...this.#blocks].some((block) => block.from === from && block.to === to);
	}

	#wake(): void {
		for (const connection of this.#connections) {
			if (this.#isBlocked(connection)) continue;
			for (const pipe of connection.pipes) pipe.wake();
			// This connection was dialed during a network partition and never forwarded.
			if (connection.pipes.length === 0) this.#reset(connection);
		}
	}

	#isBlocked({ from, to }: Connection): boolean {
		return this.#blocksDirection(from, to) || this.#blocksDirection(to, from);
	}

	#serve(client: Socket, to: string, port: number): void {
		const from = ownerOf(client, this.#nodes()) ?? '?';
		const waiting: Connection = { from, to, sockets: [client], pipes: [] };
		if (this.#isBlocked(waiting)) {
			this.#watch(waiting);
			return;
		}
		const server = connect({ port, host: '127.0.0.1', allowHalfOpen: true, noDelay: true });
		const there = new Pipe(client, server, () => this.#blocksDirection(from, to));
		const back = new Pipe(server, client, () => this.#blocksDirection(to, from));
		this.#watch({ from, to, sockets: [client, server], pipes: [there, back] });
	}

	#watch(connection: Connection): void {
		this.#connections.add(connection);
		let open = connection.sockets.length;
		for (const socket of connection.sockets) {
			socket.once('close', () => {
				if (--open === 0) this.#connections.delete(connection);
			});
		}
	}

	#reset({ sockets }: Connection): void {
		for (const socket of sockets) reset(socket);
	}
}

/** Do not reset a socket that is still ending: Node would neither close it nor let the process exit. */
function reset(socket: Socket): void {
	if (socket.writableEnded && !socket.writableFinished) socket.destroy();
	else socket.resetAndDestroy();
}

type Chunk = Buffer | 'end' | 'reset';

/** One direction of a connection. */
class Pipe {
	readonly #source: Socket;
	readonly #target: Socket;
	readonly #isBlocked: () => boolean;
	readonly #chunks: Chunk[] = [];
	#held = 0;

	constructor(source: Socket, target: Socket, isBlocked: () => boolean) {
		this.#source = source;
		this.#target = target;
		this.#isBlocked = isBlocked;
		source.on('data', (bytes: Buffer) => this.#take(bytes));
		source.once('end', () => this.#take('end'));
		source.on('error', () => this.#take('reset'));
		target.on('drain', () => this.wake());
	}

	/** Delivers the queued chunks. */
	wake(): void {
		while (!this.#isBlocked() && !this.#target.writableNeedDrain) {
			const chunk = this.#chunks.shift();
			if (chunk === undefined) return;
			this.#deliver(chunk);
		}
	}

	#take(bytes: Chunk): void {
		this.#chunks.push(bytes);
		if (bytes instanceof Buffer) {
			this.#held += bytes.length;
			if (this.#held > PIPE_BYTES) this.#source.pause();
		}
		this.wake();
	}

	#deliver(bytes: Chunk): void {
		if (this.#target.destroyed) return;
		if (bytes === 'end') this.#target.end();
		else if (bytes === 'reset') reset(this.#target);
		else {
			this.#held -= bytes.length;
			if (this.#held <= PIPE_BYTES) this.#source.resume();
			this.#target.write(bytes);
		}
	}
}

/**
 * Finds the process at the other end of a loopback connection (Linux only). The reads are synchronous: on a busy
 * machine, hundreds of thread pool calls would exceed the handshake timeout.
 */
function ownerOf(client: Socket, nodes: ReadonlyMap<number, string>): string | undefined {
	const { remotePort, localPort } = client;
	if (process.platform !== 'linux' || remotePort === undefined || localPort === undefined) return undefined;
	const end = (port: number): string => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
	const wanted = `${end(remotePort)} ${end(localPort)} `;
	const line = readFileSync('/proc/net/tcp', 'latin1')
		.split('\n')
		.find((row) => row.includes(wanted));
	const inode = line?.trim().split(/\s+/)[9];
	if (inode === undefined) return undefined;
	for (const [pid, name] of nodes) if (holds(pid, `socket:[${inode}]`)) return name;
	return undefined;
}

function holds(pid: number, link: string): boolean {
	const folder = `/proc/${pid}/fd`;
	return unlessGone(() => readdirSync(folder), []).some(
		(fd) => unlessGone(() => readlinkSync(`${folder}/${fd}`), '') === link,
	);
}

/** Returns `other` if the process or file descriptor disappears during the read. */
function unlessGone<T>(look: () => T, other: T): T {
	try {
		return look();
	} catch (error) {
		if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return other;
		throw error;
	}
}
