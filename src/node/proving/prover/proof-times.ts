/**
 * Stores how long each slot's recent proofs and their phases took, by proof type. `learn` adds a proof. The core plans
 * deadlines with these times (`watch`), the supervisor detects hangs with them (`bounds`), and `status` shows them.
 *
 * The times belong to one device and one engine: the built-in prover (`own`) or rust-fil-proofs (`stock`).
 */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import type { ProofEstimate } from '../../../codec/mesh/record.ts';
import { estimateOf, planningMs } from '../../../core/reader.ts';
import { percentile } from '../../../core/slots/index.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { circuitName } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { Log } from '../../../ports/log.ts';
import type { ProofEngine } from '../../../ports/prover.ts';
import type { Store } from '../../../ports/store.ts';
import { TIMEOUTS } from './timeouts.ts';

/** Timed phases per proof. A prover has about five. */
const PROOF_PHASES = 16;
/**
 * A slow period has ended after this many normal proofs in a row, over at least this time. A GPU makes that many within
 * minutes, so the time ensures that they belong to several deadlines.
 */
const RECOVERY = { proofs: 5, ms: 45 * 60_000 };
const PREFIX = 't/';
/** Bound on how much slower the stock engine is. It can take over at any time, after a failure of the own engine. */
const STOCK_SLOWDOWN = 4;
/** The same relative to sppark's kernels, which are estimated to be 10 to 20 times faster. */
const STOCK_SLOWDOWN_SPPARK = 32;
/**
 * Two phases of the worker. `params` loads the parameters, which is slow in a new process. `read` reads the vanilla
 * proofs, which takes both engines equally long.
 */
const LOADING = 'params';
const READING = 'read';
/**
 * On a GPU, `params` also loads the kernels. The driver first compiles them if they have no machine code for the card,
 * and reports nothing for a minute or more. That time does not depend on how fast the card proves.
 */
const COMPILE_MS = 150_000;

/** In these phases an idle worker may just be waiting for a disk. */
export function isReading(phase: string): boolean {
	return phase === LOADING || phase === READING;
}

/** Percentiles by nearest rank. */
export interface Spread {
	readonly p50Ms: number;
	readonly p95Ms: number;
	readonly p99Ms: number;
	/** Sample count. */
	readonly proofs: number;
}

/** One slot's timings for one proof type, as shown in `/status`. */
export interface SlotTimes {
	readonly slot: string;
	/** `window 32GiB` */
	readonly proof: string;
	readonly device: string;
	/** Null if the worker does not report it. */
	readonly engine: ProofEngine | null;
	readonly whole: Spread;
	readonly phases: Readonly<Record<string, Spread>>;
}

/** The durations of one slot and proof type as they are stored, oldest first. */
const History = z.object({
	slot: z.string(),
	proofType: z.int(),
	device: z.string(),
	engine: z.enum(['own', 'stock']).nullable().default(null),
	/** The durations of whole proofs, in milliseconds. */
	whole: z.array(z.number()).max(limits.durations),
	phases: z.record(z.string(), z.array(z.number()).max(limits.durations)),
});
type History = z.infer<typeof History>;

export interface ProofDone {
	readonly ms: number;
	readonly phaseMs: Readonly<Record<string, number>>;
	readonly device: string;
	readonly engine?: ProofEngine;
}

/** Consecutive proofs that were far faster than the planning time. See `noteSpeed`. */
interface FastSeries {
	/** The fill of the last proof before the series, or 0 if that is unknown. */
	readonly slowFill: number;
	proofs: number;
	/** The longest of their times, scaled to a full partition. */
	slowestMs: number;
	startMs?: number;
}

export type EstimateListener = (slot: string, estimate: ProofEstimate) => void;

export class ProofTimes {
	readonly #store: Store;
	readonly #log: Log;
	readonly #histories = new Map<string, History>();
	readonly #fastSeries = new Map<string, FastSeries>();
	#listener: EstimateListener | undefined;

