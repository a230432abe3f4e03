/**
 * `bench prove` times each slot while the node is stopped. `benchProve` measures, and `saveBench` stores the timings,
 * so that the node can plan its first deadline with them. Every proof is verified.
 *
 * A slot can prove with two engines: the built-in prover (`own`) and rust-fil-proofs (`stock`). A GPU may also have
 * several sets of kernels. `benchSlot` times these in turn.
 *
 * Example: with 3 repetitions, a GPU slot proves the same synthetic partition 12 times.
 *
 *     what is timed                          proofs               field of the result
 *     the kernels that the node would use    a warm-up, and 3     whole, phases, cpuMs, card
 *     its other set of kernels               a warm-up, and 3     engines
 *     rust-fil-proofs                        a warm-up, and 3     stock
 */
import { rm } from 'node:fs/promises';
import type { SlotFilter } from '../../../core/api.ts';
import { keys, readNumbers, writeNumbers } from '../../../core/runtime/index.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { circuitName } from '../../../domain/proofs/parameters.ts';
import { type PoStProofType, proofShape } from '../../../domain/proofs/proof.ts';
import { openStore } from '../../../io/level/store.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { CardUse, GpuKernels, ProofJob, ProofOutput, ProofPhase, ProverSlot } from '../../../ports/prover.ts';
import type { Home } from '../../base/home/home.ts';
import { lockHome } from '../../base/home/lock.ts';
import { isReserveName } from '../workers/builtin-provers.ts';
import type { Workers } from '../workers/workers.ts';
import { compareEngines, type EngineRequest, type EngineResult, stockRow, warmUp } from './bench-engines.ts';
import { fitsStock } from './engine-choice.ts';
import { ProofTimes, type SlotTimes, type Spread, spreadOf } from './proof-times.ts';
import { takesSamples } from './slot-filters.ts';

const HOUR_MS = 3_600_000;

/** A progress report for the command's display. */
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

