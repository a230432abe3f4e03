/**
 * Divides the CPU time of a simulation among its machines. A turn of a machine's event loop is one of its timers, with
 * all that runs before the next timer. libp2p, the store and the workers are fakes, so their time is left out.
 */
import { constants, PerformanceObserver } from 'node:perf_hooks';
import type { ProcessClock } from '../../sim/whole/fakes/time.ts';
import type { World } from '../../sim/whole/world.ts';
import { MemoryStreams } from '../../support/fakes/memory-streams.ts';

export interface Usage {
	readonly seconds: number;
	readonly longestTurnSeconds: number;
	/** The same, including the turns that a full garbage collection overlaps. */
	readonly longestWithGcSeconds: number;
}

/** Shorter turns are only added up. */
const LONG_TURN_SECONDS = 0.02;

const isFullGc = ({ detail }): boolean => detail.kind !== constants.NODE_PERFORMANCE_GC_MINOR;

function threadSeconds(): number {
	const { user, system } = process.threadCpuUsage();
	return (user + system) / 1e6;
}

export class Turns implements Disposable {
	readonly #world: World;
	readonly #onCall = MemoryStreams.prototype.onCall;
	readonly #seconds = new Map<ProcessClock, number>();
	#long: { clock: ProcessClock; seconds: number; fromMs: number; toMs: number }[] = [];
	#current = { clock: undefined, startSeconds: 0, fromMs: 0 };
	readonly #collections = new PerformanceObserver((list) => this.#fullGcs.push(...list.getEntries().filter(isFullGc)));
	/** A full collection has two entries: one when it begins to mark, and one for its final pause. */
	readonly #fullGcs = [];

	/** Create it before the nodes start. */
	constructor(world: World) {
		this.#world = world;
		world.time.onTurn = (clock) => this.#begin(clock);
		this.#collections.observe({ entryTypes: ['gc'] });
		// The fake network runs a request's handler in the caller's turn. Here the handler and the answer get their own.
		const onCall = this.#onCall;
		MemoryStreams.prototype.onCall = function (protocol, maxBytes, handler) {
			const server = world.machines.map(({ id }) => world.network.get(id)).find((node) => node?.streams === this);
			onCall.call(this, protocol, maxBytes, async (peer, ...rest) => {
				await server.clock.nextTurn();
				try {
					return await handler(peer, ...rest);
				} finally {
					await world.network.get(peer).clock.nextTurn();
				}
			});
		};
	}

	#begin(next: ProcessClock | undefined): void {
		const { clock, startSeconds, fromMs } = this.#current;
		this.#current = { clock: next, startSeconds: threadSeconds(), fromMs: performance.now() };
		const seconds = this.#current.startSeconds - startSeconds;
		this.#seconds.set(clock, (this.#seconds.get(clock) ?? 0) + seconds);
		if (seconds > LONG_TURN_SECONDS) this.#long.push({ clock, seconds, fromMs, toMs: this.#current.fromMs });
	}

	/** Each machine's usage since the last call, by name. */
	async take(): Promise<Map<string, Usage>> {
		const { machines, network } = this.#world;
		this.#begin(undefined);
		// The reports of garbage collections arrive in a later turn of the real event loop.
		await new Promise((resolve) => setTimeout(resolve, 10));
		// A full collection goes through the memory of all machines, so such a turn says nothing about one of them. That
		// includes the turns in which it marks: one of them can take as long as the final pause, and has no entry.
		const turns = this.#long.filter(({ fromMs, toMs }) => {
			const gc = this.#fullGcs.findLast(({ startTime }) => startTime < toMs);
			return (
				gc === undefined || (gc.startTime < fromMs && gc.detail.kind !== constants.NODE_PERFORMANCE_GC_INCREMENTAL)
			);
		});
		// Gossip is delivered in the network's turns, and every member gets the same.
		const gossipSeconds = (this.#seconds.get(network.clock as ProcessClock) ?? 0) / machines.length;
		const longest = (some, clock): number =>
			Math.max(0, ...some.filter((one) => one.clock === clock).map(({ seconds }) => seconds));
		const usageOf = (clock): Usage => ({
			seconds: (this.#seconds.get(clock) ?? 0) + gossipSeconds,
			longestTurnSeconds: longest(turns, clock),
			longestWithGcSeconds: longest(this.#long, clock),
		});
		const usage = new Map(machines.map(({ id, name }) => [name, usageOf(network.get(id).clock)]));
		this.#seconds.clear();
		this.#long = [];
		return usage;
	}

	[Symbol.dispose](): void {
		MemoryStreams.prototype.onCall = this.#onCall;
		this.#collections.disconnect();
	}
}