	/** Loads the timings of earlier runs. */
	static async load(store: Store, log: Log): Promise<ProofTimes> {
		const times = new ProofTimes(store, log);
		for await (const [key, value] of store.entries(PREFIX)) {
			const history = History.safeParse(parseJson(Buffer.from(value).toString('utf8')));
			// Unreadable timings are simply measured again.
			if (history.success) times.#histories.set(key, history.data);
			else log.warn({ key }, 'stored proof times cannot be read');
		}
		return times;
	}

	private constructor(store: Store, log: Log) {
		this.#store = store;
		this.#log = log;
	}

	async learn(slot: string, proofType: PoStProofType, done: ProofDone): Promise<void> {
		const { ms, phaseMs, device, engine = null } = done;
		const last = this.#histories.get(keyOf(slot, proofType));
		// Discard the samples of another engine or device.
		const before = last?.engine === engine && last.device === device ? last : undefined;
		const phases = Object.entries(phaseMs).slice(0, PROOF_PHASES);
		await this.#save({
			slot,
			proofType,
			device,
			engine,
			whole: withDuration(before?.whole, ms),
			phases: Object.fromEntries(phases.map(([name, took]) => [name, withDuration(before?.phases[name], took)])),
		});
	}

	/**
	 * Ends a slow period. After a machine was overloaded for a while, its slow times would set the planning time until
	 * dozens of full partitions have displaced them. So a series of fast proofs (`RECOVERY`) replaces those times.
	 *
	 * Call this for every valid WindowPoSt, also for one that is not passed to `learn`. `fill` is its share of a full
	 * partition's work, from 0 to 1.
	 *
	 * Example: the times are 7, 20 and 20 minutes. After five proofs of 6 minutes in partly filled partitions, they are
	 * 7, 7 and 7.
	 */
	async noteSpeed(slot: string, type: PoStProofType, done: Record<'ms' | 'fill' | 'endMs', number>): Promise<void> {
		const key = keyOf(slot, type);
		const history = this.#histories.get(key);
		if (history === undefined) return;
		// This also undoes the time that the core has assumed after unfinished proofs.
		this.#notify(history);
		const plannedMs = planningMs(history.whole);
		// A proof that is not fast ends the series.
		const isFast = isFarFaster(done.ms, plannedMs);
		const ongoing = isFast ? this.#fastSeries.get(key) : undefined;
		const series = ongoing ?? { slowFill: isFast ? 0 : done.fill, proofs: 0, slowestMs: 1 };
		this.#fastSeries.set(key, series);

		// A full partition would take between `ms` and `ms / fill`. Within those bounds, assume the slot's best time.
		const bestMs = Math.min(done.ms / done.fill, ...history.whole);
		// A small partition is quick even in a slot that is still slow, so scale it up to the size of the slow one.
		const fullMs = Math.ceil(Math.max(done.ms, bestMs, (done.ms * series.slowFill) / done.fill));
		if (!isFarFaster(fullMs, plannedMs)) return;

		series.startMs ??= done.endMs - done.ms;
		series.slowestMs = Math.max(series.slowestMs, fullMs);
		series.proofs++;
		if (series.proofs < RECOVERY.proofs || done.endMs - series.startMs < RECOVERY.ms) return;
		const whole = history.whole.map((ms) => (isFarFaster(series.slowestMs, ms) ? series.slowestMs : ms));
		await this.#save({ ...history, whole });
	}

	async #save(history: History): Promise<void> {
		const key = keyOf(history.slot, history.proofType);
		this.#histories.set(key, history);
		this.#notify(history);
		try {
			await this.#store.write([{ type: 'put', key, value: Buffer.from(JSON.stringify(history)) }]);
		} catch (error) {
			// The timings stay in memory, and the next proof writes them again.
			if (!isPosterError(error)) throw error;
			this.#log.warn({ error, code: error.code, slot: history.slot }, 'proof times could not be stored');
		}
	}

	/** Reports all current estimates, and then each change. */
	watch(listener: EstimateListener): void {
		this.#listener = listener;
		for (const history of this.#histories.values()) this.#notify(history);
	}

	#notify({ slot, proofType, device, whole }: History): void {
		this.#listener?.(slot, estimateOf(proofType, device.slice(0, limits.deviceChars), whole));
	}

	/** The time that the core plans with. Undefined before the first proof of this slot and type. */
	planningMs(slot: string, proofType: PoStProofType): number | undefined {
		const history = this.#histories.get(keyOf(slot, proofType));
		return history && planningMs(history.whole);
	}

	/** The shortest recorded time. Infinity before the first proof of this slot and type. */
	fastestMs(slot: string, proofType: PoStProofType): number {
		return Math.min(...(this.#histories.get(keyOf(slot, proofType))?.whole ?? []));
	}

	/** Undefined before the first proof of this slot and type. */
	whole(slot: string, proofType: PoStProofType): Spread | undefined {
		return this.latest(slot, proofType)?.whole;
	}

	/** Empty before the first proof. */
	phases(slot: string, proofType: PoStProofType): Readonly<Record<string, Spread>> {
		return spreads(this.#histories.get(keyOf(slot, proofType))?.phases ?? {});
	}

	/**
	 * Upper bounds on the phases of a healthy proof by `engine`.
	 *
	 * If the timings are the own engine's but the stock engine may be running, a single phase such as synthesis can be
	 * many times slower. Each phase is then bounded by a whole stock proof. The same bound covers `params`, which is slow
	 * in a new process.
	 */
	bounds(slot: string, proofType: PoStProofType, engine?: ProofEngine): Readonly<Record<string, Spread>> {
		const history = this.#histories.get(keyOf(slot, proofType));
		if (history === undefined) return {};
		const phases = this.phases(slot, proofType);
		const leastLoadingMs = history.device === 'cpu' ? 0 : COMPILE_MS;
		const loading = (times: number): Spread =>
			spreadOf(history.whole.map((ms) => Math.max(ms * times, leastLoadingMs)));
		if (history.engine !== 'own') {
			if (engine === 'own') return leastLoadingMs > 0 ? { [LOADING]: loading(1) } : {};
			return LOADING in phases ? { ...phases, [LOADING]: loading(1) } : phases;
		}
		const slowdown = history.device.endsWith('(sppark)') ? STOCK_SLOWDOWN_SPPARK : STOCK_SLOWDOWN;
		const stockProof = spreadOf(history.whole.map((ms) => ms * slowdown));
		if (engine === 'own') return { ...phases, [LOADING]: loading(slowdown) };
		const bounds = Object.entries(phases).map(
			([name, usual]) => [name, name === READING ? usual : stockProof] as const,
		);
		return { ...Object.fromEntries(bounds), [LOADING]: loading(slowdown) };
	}

	/** Whether the own engine made the latest proof. */
	isOwn(slot: string, proofType: PoStProofType): boolean {
		return this.#histories.get(keyOf(slot, proofType))?.engine === 'own';
	}

	latest(slot: string, proofType: PoStProofType): SlotTimes | undefined {
		const history = this.#histories.get(keyOf(slot, proofType));
		return history && slotTimes(history);
	}

	all(): readonly SlotTimes[] {
		return [...this.#histories.values()]
			.sort((a, b) => (a.slot < b.slot ? -1 : a.slot > b.slot ? 1 : a.proofType - b.proofType))
			.map(slotTimes);
	}
}

export function isFarFaster(ms: number, thanMs: number): boolean {
	return TIMEOUTS.slowTimes * ms < thanMs;
}

function slotTimes({ slot, proofType, device, engine, whole, phases }: History): SlotTimes {
	return { slot, proof: circuitName(proofType), device, engine, whole: spreadOf(whole), phases: spreads(phases) };
}

function keyOf(slot: string, proofType: PoStProofType): string {
	return `${PREFIX}${encodeURIComponent(slot)}/${proofType}`;
}

function withDuration(before: readonly number[] = [], ms: number): number[] {
	return [...before, Math.max(1, Math.round(ms))].slice(-limits.durations);
}

export function spreadOf(values: readonly number[]): Spread {
	const of = (percent: number): number => percentile(values, percent);
	return { p50Ms: of(50), p95Ms: of(95), p99Ms: of(99), proofs: values.length };
}

function spreads(phases: Readonly<Record<string, readonly number[]>>): Readonly<Record<string, Spread>> {
	return Object.fromEntries(Object.entries(phases).map(([name, values]) => [name, spreadOf(values)]));
}
