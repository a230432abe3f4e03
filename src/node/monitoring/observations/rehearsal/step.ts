/**
 * Between deadlines, a node keeps testing what its next proof will need: disks, links, parameter files and keys. That
 * is the "rehearsal", and one such test is a `Step`. checks.ts lists the files that provide steps.
 *
 * runner.ts repeats the steps, raises the alarms of those that keep failing, and publishes the results for each miner's
 * verdict. run-checks.ts runs the same steps once, for `doctor`.
 *
 * Example: a prover tests whether it can fetch sectors of f01000 from the storage node s.
 *
 *     { step: 'storage', target: <id of s>, miners: [1000], run }
 *
 *     if                                  `run` returns                      the runner
 *     the sectors arrive                  []                                 records a pass
 *     a firewall blocks s                 a `storage-unreachable` problem    retries, and then raises that alarm
 *     a real partition is being fetched   'later'                            keeps the last result, and retries
 */

import type { ActorId } from '../../../../domain/ids.ts';
import type { Alarm, Diagnosis } from '../../../../domain/monitoring/alarms.ts';

/** What a failed step has found, as an alarm. If several steps return the same code and subject, it is raised once. */
export type Problem = Alarm & {
	readonly facts: Diagnosis;
	/** The miners that the problem affects. The step passes for its other miners. @default the step's miners */
	readonly miners?: readonly ActorId[];
	/**
	 * The miners whose result is now unknown. For example, a sector of f01000 cannot be read. Those of f01001 may be on
	 * the same disk, so f01001 is listed here until it has been tested too. `POST /checks` returns this key.
	 */
	readonly doubted?: readonly ActorId[];
};

/** An empty list is a pass. `later` is neither a pass nor a failure, as when the step has given way to real work. */
export type StepResult = readonly Problem[] | 'later';

/** The limits for one call of `Step.run`. */
export interface Attempt {
	/** Aborts at shutdown, and when the step's source no longer lists it. */
	readonly signal: AbortSignal;
	/** How long to wait for a peer, a disk or a worker. The step enforces it, because only it can name what hangs. */
	readonly timeoutMs: number;
}

export interface Step {
	// What is tested. The first three fields identify the step.
	/** The kind of test, such as `storage` or `proof`. */
	readonly step: string;
	/** The thing under test, such as a storage node's id or a slot's name. */
	readonly target: string;
	/** Needed if a target has several steps of one kind. For example, a slot has one for each proof type. */
	readonly variant?: string;
	/** The miners for which the result is published, and which its alarm names. Empty if it concerns only the node. */
	readonly miners: readonly ActorId[];
	/**
	 * Makes the test once. Calls can overlap, because `doctor` may run beside the rehearsal. A fault must be returned as
	 * a problem: a rejection is a bug, and raises `task-failed`.
	 */
	run(attempt: Attempt): Promise<StepResult>;

	// When it runs.
	/** The pause after a pass. @default `[rehearsal] interval_epochs` */
	readonly everyEpochs?: number;
	/** Values on which the result depends, such as the roster. When one changes, by `Object.is`, the step runs early. */
	readonly inputs?: readonly unknown[];

	// The rest is for proof-step.ts. A whole proof takes minutes, so its `run` makes none. The slot proves samples in the
	// background, and these fields tell the runner how that is going. The times are by `Clock.now`.
	/** When a proof last verified. The runner counts that as a pass. */
	readonly passedMs?: number | undefined;
	/** When the samples began to fail. The wait before an alarm counts from then. @default the start of `run` */
	readonly failingSinceMs?: number | undefined;
	/** The current sample is taking too long. The runner then publishes an unknown result instead of the last pass. */
	readonly isOverdue?: boolean;
	/** A second attempt would take too long, so one failure can raise the alarm. `doctor` omits such a step. */
	readonly isCostly?: boolean;
}

/**
 * Lists the steps that the node should run now. The runner calls it several times per epoch, so it must be cheap. With
 * `isDoctor`, it may add steps that only `doctor` runs.
 */
export type StepSource = (isDoctor?: boolean) => readonly Step[];
