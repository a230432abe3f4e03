/**
 * The interface between the rehearsal's steps and the code that runs them. A step tests one part of the proving path
 * for one target: for example, the step `storage` fetches sectors from one storage node.
 */
import type { Alarm, Diagnosis } from '../../../../domain/alarms.ts';
import type { ActorId } from '../../../../domain/ids.ts';

/** The alarm that a step raises once its failure is confirmed. Steps that name the same alarm share it. */
export type Problem = Alarm & {
	readonly facts: Diagnosis;
	/** The miners that the problem affects. The step passes for its other miners. @default the step's miners */
	readonly miners?: readonly ActorId[];
	/**
	 * The miners that may have the same problem, but have not been tested since. Their result is unknown.
	 * `POST /checks` returns this key, so it cannot be renamed.
	 */
	readonly doubted?: readonly ActorId[];
};

/** An empty list is a pass. `later` is neither a pass nor a failure, as when the step has given way to real work. */
export type StepResult = readonly Problem[] | 'later';

export interface Attempt {
	/** Aborts at shutdown, and when the step's source no longer lists it. */
	readonly signal: AbortSignal;
	/** How long to wait for a peer, a disk or a worker. The step enforces it, because only it can name what hangs. */
	readonly timeoutMs: number;
}

export interface Step {
	/** The kind of step, such as `storage`. evidence.ts describes the kinds that are published, and their targets. */
	readonly step: string;
	readonly target: string;
	/** Tells apart steps with the same name and target. */
	readonly variant?: string;
	/** The miners whose evidence lists the outcome. They become the `miner` fact of each problem. */
	readonly miners: readonly ActorId[];
	/** Values on which the result depends. When one changes, by `Object.is`, the step runs again within an epoch. */
	readonly inputs?: readonly unknown[];
	/** @default `[rehearsal] interval_epochs` */
	readonly everyEpochs?: number;
	/** When real work last showed that the step passes, by `Clock.now`. That counts as a run. */
	readonly passedMs?: number | undefined;
	/** When the failure began, for a step that only reads the results of other work. @default the attempt's start */
	readonly failingSinceMs?: number | undefined;
	/**
	 * True while the slot's current sample takes so long that its last pass no longer counts. The result is then
	 * unknown.
	 */
	readonly isOverdue?: boolean;
	/**
	 * True if a result takes long to get, as with a whole proof. A failure then needs no second attempt, which would
	 * delay the alarm too much. `runChecks` omits such steps.
	 */
	readonly isCostly?: boolean;
	/** The runner starts one attempt at a time, but `runChecks` may start another. A rejection is a bug, and raises `task-failed`. */
	run(attempt: Attempt): Promise<StepResult>;
}

/**
 * Lists the steps that the node should run now. The runner calls it several times per epoch, so it must be cheap. With
 * `isDoctor`, it may add steps that only `doctor` runs.
 */
export type StepSource = (isDoctor?: boolean) => readonly Step[];
