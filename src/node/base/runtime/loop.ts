/**
 * Drives the core and enforces "persist before announcing". The loop steps a batch of queued events, stores the
 * resulting writes in one synced batch, and only then runs the effects. While the store fails, nothing is claimed,
 * renewed, announced, signed or pushed.
 *
 * If the core throws, the loop names the suspects for quarantine.ts. They are the inputs, which are the events with
 * data from a peer or the chain, since the last tick.
 */
import type { Effect, Event, Step } from '../../../core/api.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { MonoMs } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Write } from '../../../domain/write.ts';
import type { Store } from '../../../ports/store.ts';
import type { Telemetry } from '../../../ports/telemetry.ts';
import { isInput } from './quarantine.ts';

/** Events processed per fsync. A batch of 64 takes a few milliseconds. */
export const LOOP_BATCH_EVENTS = 64;
/** Maximum queued events from peers. Excess events are dropped and later recovered by sync. */
export const LOOP_OUTSIDE_EVENTS = 16 * 1024;
/** Initial and maximum delay before retrying a failed store write. The delay doubles each time. */
const STORE_RETRY_FIRST_MS = 100;
const STORE_RETRY_LAST_MS = 5_000;
/** A slower synced write counts as a stalled store. A busy disk needs tens of milliseconds. */
export const STORE_SLOW_MS = 1_000;

export interface LoopPorts extends Telemetry {
	readonly store: Store;
}

export interface LoopOptions {
	/** Applies one event to the core's state. */
	readonly step: (event: Event, now: MonoMs) => Step;
	/** Starts an effect without waiting. Its result arrives as an event. */
	readonly run: (effect: Effect) => void;
	/**
	 * The core threw on this event, so the process must exit. `suspects` holds up to two of the inputs since the rules
	 * last ran.
	 */
	readonly crashed: (event: Event, error: unknown, suspects: readonly Event[]) => void;
	/** In safe mode the rules run before and after each input, so a crash has at most one suspect. */
	readonly safeMode: () => boolean;
	/** The loop stopped with an error that a retry cannot fix. */
	readonly failed: (error: unknown) => void;
	/** Called before each batch. The batch waits for the returned promise. */
	readonly rest: () => Promise<void> | undefined;
	/** Called after each batch, once its writes are stored and its effects have started. */
	readonly settled?: () => void;
}

export class Loop {
	readonly #ports: LoopPorts;
	readonly #options: LoopOptions;
	#queue: Event[] = [];
	/** The number of queued events from peers. Only these are dropped under overload. */
	#peerEvents = 0;
	#running: Promise<void> | undefined;
	#stopped = false;
	#cancelTick: (() => void) | undefined;
	#tickQueued = false;
	/** When the first attempt of the pending write started. */
	#writingSince: MonoMs | undefined;
	/** The inputs since the last successful tick. Two are enough, because the quarantine blames only a sole suspect. */
	#suspects: readonly Event[] = [];

	constructor(ports: LoopPorts, options: LoopOptions) {
		this.#ports = ports;
		this.#options = options;
	}

	/** How long the store has been failing or hanging, or 0 if it works. */
	stalledMs(): number {
		const ms = this.#writingSince === undefined ? 0 : this.#ports.clock.now() - this.#writingSince;
		return ms < STORE_SLOW_MS ? 0 : ms;
	}

	/** The first tick persists the new incarnation. */
	start(): void {
		this.#tick();
	}

	/** Processes the queued events and ignores later ones. */
	async stop(): Promise<void> {
		this.#cancelTick?.();
		this.#stopped = true;
		await this.#running;
	}

	/** Local events are never dropped. The core's own requests bound their number. */
	enqueue(event: Event): void {
		if (this.#stopped) return;
		if (isFromPeer(event)) {
			if (this.#peerEvents >= LOOP_OUTSIDE_EVENTS) {
				this.#ports.metrics.count('poster_loop_dropped_total', { type: event.type });
				return;
			}
			this.#peerEvents++;
		}
		if (this.#writingSince !== undefined) this.#dropSuperseded(event);
		this.#queue.push(event);
		this.#running ??= this.#drainQueue().catch((error: unknown) => {
			this.#halt();
			this.#options.failed(error);
		});
	}

