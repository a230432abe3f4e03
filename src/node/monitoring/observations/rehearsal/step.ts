/** A step tests one part of the proving path for one target. */
import type { Alarm, Diagnosis } from '../../../../domain/alarms.ts';
import type { ActorId } from '../../../../domain/ids.ts';

/** The alarm that a step raises once its failure is confirmed. Steps that name the same alarm share it. */
export type Problem = Alarm & {
	readonly facts: Diagnosis;
	/** The step passes for its other miners. @default the step's miners */
	readonly miners?: readonly ActorId[];
	/** The step has no result for these yet. */
	readonly doubted?: readonly ActorId[];
};

/** An empty list is a pass. `later` decides nothing, for example because real work came first. */
export type StepResult = readonly Problem[] | 'later';

export interface Attempt {
	/** Aborts at shutdown, and when the node no longer owes the step. */
	readonly signal: AbortSignal;
	/** How long to wait for a peer, a disk or a worker. The step enforces it, because only it can name what hangs. */
	readonly timeoutMs: number;
}

export interface Step {
	/** As in `Outcome`. */
	readonly step: string;
	readonly target: string;
	/** Tells apart steps with the same name and target. */
	readonly variant?: string;
	/** The miners whose evidence lists the outcome. They become the `miner` fact of each problem. */
	readonly miners: readonly ActorId[];
	/** The step runs again at once when one of these changes, by `Object.is`. */
	readonly inputs?: readonly unknown[];
	/** @default `[rehearsal] interval_epochs` */
	readonly everyEpochs?: number;
	/** When real work last showed that the step passes, by `Clock.now`. That counts as a run. */
	readonly passedMs?: number | undefined;
	/** When the failure began, for a step that only reads the results of other work. @default the attempt's start */
	readonly failingSinceMs?: number | undefined;
	/** The running attempt takes so long that the last pass no longer counts. */
	readonly isOverdue?: boolean;
	/** One long attempt confirms a failure, because a second one would delay the alarm too much. `runChecks` omits it. */
	readonly isCostly?: boolean;
	/** The runner starts one attempt at a time, but `runChecks` may start another. A rejection is a bug, and raises `task-failed`. */
	run(attempt: Attempt): Promise<StepResult>;
}

/** Lists the steps that the node owes now. It is called several times per epoch, so it must be cheap. `doctor` may get more. */
export type StepSource = (isDoctor?: boolean) => readonly Step[];
