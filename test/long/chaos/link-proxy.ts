/**
 * A loopback proxy for all links of a mesh. Each node announces only its proxy port. The proxy identifies the dialer by
 * the socket's owner, so it can delay, stall, reset or block each direction of each link. Messages are reordered only
 * across links, because TCP keeps the order within one.
 */
import { once } from 'node:events';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** Applies to one direction of a link. Impairments add up. */
export interface Impairment {
	readonly delayMs?: number;
	/** Maximum extra delay, drawn per chunk. */
	readonly jitterMs?: number;
	/** Holds back all traffic without an error. */
	readonly blocked?: boolean;
}

interface LinkState {
	readonly delayMs: number;
	readonly jitterMs: number;
	readonly blocked: boolean;
}

const CLEAR: LinkState = { delayMs: 0, jitterMs: 0, blocked: false };
/** Bytes buffered per direction before backpressure applies. */
const PIPE_BYTES = 1024 * 1024;

interface Connection {
	readonly from: string;
	readonly to: string;
	readonly sockets: readonly Socket[];
	readonly pipes: readonly Pipe[];
}

export interface LinkProxyOptions {
	/** Maps process IDs to node names. */
	readonly nodes: () => ReadonlyMap<number, string>;
	/** From 0 to 1. */
	readonly random: () => number;
}

export class LinkProxy {
	readonly #options: LinkProxyOptions;
	readonly #servers = new Map<string, Server>();
	readonly #impairments = new Map<string, Set<Impairment>>();
	readonly #connections = new Set<Connection>();
	#bytes = 0;

	constructor(options: LinkProxyOptions) {
		this.#options = options;
	}

	/** Total bytes forwarded. */
	get bytes(): number {
		return this.#bytes;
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

	/** Lasts until the returned function is called. */
	impair(from: string, to: string, impairment: Impairment): () => void {
		const all = this.#impairments.get(`${from}>${to}`) ?? new Set();
		this.#impairments.set(`${from}>${to}`, all);
		all.add(impairment);
		return () => {
			all.delete(impairment);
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

	#state(from: string, to: string): LinkState {
		let { delayMs, jitterMs, blocked } = CLEAR;
		for (const impairment of this.#impairments.get(`${from}>${to}`) ?? []) {
			delayMs += impairment.delayMs ?? 0;
			jitterMs += impairment.jitterMs ?? 0;
			blocked ||= impairment.blocked ?? false;
		}
		return { delayMs, jitterMs, blocked };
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
		return this.#state(from, to).blocked || this.#state(to, from).blocked;
	}

	#serve(client: Socket, to: string, port: number): void {
		const from = ownerOf(client, this.#options.nodes()) ?? '?';
		const waiting: Connection = { from, to, sockets: [client], pipes: [] };
		if (this.#isBlocked(waiting)) {
			this.#watch(waiting);
			return;
		}
		const server = connect({ port, host: '127.0.0.1', allowHalfOpen: true, noDelay: true });
		const there = new Pipe(client, server, this.#options.random, () => this.#state(from, to), this.#count);
		const back = new Pipe(server, client, this.#options.random, () => this.#state(to, from), this.#count);
		this.#watch({ from, to, sockets: [client, server], pipes: [there, back] });
	}

	readonly #count = (bytes: number): void => {
		this.#bytes += bytes;
	};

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

type Chunk = { readonly at: number; readonly bytes: Buffer | 'end' | 'reset' };

/** One direction of a connection. */
class Pipe {
	readonly #source: Socket;
	readonly #target: Socket;
	readonly #random: () => number;
	readonly #state: () => LinkState;
	readonly #count: (bytes: number) => void;
	readonly #chunks: Chunk[] = [];
	#held = 0;
	#lastAt = 0;
	#timer: NodeJS.Timeout | undefined;

	constructor(
		source: Socket,
		target: Socket,
		random: () => number,
		state: () => LinkState,
		count: (bytes: number) => void,
	) {
		this.#source = source;
		this.#target = target;
		this.#random = random;
		this.#state = state;
		this.#count = count;
		source.on('data', (bytes: Buffer) => this.#take(bytes));
		source.once('end', () => this.#take('end'));
		source.on('error', () => this.#take('reset'));
		target.on('drain', () => this.wake());
	}

	/** Delivers the queued chunks that are due. */
	wake(): void {
		clearTimeout(this.#timer);
		this.#timer = undefined;
		if (this.#state().blocked) return;
		const now = performance.now();
		for (let chunk = this.#chunks[0]; chunk !== undefined; chunk = this.#chunks[0]) {
			if (chunk.at > now) {
				this.#timer = setTimeout(() => this.wake(), chunk.at - now);
				return;
			}
			if (this.#target.writableNeedDrain) return;
			this.#chunks.shift();
			this.#deliver(chunk.bytes);
		}
	}

	#take(bytes: Chunk['bytes']): void {
		const { delayMs, jitterMs } = this.#state();
		this.#lastAt = Math.max(this.#lastAt, performance.now() + delayMs + this.#random() * jitterMs);
		this.#chunks.push({ at: this.#lastAt, bytes });
		if (bytes instanceof Buffer) {
			this.#held += bytes.length;
			if (this.#held > PIPE_BYTES) this.#source.pause();
		}
		if (this.#timer === undefined) this.wake();
	}

	#deliver(bytes: Chunk['bytes']): void {
		if (this.#target.destroyed) return;
		if (bytes === 'end') this.#target.end();
		else if (bytes === 'reset') reset(this.#target);
		else {
			this.#count(bytes.length);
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
