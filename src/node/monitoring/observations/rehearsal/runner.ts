/**
 * Runs the rehearsal: it starts the steps that are due, raises the alarms of those that keep failing, and publishes
 * the outcomes as evidence for the verdict. A "step" tests one thing that a real proof will need, such as fetching
 * from one storage node. The "evidence" lists the latest result of each step for one miner.
 *
 * Invariant: a failure changes the alarms and the evidence only once it is confirmed, so that a restart elsewhere or a
 * burst of work raises nothing. It must have lasted `REHEARSAL_PATIENCE_EPOCHS` and, unless the step is costly, have
 * happened twice. One pass ends it.
 *
 * Example: a step passes at epoch 100, and fails at its next turn, at 106. It is retried every epoch. If it passes at
 * 108, there is only a line in the log. If it still fails at 109, its alarm is raised and its outcome is published as
 * failed.
 */

import { minerAddress } from '../../../../codec/chain/address.ts';
import type { CoreReader } from '../../../../core/reader.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Config } from '../../../base/config/config.ts';
import type { SharedValues } from '../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../base/node-base.ts';
import { routinePauseMs } from '../../../base/runtime/pace.ts';
import { EVIDENCE, type Outcome } from './evidence.ts';
import type { Problem, Step, StepResult, StepSource } from './step.ts';

/** The shortest and longest pause between two ticks. Within these, it is a quarter of an epoch. */
const REHEARSAL_TICK_MIN_MS = 100;
const REHEARSAL_TICK_MAX_MS = 2_000;
/** One tick starts only about one in this many steps, so that a round causes no burst. */
const REHEARSAL_SPREAD = 8;
/**
 * An attempt may take this long, and a step must fail for this long before it raises an alarm. With the default
 * interval of 6 epochs, a hang is confirmed within about 12 epochs.
 */
export const REHEARSAL_PATIENCE_EPOCHS = 3;
/** After an alarm, the pause before a retry grows up to this many times the duration of the failed attempt. */
const REHEARSAL_BACKOFF = 4;
/**
 * Outcomes in the evidence for one miner. A prover has one of 112 bytes for each storage node, and a few for its slots,
 * so they fit one statement. A missing outcome makes the verdict unknown.
 */
const REHEARSAL_OUTCOMES = 500;

export interface RunnerPorts extends Needs<'clock' | 'log' | 'alarms' | 'tasks' | 'roster'> {
	readonly core: Pick<CoreReader, 'shortEpochMs' | 'longEpochMs' | 'overload'>;
	readonly values: Pick<SharedValues, 'publish' | 'retract'>;
	/** The miners that this node serves. */
	readonly miners: () => readonly ActorId[];
	/** Unchanged evidence is published again after this many rounds. @default 1 */
	readonly renewalRounds?: () => number;
	/** Whether a miner's evidence may refer to the equal evidence of another miner. @default false */
	readonly mayShare?: () => boolean;
}

/** The most steps that one tick starts. In a large mesh, each may need a connection of its own. */
const MAX_STARTS = 8;

/** What the runner knows about one step. It is kept for as long as a source lists the step. */
class Progress {
	/** The step as its source last listed it. Each tick replaces it. */
	step: Step;
	/** The step's inputs at its last pass or failure. If the current ones differ, the step is due early. */
	inputs: readonly unknown[];
	/**
	 * The confirmed result, or null before the first. A pass sets it at once, and a failure only when it is confirmed.
	 */
	passed: boolean | null = null;
	/** When `passed` was last set, even to the same value. Before that, when the step was first listed. */
	decidedAtMs: number;
	/** The problems of the last confirmed failure, which are raised as alarms. Empty unless `passed` is false. */
	problems: readonly Problem[] = [];
	/**
	 * The failed attempts since the last pass, confirmed or not: their number, when the failure began, and how long the
	 * latest attempt took. A pass clears it.
	 */
	failures: { readonly count: number; readonly beganAtMs: number; readonly lastTookMs: number } | undefined;
	/** When the last attempt ended, and whether it gave no result. Undefined until the first has ended. */
	last: { readonly endedAtMs: number; readonly wasDeferred: boolean } | undefined;
	/** Set while an attempt runs. It is aborted if the step is no longer listed. */
	running: AbortController | undefined;

	constructor(step: Step, now: number) {
		this.step = step;
		this.inputs = step.inputs ?? [];
		this.decidedAtMs = now;
	}
}

