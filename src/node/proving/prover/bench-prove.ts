/**
 * Benchmarks each slot while the node is stopped, and saves the timings as its first estimates. Every proof is
 * verified.
 *
 * For each slot and proof type, `bench prove` makes a warm-up proof and times the engine that the node would use. Where
 * they apply, it then times the GPU's other kernels, two jobs at once on that GPU, and rust-fil-proofs.
 */
import { rm } from 'node:fs/promises';
import type { SlotFilter } from '../../../core/api.ts';
import { keys, readNumbers, writeNumbers } from '../../../core/runtime/index.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { circuitName } from '../../../domain/parameters.ts';
import { type PoStProofType, proofShape } from '../../../domain/proof.ts';
import { openStore } from '../../../io/level/store.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { GpuKernels, ProverSlot } from '../../../ports/prover.ts';
import type { Home } from '../../base/home/home.ts';
import { lockHome } from '../../base/home/lock.ts';
import { isReserveName } from '../workers/builtin-provers.ts';
import type { Workers } from '../workers/workers.ts';
import { compareEngines, type EngineChoice, type EngineResult, stockRow, warmUp } from './bench-engines.ts';
import { fitsStock } from './engine-choice.ts';
import { ProofTimes, type SlotTimes, type Spread, spreadOf } from './proof-times.ts';
import { takesSamples } from './slot-filters.ts';

const HOUR_MS = 3_600_000;

export interface BenchStep {
	readonly slot: string;
	readonly proof: string;
	/** Counts from 1. The warm-up proof is number 0. */
	readonly repetition: number;
	readonly repetitions: number;
	/** The stock engine runs for comparison. */
	readonly stock: boolean;
	/** These kernels run for comparison. */
	readonly kernels?: GpuKernels;
	/** The phase that begins; null when the proof is verified. */
	readonly phase: string | null;
}

export interface BenchResult extends SlotTimes {
	readonly proofType: PoStProofType;
	/** The circuit's sector count. The timings are those of a full partition. */
	readonly sectors: number;
	/** The first proof of the slot, which starts the program and reads the parameters. */
	readonly firstMs: number;
	readonly repetitions: number;
	/** The worker's peak memory, if it reports that. */
	readonly peakRssMb: number | null;
	/** This slot alone, one proof after another. */
	readonly partitionsPerHour: number;
	/** Milliseconds of each proof and each phase, in their order. */
	readonly samples: readonly BenchSample[];
	/** Throughput with the GPU's spare slot. Null without one, or with the stock engine. */
	readonly inFlight: InFlight | null;
	/** The stock engine's timings. Null unless the own engine ran and the stock engine fits into memory. */
	readonly stock: StockResult | null;
	/** Every engine that ran in this slot, the selected one first. */
	readonly engines: readonly EngineResult[];
}

export interface StockResult {
	readonly whole: Spread;
	readonly phases: Readonly<Record<string, Spread>>;
	/** The own engine's median time divided by the stock engine's. */
	readonly ratio: number;
}

export interface BenchSample {
	readonly ms: number;
	readonly phaseMs: Readonly<Record<string, number>>;
}

/** Timings with two jobs in flight on one GPU. */
export interface InFlight {
	readonly spare: string;
	readonly whole: Spread;
	readonly partitionsPerHour: number;
	/** Throughput relative to sequential proofs. */
	readonly speedup: number;
	/** Samples of both slots, including time spent waiting for the GPU. */
	readonly samples: readonly (BenchSample & { readonly slot: string })[];
}

export interface BenchOptions {
	readonly workers: Pick<Workers, 'slots' | 'sample' | 'verifier'>;
	readonly proofTypes: readonly PoStProofType[];
	readonly slotFilters: readonly SlotFilter[];
	readonly repetitions: number;
	/** False if the config asks for rust-fil-proofs. @default true */
	readonly usesKernels?: boolean;
	readonly onStep: (step: BenchStep) => void;
	readonly signal: AbortSignal;
}

/** Runs one slot and type at a time. Rejects with `bench-refused`, `prover-…` or the signal's reason. */
export async function benchProve(clock: Clock, options: BenchOptions): Promise<readonly BenchResult[]> {
	const results: BenchResult[] = [];
	for (const slot of options.workers.slots) {
		if (slot.spareOf !== undefined) continue;
		for (const proofType of options.proofTypes) {
			if (!takesSamples(options.slotFilters, slot.name, proofType)) continue;
			results.push(await benchSlot(clock, slot, proofType, options));
		}
	}
	return results;
}