	/** Keeps only the newest chain state while a write is pending. */
	#dropSuperseded(event: Event): void {
		if (event.type === 'head') this.#queue = this.#queue.filter(({ type }) => type !== 'head');
		if (event.type !== 'chain-view') return;
		const { miner } = event.view;
		this.#queue = this.#queue.filter((queued) => queued.type !== 'chain-view' || queued.view.miner !== miner);
	}

	#tick(): void {
		// One queued tick is enough.
		if (!this.#tickQueued) {
			this.#tickQueued = true;
			this.enqueue({ type: 'tick' });
		}
		this.#cancelTick = this.#ports.clock.after(limits.tickMs, () => this.#tick());
	}

	async #drainQueue(): Promise<void> {
		// Yield first, so that the core never runs inside a libp2p callback. A tick comes from the loop's own timer.
		if (this.#queue[0]?.type !== 'tick') await this.#ports.clock.sleep(0);
		while (this.#queue.length > 0) {
			await this.#options.rest();
			const batch = this.#stepBatch();
			if (batch === undefined) break;
			const { persist, after } = batch;
			if (persist.length > 0) await this.#write(persist);
			else if (after.length + this.#queue.length > 0) await this.#ports.clock.sleep(0);
			if (this.#stopped && this.#writingSince !== undefined) break;
			for (const effect of after) this.#options.run(effect);
			this.#options.settled?.();
		}
		this.#running = undefined;
	}

	/** Returns undefined if the core crashed. The writes and effects of the whole batch are then discarded. */
	#stepBatch(): { persist: Write[]; after: Effect[] } | undefined {
		const batch = this.#queue.slice(0, LOOP_BATCH_EVENTS);
		this.#queue = this.#queue.slice(batch.length);
		const persist: Write[] = [];
		const after: Effect[] = [];
		for (const event of batch) {
			if (isFromPeer(event)) this.#peerEvents--;
			if (event.type === 'tick') this.#tickQueued = false;
			const runsAlone = isInput(event) && this.#options.safeMode();
			const events: readonly Event[] = runsAlone ? [{ type: 'tick' }, event, { type: 'tick' }] : [event];
			// Use one timestamp, so that no timer expires between these steps.
			const now = this.#ports.clock.now();
			for (const each of events) {
				const step = this.#stepOne(each, now);
				if (step === undefined) return undefined;
				persist.push(...step.persist);
				after.push(...step.after);
			}
		}
		return { persist, after };
	}

	/** A step may also run the rules on earlier inputs, so the last input is not the only suspect. */
	#stepOne(event: Event, now: MonoMs): Step | undefined {
		if (isInput(event) && this.#suspects.length < 2) this.#suspects = [...this.#suspects, event];
		try {
			const step = this.#options.step(event, now);
			if (event.type === 'tick') this.#suspects = [];
			return step;
		} catch (error) {
			this.#halt();
			this.#options.crashed(event, error, this.#suspects);
			return undefined;
		}
	}

	/** Discards queued and future events. */
	#halt(): void {
		this.#stopped = true;
		this.#queue = [];
	}

	/** Retries until the write succeeds or the node stops. */
	async #write(batch: readonly Write[]): Promise<void> {
		this.#writingSince = this.#ports.clock.now();
		let pauseMs: number = STORE_RETRY_FIRST_MS;
		for (;;) {
			try {
				await this.#ports.store.write(batch);
				this.#writingSince = undefined;
				return;
			} catch (error) {
				// Only a restart can replace a corrupt store.
				if (!isPosterError(error) || error.code === 'store-corrupt') throw error;
				this.#ports.metrics.count('poster_store_failed_total', { code: error.code });
				this.#ports.log.error(
					{ error, code: error.code, pauseMs },
					'cannot write to the store; announcements are paused',
				);
				if (this.#stopped) return;
				await this.#ports.clock.sleep(pauseMs);
				pauseMs = Math.min(pauseMs * 2, STORE_RETRY_LAST_MS);
			}
		}
	}
}

function isFromPeer(event: Event): boolean {
	return event.type === 'statement' || event.type === 'sync-asked' || event.type === 'pull-asked';
}