/** One slot with one proof type. Here and below, `whole` has the percentiles of the durations of whole proofs. */
export interface BenchResult extends SlotTimes {
	readonly proofType: PoStProofType;
	/** The circuit's sector count. The timings are those of a full partition. */
	readonly sectors: number;
	/** The first proof of the slot, which starts the program and reads the parameters. */
	readonly firstMs: number;
	readonly repetitions: number;
	/** The worker's peak memory, if it reports that. */
	readonly peakRssMb: number | null;
	/** The median of the worker's CPU time for a proof, if it reports that. */
	readonly cpuMs: number | null;
	/** Null unless the own engine ran on a GPU. */
	readonly card: CardResult | null;
	/** This slot alone, one proof after another. */
	readonly partitionsPerHour: number;
	/** Milliseconds of each proof and each phase, in their order. */
	readonly samples: readonly BenchSample[];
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

/** The median of `busyMs`, the largest `peakMb`, and the fewest `vectors`. */
export interface CardResult extends CardUse {
	/** The part of the proofs' time in which the card worked, from 0 to 1. */
	readonly busyShare: number;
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

/** What all proofs of one slot and proof type share. */
interface Bench extends BenchOptions {
	readonly clock: Clock;
	readonly job: ProofJob;
	/** The circuit's name, such as `window 32GiB`. */
	readonly circuit: string;
	/** The phases that the worker has reported so far, in order of appearance. */
	readonly phaseOrder: Set<string>;
}

type TimedProof = ProofOutput & { readonly ms: number };

/** Runs one slot and type at a time. Rejects with `bench-refused`, `prover-…` or the signal's reason. */
export async function benchProve(clock: Clock, options: BenchOptions): Promise<readonly BenchResult[]> {
	const results: BenchResult[] = [];
	for (const slot of options.workers.slots) {
		for (const proofType of options.proofTypes) {
			if (!takesSamples(options.slotFilters, slot.name, proofType)) continue;
			const circuit = circuitName(proofType);
			// Copies of one sector would give a GPU other work than a real partition does.
			const job = await options.workers.sample(proofType, options.signal, proofShape(proofType).partitionSectors);
			const bench: Bench = { ...options, clock, job, circuit, phaseOrder: new Set() };
			try {
				results.push(await benchSlot(bench, slot, proofType));
			} finally {
				await rm(job.spool.path, { force: true });
			}
		}
	}
	return results;
}

async function benchSlot(bench: Bench, slot: ProverSlot, proofType: PoStProofType): Promise<BenchResult> {
	const { repetitions, usesKernels = true } = bench;
	// The warm-up also finds the engine that the node would use. `request` asks for that one again.
	const { first, request } = await warmUp(slot, usesKernels, (candidate) => proveOnce(bench, slot, candidate, 0));
	const samples = await proveRepeatedly(bench, slot, request);
	const { engine = null, kernels = null, device } = samples.at(-1) ?? first;
	const whole = durationsOf(samples);

	const timeKernels = async (other: EngineRequest) => durationsOf(await warmUpAndRepeat(bench, slot, other));
	const engines = await compareEngines(slot, { engine, kernels, whole }, timeKernels);
	// rust-fil-proofs runs last, because it would raise the peak memory reported for the built-in prover.
	const stock = engine === 'own' && fitsStock(slot, proofType) ? await timeStock(bench, slot, whole) : null;
	return {
		slot: slot.name,
		proofType,
		proof: bench.circuit,
		sectors: proofShape(proofType).partitionSectors,
		device,
		engine,
		firstMs: first.ms,
		repetitions,
		whole,
		phases: phasesOf(samples, bench.phaseOrder),
		peakRssMb: Math.max(0, ...samples.map(({ peakRssMb = 0 }) => peakRssMb)) || null,
		cpuMs: spreadOf(samples.map(({ cpuMs = 0 }) => cpuMs)).p50Ms || null,
		card: cardOf(samples),
		partitionsPerHour: Math.round((10 * HOUR_MS) / whole.p50Ms) / 10,
		samples: samples.map(({ ms, phaseMs }) => ({ ms, phaseMs })),
		stock,
		engines: stock === null ? engines : [...engines, stockRow(kernels !== null, stock.whole)],
	};
}

function cardOf(samples: readonly TimedProof[]): CardResult | null {
	const uses = samples.flatMap(({ card, ms }) => (card === undefined ? [] : { ...card, ms }));
	if (uses.length === 0) return null;
	const busyMs = spreadOf(uses.map((use) => use.busyMs)).p50Ms;
	const wholeMs = spreadOf(uses.map((use) => use.ms)).p50Ms;
	return {
		busyMs,
		busyShare: Math.round((100 * busyMs) / Math.max(1, wholeMs)) / 100,
		peakMb: Math.max(...uses.map(({ peakMb }) => peakMb ?? 0)) || null,
		vectors: Math.min(...uses.map(({ vectors }) => vectors)),
	};
}

async function timeStock(bench: Bench, slot: ProverSlot, builtIn: Spread): Promise<StockResult> {
	const samples = await warmUpAndRepeat(bench, slot, { stock: true });
	const whole = durationsOf(samples);
	const ratio = Math.round((100 * builtIn.p50Ms) / Math.max(1, whole.p50Ms)) / 100;
	return { whole, phases: phasesOf(samples, bench.phaseOrder), ratio };
}

async function warmUpAndRepeat(bench: Bench, slot: ProverSlot, request: EngineRequest): Promise<TimedProof[]> {
	await proveOnce(bench, slot, request, 0);
	return await proveRepeatedly(bench, slot, request);
}

async function proveRepeatedly(bench: Bench, slot: ProverSlot, request: EngineRequest): Promise<TimedProof[]> {
	const samples: TimedProof[] = [];
	for (let n = 1; n <= bench.repetitions; n++) samples.push(await proveOnce(bench, slot, request, n));
	return samples;
}

/** Makes and verifies proof number `n`, where 0 is a warm-up. The verification is not timed. */
async function proveOnce(bench: Bench, slot: ProverSlot, request: EngineRequest, n: number): Promise<TimedProof> {
	const { clock, workers, job, circuit, repetitions, onStep, signal } = bench;
	const step = { slot: slot.name, proof: circuit, repetition: n, repetitions, stock: false, ...request };
	const startedMs = clock.now();
	const onPhase = ({ phase, state }: ProofPhase): void => {
		if (state !== 'start') return;
		bench.phaseOrder.add(phase);
		onStep({ ...step, phase });
	};
	const output = await slot.prove({ ...job, stock: false, ...request }, onPhase, signal);
	const ms = clock.now() - startedMs;
	onStep({ ...step, phase: null });
	const { ok, detail } = await workers.verifier.verifyPost(job.statement, output.proof, signal);
	if (!ok) throw invalidProof(slot.name, circuit, detail);
	return { ...output, ms };
}

function durationsOf(samples: readonly BenchSample[]): Spread {
	return spreadOf(samples.map(({ ms }) => ms));
}

function phasesOf(samples: readonly BenchSample[], order: ReadonlySet<string>): Readonly<Record<string, Spread>> {
	const names = new Set([...order, ...samples.flatMap(({ phaseMs }) => Object.keys(phaseMs))]);
	return Object.fromEntries(
		[...names].map((name) => [name, spreadOf(samples.map(({ phaseMs }) => phaseMs[name] ?? 0))]),
	);
}

/** Saves the timings in the node's store. Rejects with `home-in-use` or `store-…`. */
export async function saveBench(home: Home, results: readonly BenchResult[], log: Log): Promise<void> {
	const lock = await lockHome(home.paths.lock);
	try {
		const store = await openStore(home.paths.store, home.identity.id);
		try {
			const times = await ProofTimes.load(store, log);
			for (const { slot, proofType, device, engine, samples } of results) {
				const provedBy = { device, ...(engine !== null && { engine }) };
				for (const sample of samples) await times.learn(slot, proofType, { ...sample, ...provedBy });
				// A reserve slot's time must not become the node's estimate.
				if (isReserveName(slot)) continue;
				// Beside the timings of each slot, the core keeps one list of durations for the whole node.
				const key = keys.durations(proofType);
				const stored = await store.get(key);
				const earlier = stored === undefined ? [] : readNumbers(stored);
				const all = [...earlier, ...samples.map(({ ms }) => Math.max(1, ms))];
				await store.write([{ type: 'put', key, value: writeNumbers(all.slice(-limits.durations)) }]);
			}
		} finally {
			await store.close();
		}
	} finally {
		await lock.release();
	}
}

function invalidProof(slot: string, proof: string, detail: string | undefined): PosterError {
	return new PosterError('bench-refused', `a proof of ${proof} from ${slot} does not verify: ${detail ?? 'wrong'}`, {
		advice: 'No timings were saved. Check the parameters (`poster-node params verify`), then the prover of that slot.',
		meta: { slot, proof },
	});
}
