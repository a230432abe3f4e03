/**
 * Which engine gets a slot's next job of one proof type. The order is fixed, and an engine that has failed moves to the
 * back until it passes a trial, which is one sample proof in idle time.
 *
 * A failed job may be the fault of its input or of the machine. So an engine counts as failed only once another engine
 * has made a valid proof. A crash or a hang is a strike, and after two strikes the next engine gets its turn.
 *
 * Example: sppark crashes twice, so bellperson's kernels get the next job. If they prove it, sppark has failed, and
 * gets its first trial after a minute. If all engines crash twice, none is blamed, and sppark is first again.
 */
import { z } from 'zod';
import { assert } from '../../../domain/errors.ts';
import { gpuBytesNeeded } from '../../../domain/proofs/circuit-size.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import {
	type BuiltInWorker,
	type GpuInfo,
	type GpuKernels,
	hasRoomForStock,
	type ProverSlot,
} from '../../../ports/prover.ts';

/**
 * Delay before a failed engine is tried again. It grows fourfold with each failure, because a trial is a whole proof.
 */
const ENGINE_RETRY_MS = 60_000;
const ENGINE_RETRY_MAX_MS = 24 * 3_600_000;

/**
 * All but `stock` are the built-in prover. `own` runs on a CPU with the worker's arithmetic, `blst` on a CPU without
 * vector arithmetic, and `sppark` and `bellperson` on a GPU with those kernels.
 */
export type EngineName = 'own' | GpuKernels | 'blst' | 'stock';

/** The kernels that a card gets, in order of preference. */
export function kernelsInOrder(gpu: GpuInfo | undefined): readonly GpuKernels[] {
	return (['sppark', 'bellperson'] as const).filter((kernels) => gpu?.kernels.includes(kernels));
}

/** rust-fil-proofs needs more memory than the built-in prover, both on the host and on a card. */
export function fitsStock({ gpu, memory }: Pick<ProverSlot, 'gpu' | 'memory'>, proofType: PoStProofType): boolean {
	return hasRoomForStock(memory) && (gpu?.memoryBytes ?? Infinity) >= gpuBytesNeeded(proofType, 'stock');
}

/** The engines that a worker can run, in order of preference. */
export function enginesOf(
	{ gpu, arithmetic = 'blst', memory }: BuiltInWorker,
	proofType: PoStProofType,
): readonly EngineName[] {
	const kernels = kernelsInOrder(gpu);
	const stock: readonly EngineName[] = fitsStock({ gpu, memory }, proofType) ? ['stock'] : [];
	if (kernels.length > 0) return [...kernels, ...stock];
	return arithmetic === 'blst' ? ['own', ...stock] : ['own', 'blst', ...stock];
}

export const ENGINE_TITLES: Readonly<Record<EngineName, string>> = {
	own: 'the built-in prover',
	bellperson: "bellperson's kernels",
	sppark: "sppark's kernels",
	blst: "blst's arithmetic",
	stock: 'rust-fil-proofs',
};

export function kernelsOf(name: EngineName): GpuKernels | null {
	return name === 'bellperson' || name === 'sppark' ? name : null;
}

/** One crash is not enough to change the engine, because the out-of-memory killer or an operator may have caused it. */
const STRIKES_TO_YIELD = 2;

/** The part of an engine's state that outlives a restart. */
export const Finding = z.object({
	isVerified: z.boolean().default(false),
	failure: z.string().nullable().default(null),
});
export type Finding = z.infer<typeof Finding>;

interface Engine {
	readonly name: EngineName;
	readonly finding: Finding;
	/** Consecutive crashes and hangs, with the reason of the latest. */
	strikes: { readonly count: number; readonly reason: string };
	/** Failures and unfinished trials since its last real proof. */
	setbacks: number;
	/** The earliest start of its next trial. */
	trialMs: number;
}

export interface Pass {
	readonly isSample: boolean;
	/** The engines that failed at the same job, with their reasons. An engine whose work blst had to repeat is among them. */
	readonly failed: ReadonlyMap<EngineName, string>;
}

const NO_STRIKES = { count: 0, reason: '' };

export class EngineChoice {
	readonly #engines: readonly Engine[];
	/** The latest attempt failed for lack of memory. rust-fil-proofs needs the most, so it then ranks last. */
	lacksMemory = false;