/** The current evidence for one miner. */
interface Draft {
	readonly miner: ActorId;
	readonly steps: readonly Progress[];
	/** The settings and results as one string, without their times. It shows whether anything has changed since. */
	readonly summary: string;
	/** The result of each step, by `keyOf`. */
	readonly results: ReadonlyMap<string, boolean | null>;
}

type Published = Pick<Draft, 'summary' | 'results'> & { readonly sameAs: ActorId | undefined; readonly atMs: number };

export class RehearsalRunner {
	readonly #ports: RunnerPorts;
	readonly #config: () => Config['rehearsal'];
	readonly #sources: readonly StepSource[];
	/** The listed steps, by `keyOf`. Each tick adds new ones and removes those that are gone. */
	readonly #steps = new Map<string, Progress>();
	/** The alarms that the last tick raised, by code and subject. */
	#raised = new Map<string, Problem>();
	/**
	 * True if, at the last tick, every step had a confirmed result and no due step had to wait. Ticks can then slow
	 * down.
	 */
	#isSettled = false;
	/** By miner. An entry is removed, and its evidence retracted, when the node stops serving the miner. */
	readonly #published = new Map<ActorId, Published>();

	constructor(ports: RunnerPorts, config: () => Config['rehearsal'], sources: readonly StepSource[]) {
		this.#ports = ports;
		this.#config = config;
		this.#sources = sources;
	}

	start(): void {
		const { tasks, core } = this.#ports;
		const pauseMs = (): number => {
			const routineMs = this.#isSettled || core.overload() > 0 ? routinePauseMs(this.#ports) : 0;
			return Math.max(routineMs, REHEARSAL_TICK_MIN_MS, Math.min(core.shortEpochMs() / 4, REHEARSAL_TICK_MAX_MS));
		};
		tasks.every('rehearsal', pauseMs, () => this.tick());
	}