async function benchSlot(
	clock: Clock,
	slot: ProverSlot,
	proofType: PoStProofType,
	{ workers, repetitions, usesKernels = true, onStep, signal }: BenchOptions,
): Promise<BenchResult> {
	const proof = circuitName(proofType);
	const job = await workers.sample(proofType, signal);
	/** Phase names in order of appearance. */
	const order = new Set<string>();
	/** Makes and verifies one proof. `place` is the slot or its spare. */
	const one = async (repetition: number, place: ProverSlot = slot, choice: EngineChoice = {}) => {
		const step = { slot: place.name, proof, repetition, repetitions, stock: false, ...choice };
		const startedMs = clock.now();
		const begins = ({ phase, state }: { phase: string; state: string }): void => {
			if (state !== 'start') return;
			order.add(phase);
			onStep({ ...step, phase });
		};
		const made = await place.prove({ ...job, stock: false, ...choice }, begins, signal);
		const ms = clock.now() - startedMs;
		onStep({ ...step, phase: null });
		const { ok, detail } = await workers.verifier.verifyPost(job.statement, made.proof, signal);
		if (!ok) throw refused(place.name, proof, detail);
		return { ...made, ms, slot: place.name };
	};
	const inRow = async (place: ProverSlot, choice: EngineChoice = {}) => {
		const samples: Awaited<ReturnType<typeof one>>[] = [];
		for (let n = 1; n <= repetitions; n++) samples.push(await one(n, place, choice));
		return samples;
	};
	const timeWith = async (choice: EngineChoice) => {
		await one(0, slot, choice);
		const samples = await inRow(slot, choice);
		return { samples, whole: spreadOf(samples.map(({ ms }) => ms)) };
	};
	/** Runs last, because it would raise the peak memory reported for the own engine. */
	const compared = async (own: Spread): Promise<StockResult> => {
		const { samples, whole } = await timeWith({ stock: true });
		const ratio = Math.round((100 * own.p50Ms) / Math.max(1, whole.p50Ms)) / 100;
		return { whole, phases: phasesOf(samples, order), ratio };
	};
	try {
		const { first, choice } = await warmUp(slot, usesKernels, (each) => one(0, slot, each));
		const samples = await inRow(slot, choice);
		const { engine = null, kernels = null } = samples.at(-1) ?? first;
		const whole = spreadOf(samples.map(({ ms }) => ms));
		const engines = await compareEngines(
			slot,
			{ engine, kernels, whole },
			async (each) => (await timeWith(each)).whole,
		);
		const spare = workers.slots.find(({ spareOf }) => spareOf === slot.name);
		const startedMs = clock.now();
		const both =
			engine === 'own' && spare !== undefined
				? (await Promise.all([slot, spare].map((place) => inRow(place, choice)))).flat()
				: [];
		const bothMs = Math.max(1, clock.now() - startedMs);
		const stock = engine === 'own' && fitsStock(slot, proofType) ? await compared(whole) : null;
		return {
			slot: slot.name,
			proofType,
			proof,
			sectors: proofShape(proofType).partitionSectors,
			device: (samples.at(-1) ?? first).device,
			engine,
			firstMs: first.ms,
			repetitions,
			whole,
			phases: phasesOf(samples, order),
			peakRssMb: Math.max(0, ...samples.map(({ peakRssMb = 0 }) => peakRssMb)) || null,
			partitionsPerHour: perHour(1, whole.p50Ms),
			samples: samples.map(({ ms, phaseMs }) => ({ ms, phaseMs })),
			inFlight: spare === undefined || both.length === 0 ? null : inFlightOf(spare, both, bothMs, whole),
			stock,
			engines: stock === null ? engines : [...engines, stockRow(kernels !== null, stock.whole)],
		};
	} finally {
		await rm(job.spool.path, { force: true });
	}
}

function phasesOf(samples: readonly BenchSample[], order: ReadonlySet<string>): Readonly<Record<string, Spread>> {
	const names = new Set([...order, ...samples.flatMap(({ phaseMs }) => Object.keys(phaseMs))]);
	return Object.fromEntries(
		[...names].map((name) => [name, spreadOf(samples.map(({ phaseMs }) => phaseMs[name] ?? 0))]),
	);
}

function inFlightOf(spare: ProverSlot, samples: InFlight['samples'], tookMs: number, alone: Spread): InFlight {
	return {
		spare: spare.name,
		whole: spreadOf(samples.map(({ ms }) => ms)),
		partitionsPerHour: perHour(samples.length, tookMs),
		speedup: Math.round((100 * samples.length * alone.p50Ms) / tookMs) / 100,
		samples: samples.map(({ slot, ms, phaseMs }) => ({ slot, ms, phaseMs })),
	};
}

function perHour(proofs: number, tookMs: number): number {
	return Math.round((HOUR_MS * 10 * proofs) / tookMs) / 10;
}

/** Saves the timings in the node's store. Rejects with `home-in-use` or `store-…`. */
export async function saveBench(home: Home, results: readonly BenchResult[], log: Log): Promise<void> {
	const lock = await lockHome(home.paths.lock);
	try {
		const store = await openStore(home.paths.store, home.identity.id);
		try {
			const times = await ProofTimes.load(store, log);
			for (const { slot, proofType, device, engine, samples: alone, inFlight } of results) {
				const by = { device, ...(engine !== null && { engine }) };
				// A running node also keeps two jobs in flight, so its estimates must include the wait for the GPU.
				const samples = [...alone.map((sample) => ({ ...sample, slot })), ...(inFlight?.samples ?? [])];
				for (const sample of samples) await times.learn(sample.slot, proofType, { ...sample, ...by });
				// A reserve slot's time must not become the node's estimate.
				if (isReserveName(slot)) continue;
				// Beside the timings of each slot, the core keeps one list of durations for the whole node.
				const key = keys.durations(proofType);
				const known = await store.get(key);
				const all = [...(known === undefined ? [] : readNumbers(known)), ...samples.map(({ ms }) => Math.max(1, ms))];
				await store.write([{ type: 'put', key, value: writeNumbers(all.slice(-limits.durations)) }]);
			}
		} finally {
			await store.close();
		}
	} finally {
		await lock.release();
	}
}

function refused(slot: string, proof: string, detail: string | undefined): PosterError {
	return new PosterError('bench-refused', `a proof of ${proof} from ${slot} does not verify: ${detail ?? 'wrong'}`, {
		advice: 'No timings were saved. Check the parameters (`poster-node params verify`), then the prover of that slot.',
		meta: { slot, proof },
	});
}