	/** `names` are in the order of preference. */
	constructor(names: readonly EngineName[], findings: Readonly<Record<string, Finding>>, nowMs: number) {
		this.#engines = names.map((name) => {
			const finding = Finding.parse(findings[name] ?? {});
			return { name, finding, strikes: NO_STRIKES, setbacks: 0, trialMs: nowMs };
		});
	}

	get findings(): Readonly<Record<string, Finding>> {
		return Object.fromEntries(this.#engines.map(({ name, finding }) => [name, finding]));
	}

	/** Best first. */
	get ranking(): readonly EngineName[] {
		return this.#ranked().map(({ name }) => name);
	}

	/** Names each failed engine and its reason. Null if none has failed. */
	get failure(): string | null {
		const texts = this.#engines.flatMap(({ name, finding: { failure } }) =>
			failure === null ? [] : `${ENGINE_TITLES[name]} failed: ${failure}`,
		);
		return texts.length === 0 ? null : texts.join('; ');
	}

	isVerified(name: EngineName): boolean {
		return this.#engine(name).finding.isVerified;
	}

	/** A failed engine that should prove a sample when the slot is idle. */
	dueTrial(nowMs: number): EngineName | undefined {
		return this.#engines.find(({ finding, trialMs }) => finding.failure !== null && trialMs <= nowMs)?.name;
	}

	/**
	 * Records a valid proof. Only such a proof demotes other engines, because it shows that the parameters, the input and
	 * the machine are sound.
	 */
	passed(name: EngineName, { isSample, failed }: Pass, nowMs: number): void {
		const engine = this.#engine(name);
		const { finding } = engine;
		this.lacksMemory = false;
		finding.isVerified = true;
		finding.failure = null;
		if (!isSample) engine.setbacks = 0;
		engine.strikes = NO_STRIKES;
		for (const other of this.#engines) {
			const { count, reason } = other.strikes;
			const failure = failed.get(other.name) ?? (count >= STRIKES_TO_YIELD ? reason : undefined);
			if (failure === undefined) continue;
			other.strikes = NO_STRIKES;
			// rust-fil-proofs is the last resort, and gets no trials.
			if (other.name === 'stock') continue;
			other.finding.failure = failure;
			this.postpone(other.name, nowMs);
		}
	}

	/** Records a crash or a hang. */
	struck(name: EngineName, reason: string): void {
		const engine = this.#engine(name);
		engine.strikes = { count: engine.strikes.count + 1, reason };
	}

	/** Backs off from an engine's next trial. */
	postpone(name: EngineName, nowMs: number): void {
		const engine = this.#engine(name);
		engine.trialMs = nowMs + Math.min(ENGINE_RETRY_MS * 4 ** engine.setbacks++, ENGINE_RETRY_MAX_MS);
	}

	/** Why the best engine is the best. */
	get reason(): string {
		const [best, ...others] = this.#ranked();
		const { failure } = this;
		if (failure !== null) return `${failure}; the node tries again when idle`;
		const struck = others.find(({ strikes }) => strikes.count >= STRIKES_TO_YIELD);
		if (struck !== undefined) return `${ENGINE_TITLES[struck.name]} failed twice: ${struck.strikes.reason}`;
		return best?.finding.isVerified === true ? 'its proofs verify' : 'not tried yet';
	}

	/** The sort is stable, so engines with the same record keep their fixed order. */
	#ranked(): readonly Engine[] {
		const isTooLarge = ({ name }: Engine): number => Number(this.lacksMemory && name === 'stock');
		const timesYielded = ({ strikes }: Engine): number => Math.floor(strikes.count / STRIKES_TO_YIELD);
		const hasFailed = ({ finding }: Engine): number => Number(finding.failure !== null);
		return this.#engines.toSorted(
			(a, b) => isTooLarge(a) - isTooLarge(b) || timesYielded(a) - timesYielded(b) || hasFailed(a) - hasFailed(b),
		);
	}

	#engine(name: EngineName): Engine {
		const engine = this.#engines.find((candidate) => candidate.name === name);
		assert(engine !== undefined, 'the slot has this engine');
		return engine;
	}
}
