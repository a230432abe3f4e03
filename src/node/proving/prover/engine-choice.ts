/** What one slot has learned about its engines for one proof type, and the order in which they get a job. */
import { z } from 'zod';
import { assert } from '../../../domain/errors.ts';
import type { GpuKernels } from '../../../ports/prover.ts';
import { duration } from '../../../text/format.ts';

/**
 * Delay before a failed engine is tried again. It grows fourfold with each failure, because a trial is a whole proof.
 */
const ENGINE_RETRY_MS = 60_000;
const ENGINE_RETRY_MAX_MS = 24 * 3_600_000;
/** A set of kernels that lost its trial gets another after this long. */
const ENGINE_COMPARE_MS = 7 * 24 * 3_600_000;

/** A set of kernels stands for the built-in prover on a GPU, and `blst` for that prover without its vector arithmetic. */
export type EngineName = 'own' | GpuKernels | 'blst' | 'stock';

/** These engines are slower than all others, so they get only the jobs at which those fail. The last is the slowest. */
export const FALLBACKS: readonly EngineName[] = ['blst', 'stock'];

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

/** The out-of-memory killer or an operator may cause one crash. */
const STRIKES_TO_YIELD = 2;

/** The part of an engine's state that outlives a restart. */
export const Finding = z.object({
	isVerified: z.boolean().default(false),
	/** The shortest `prove` phase of a sample. */
	ms: z.number().nullable().default(null),
	/** A sample was timed in a worker that had already loaded its parameters. */
	isWarm: z.boolean().default(false),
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

/** The engine of the slot's stored timings, which an earlier release may have left. */
export interface FormerEngine {
	readonly name: EngineName;
	readonly p95Ms: number;
}

export interface Pass {
	/** Undefined for real work, whose time depends on the job. */
	readonly sample: { readonly ms: number; readonly isWarm: boolean } | undefined;
	/** The engines that failed at the same job, with their reasons. An engine whose work blst had to repeat is among them. */
	readonly failed: ReadonlyMap<EngineName, string>;
}

const NO_STRIKES = { count: 0, reason: '' };

export class EngineChoice {
	readonly #engines: readonly Engine[];
	readonly #former: FormerEngine | undefined;
	/** The latest attempt failed for lack of memory. rust-fil-proofs needs the most, so it then ranks last. */
	lacksMemory = false;

	/** `names` are in the order of preference for a slot that knows nothing. */
	constructor(
		names: readonly EngineName[],
		findings: Readonly<Record<string, Finding>>,
		former: FormerEngine | undefined,
		nowMs: number,
	) {
		this.#former = former;
		this.#engines = names.map((name) => {
			const finding = Finding.parse(findings[name] ?? {});
			return { name, finding, strikes: NO_STRIKES, setbacks: 0, trialMs: nextTrialMs(finding, nowMs) };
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

	hasFailed(name: EngineName): boolean {
		return this.#engine(name).finding.failure !== null;
	}

	/**
	 * The usual time of rust-fil-proofs, if the best engine is untried and the slot has proven with that library. Without
	 * a tried fallback the best engine has the best chance, however little time is left.
	 */
	get triedFallbackMs(): number | undefined {
		const [best, ...others] = this.#ranked();
		const isUsable =
			!this.lacksMemory && others.some(({ name, finding }) => name === 'stock' && finding.failure === null);
		return best?.finding.isVerified === false && isUsable && this.#former?.name === 'stock'
			? this.#former.p95Ms
			: undefined;
	}

	/** The engine that should prove a sample when the slot is idle. */
	dueTrial(nowMs: number): EngineName | undefined {
		const own = this.#ranked().filter(
			({ name, finding }) => name !== 'stock' && (name !== 'blst' || finding.failure !== null),
		);
		const isOpen = ({ finding }: Engine, rank: number): boolean => {
			if (finding.failure !== null || rank > 0) return true;
			return own.length > 1 ? finding.ms === null : this.triedFallbackMs !== undefined;
		};
		return own.find((engine, rank) => engine.trialMs <= nowMs && isOpen(engine, rank))?.name;
	}

	/**
	 * Records a valid proof. Only such a proof demotes other engines, because it shows that the parameters, the input and
	 * the machine are sound.
	 */
	passed(name: EngineName, { sample, failed }: Pass, nowMs: number): void {
		const engine = this.#engine(name);
		const { finding } = engine;
		this.lacksMemory = false;
		finding.isVerified = true;
		finding.failure = null;
		finding.isWarm ||= sample?.isWarm === true;
		if (sample === undefined) engine.setbacks = 0;
		else finding.ms = Math.min(finding.ms ?? sample.ms, sample.ms);
		engine.strikes = NO_STRIKES;
		engine.trialMs = nextTrialMs(finding, nowMs);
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
		if (this.triedFallbackMs !== undefined) return 'not tried yet, so rust-fil-proofs takes urgent jobs';
		if (best?.finding.isVerified !== true) return 'not tried yet';
		const rival = others.find(({ name }) => !FALLBACKS.includes(name));
		if (rival === undefined) return 'its proofs verify';
		const [ms, rivalMs] = [best.finding.ms, rival.finding.ms];
		return ms === null || rivalMs === null
			? `its proofs verify; the node tries ${ENGINE_TITLES[rival.name]} when idle`
			: `fastest in the trials: ${duration(ms)} against ${duration(rivalMs)} with ${ENGINE_TITLES[rival.name]}`;
	}

	#ranked(): readonly Engine[] {
		const keyOf = ({ name, finding, strikes }: Engine): readonly number[] => [
			Number(this.lacksMemory && name === 'stock'),
			Math.floor(strikes.count / STRIKES_TO_YIELD),
			Number(finding.failure !== null),
			FALLBACKS.indexOf(name),
			Number(!finding.isVerified),
			finding.ms ?? Number.MAX_SAFE_INTEGER,
			Number(name !== this.#former?.name),
		];
		return this.#engines.toSorted((a, b) => {
			const other = keyOf(b);
			return keyOf(a).reduce((order, key, index) => order || key - (other[index] ?? 0), 0);
		});
	}

	#engine(name: EngineName): Engine {
		const engine = this.#engines.find((candidate) => candidate.name === name);
		assert(engine !== undefined, 'the slot has this engine');
		return engine;
	}
}

/** A slower engine gets another trial after a long time, because a passing load may have slowed it. */
function nextTrialMs({ isWarm, failure }: Finding, nowMs: number): number {
	return isWarm && failure === null ? nowMs + ENGINE_COMPARE_MS : nowMs;
}