	tick(): void {
		this.#listSteps();
		const now = this.#ports.clock.now();
		// The step that has waited longest goes first.
		const due = [...this.#steps]
			.filter(([, progress]) => progress.running === undefined && this.#dueAtMs(progress) <= now)
			.sort(([, a], [, b]) => (a.last?.endedAtMs ?? -1) - (b.last?.endedAtMs ?? -1));
		const maxStarts = Math.min(Math.ceil(this.#steps.size / REHEARSAL_SPREAD) + 1, MAX_STARTS);
		this.#isSettled = due.length <= maxStarts && this.#steps.values().every(hasConfirmedResult);
		for (const [key, progress] of due.slice(0, maxStarts))
			void this.#ports.tasks.run(`rehearsal/${key}`, () => this.#attempt(progress));
		this.#raiseAlarms();
		this.#publish();
	}

	#listSteps(): void {
		const sources = this.#config().enabled ? this.#sources : [];
		const listed = new Map(sources.flatMap((source) => source()).map((step) => [keyOf(step), step]));
		for (const [key, { running }] of this.#steps) {
			if (listed.has(key)) continue;
			running?.abort();
			this.#steps.delete(key);
		}
		for (const [key, step] of listed) {
			const progress = this.#steps.getOrInsertComputed(key, () => new Progress(step, this.#ports.clock.now()));
			progress.step = step;
			// Real work, such as a proof that has verified, counts as a pass if it is newer than what we know.
			const { passedMs } = step;
			const isUntested = progress.passed === null && progress.failures === undefined;
			const knownAtMs = isUntested ? -1 : lastFindingAtMs(progress);
			if (passedMs === undefined || passedMs <= knownAtMs) continue;
			progress.inputs = step.inputs ?? [];
			pass(progress, passedMs);
		}
	}

	/** When the step's next attempt should start. */
	#dueAtMs({ step, inputs, passed, decidedAtMs, failures, last }: Progress): number {
		const epochMs = this.#ports.core.shortEpochMs();
		const everyMs = (step.everyEpochs ?? this.#config().intervalEpochs) * epochMs;
		const isChanged = !sameInputs(inputs, step.inputs ?? []);
		if (passed === true && failures === undefined && !isChanged) return decidedAtMs + everyMs;
		// A step that has never run is due at once.
		if (last === undefined) return 0;
		if (last.wasDeferred) return last.endedAtMs + Math.min(epochMs, limits.rehearsalPatienceMs);
		if (isChanged || failures === undefined) return last.endedAtMs + epochMs;
		// Until the failure is confirmed, attempts start an epoch apart, so that a slow one does not delay the alarm more.
		if (passed !== false) return last.endedAtMs - failures.lastTookMs + epochMs;
		// The alarm is raised. Retries should find the repair soon, but slow ones must not keep the machine busy.
		const backoffMs = failures.lastTookMs * Math.min(failures.count, REHEARSAL_BACKOFF);
		return last.endedAtMs + Math.max(epochMs, Math.min(backoffMs, everyMs / 2));
	}

	async #attempt(progress: Progress): Promise<void> {
		const { clock, tasks } = this.#ports;
		const { step } = progress;
		const startedAtMs = clock.now();
		progress.running = new AbortController();
		const signal = AbortSignal.any([tasks.signal, progress.running.signal]);
		let result: StepResult = 'later';
		try {
			result = await step.run({ signal, timeoutMs: this.#patienceMs() });
		} catch (error) {
			if (!signal.aborted) throw error;
		} finally {
			progress.running = undefined;
			progress.last = { endedAtMs: clock.now(), wasDeferred: result === 'later' };
		}
		if (result === 'later' || signal.aborted) return;
		progress.inputs = step.inputs ?? [];
		if (result.length === 0) pass(progress, clock.now());
		else this.#fail(progress, result, startedAtMs);
	}

	/** A failure is confirmed when it has repeated, and has lasted longer than a restart or a burst of work. */
	#fail(progress: Progress, problems: readonly Problem[], startedAtMs: number): void {
		const { clock, log } = this.#ports;
		const now = clock.now();
		const { count = 0, beganAtMs = progress.step.failingSinceMs ?? startedAtMs } = progress.failures ?? {};
		progress.failures = { count: count + 1, beganAtMs, lastTookMs: now - startedAtMs };
		const { step, target } = progress.step;
		if (count === 0) log.info({ step, target, reason: problems[0]?.facts.reason }, 'a rehearsal failed and is retried');
		const needsSecondAttempt = count === 0 && progress.step.isCostly !== true;
		if (needsSecondAttempt || now - beganAtMs < this.#patienceMs()) return;
		progress.passed = false;
		progress.decidedAtMs = now;
		progress.problems = problems;
	}

	#patienceMs(): number {
		return Math.max(limits.rehearsalPatienceMs, REHEARSAL_PATIENCE_EPOCHS * this.#ports.core.longEpochMs());
	}

	/** Other features raise some of these codes too, so only the runner's own alarms are cleared. */
	#raiseAlarms(): void {
		const { alarms } = this.#ports;
		const current = new Map<string, Problem & { readonly miners: readonly ActorId[] }>();
		for (const { step, problems } of this.#steps.values()) {
			for (const problem of problems) {
				const key = `${problem.code}/${problem.subject}`;
				const miners = new Set([...(current.get(key)?.miners ?? []), ...(problem.miners ?? step.miners)]);
				current.set(key, { ...problem, miners: [...miners] });
			}
		}
		for (const [key, { code, subject }] of this.#raised) if (!current.has(key)) alarms.clear(code, subject);
		for (const { code, subject, facts, miners } of current.values()) {
			alarms.raise(code, subject, miners.length === 0 ? facts : { ...facts, miner: miners.map(minerAddress).join() });
		}
		this.#raised = current;
	}

	/** Keeps the evidence of the served miners up to date, and retracts that of the others. */
	#publish(): void {
		const { values } = this.#ports;
		const miners = this.#ports.miners();
		const gone = [...this.#published.keys()].filter((miner) => !miners.includes(miner));
		const mayShare = this.#ports.mayShare?.() ?? false;
		// Of the miners with equal results, the first in this order lists them, and the others refer to it. If that miner's
		// results change, all its references must be published again. So a miner that already has a list comes first.
		// Otherwise the order is reversed, because a failing step retests the miners one by one, and the last changes last.
		const refers = (miner: ActorId): number => Number(this.#published.get(miner)?.sameAs !== undefined);
		const ordered = miners.toReversed().sort((a, b) => refers(a) - refers(b));
		const all = ordered.map((miner) => this.#draftOf(miner, mayShare));
		const due = all.filter((draft) => this.#isDue(draft));
		// Evidence that refers to another miner's must stay equal to it, so all changes are then published together.
		const sendsAllChanges = mayShare && due.length + gone.length > 0;
		for (const draft of sendsAllChanges ? all : due) {
			const first = mayShare ? all.find(({ summary }) => summary === draft.summary) : undefined;
			const sameAs = first === draft ? undefined : first?.miner;
			const before = this.#published.get(draft.miner);
			if (due.includes(draft) || before?.summary !== draft.summary || before.sameAs !== sameAs)
				this.#send(draft, sameAs);
		}
		// Until now, other miners' evidence may have referred to these.
		for (const miner of gone) {
			this.#published.delete(miner);
			values.retract(EVIDENCE, minerAddress(miner));
		}
	}

	#draftOf(miner: ActorId, mayShare: boolean): Draft {
		const listed = [...this.#steps].filter(([, { step }]) => step.miners.includes(miner));
		const results = new Map(listed.map(([key, one]) => [key, passedFor(one, miner)]));
		const summary = [this.#config().enabled, mayShare, this.#renewalEpochs(), ...results].join();
		return { miner, steps: listed.map(([, progress]) => progress), results, summary };
	}

	/** A miner's evidence is published when a result changes, and otherwise often enough that it does not become stale. */
	#isDue({ miner, results, summary }: Draft): boolean {
		const { clock, core } = this.#ports;
		const before = this.#published.get(miner);
		if (before === undefined) return true;
		const isWorse = results.entries().some(([key, passed]) => !passed && passed !== (before.results.get(key) ?? null));
		// Each member that starts adds a step, which then passes. A large mesh collects such changes for an epoch, to
		// publish less often. A result that has become worse is never delayed.
		const publishesAtOnce = isWorse || (this.#ports.renewalRounds?.() ?? 1) === 1;
		const collectEpochs = publishesAtOnce ? 0 : 1;
		const waitEpochs = before.summary === summary ? this.#renewalEpochs() : collectEpochs;
		return clock.now() - before.atMs >= waitEpochs * core.shortEpochMs();
	}

	#send({ miner, steps, results, summary }: Draft, sameAs: ActorId | undefined): void {
		const { clock, values } = this.#ports;
		this.#published.set(miner, { summary, results, sameAs, atMs: clock.now() });
		const listed = sameAs === undefined ? steps.slice(0, REHEARSAL_OUTCOMES) : [];
		values.publish(EVIDENCE, minerAddress(miner), {
			enabled: this.#config().enabled,
			outcomes: listed.map((progress) => this.#outcomeOf(progress, miner)),
			...(sameAs !== undefined && { sameAs: minerAddress(sameAs) }),
		});
	}

	#renewalEpochs(): number {
		return this.#config().intervalEpochs * (this.#ports.renewalRounds?.() ?? 1);
	}

	/**
	 * The verdict ignores a stale outcome, so each must stay valid until the next can have arrived. `validMs` adds up the
	 * step's interval, the wait for the next publication, and the time to attempt the step and confirm a failure. For a
	 * step that runs rarely, it allows a quarter of the interval for that wait.
	 */
	#outcomeOf(progress: Progress, miner: ActorId): Outcome {
		const { step, target, everyEpochs } = progress.step;
		const { clock, core } = this.#ports;
		const { intervalEpochs } = this.#config();
		const epochs = everyEpochs ?? intervalEpochs;
		const publicationEpochs = Math.max(this.#renewalEpochs(), epochs / 4);
		const validMs = (epochs + publicationEpochs) * core.longEpochMs() + 3 * this.#patienceMs();
		const wallMs = Math.round(clock.wallMs() - (clock.now() - progress.decidedAtMs));
		return { step, target, passed: passedFor(progress, miner), wallMs, validMs: Math.round(validMs) };
	}
}

/** False before the first result, and while a failure awaits its confirmation. */
function hasConfirmedResult({ passed, failures }: Progress): boolean {
	return failures === undefined ? passed === true : passed === false;
}

/** The step's result for one miner, or null if unknown. A failed step passes if its problems name only other miners. */
function passedFor({ step, passed, problems }: Progress, miner: ActorId): boolean | null {
	if (passed && step.isOverdue) return null;
	if (problems.some(({ doubted }) => doubted?.includes(miner))) return null;
	if (passed !== false) return passed;
	return problems.every(({ miners }) => miners?.includes(miner) === false);
}

function keyOf({ step, target, variant }: Step): string {
	return variant === undefined ? `${step}/${target}` : `${step}/${target}/${variant}`;
}

function pass(progress: Progress, atMs: number): void {
	progress.passed = true;
	progress.decidedAtMs = atMs;
	progress.problems = [];
	progress.failures = undefined;
}

/** The time of the last confirmed result, or the start of the current failure if that is later. */
function lastFindingAtMs({ decidedAtMs, failures }: Progress): number {
	return Math.max(decidedAtMs, failures?.beganAtMs ?? decidedAtMs);
}

function sameInputs(a: readonly unknown[], b: readonly unknown[]): boolean {
	return a.length === b.length && a.every((value, index) => Object.is(value, b[index]));
}
