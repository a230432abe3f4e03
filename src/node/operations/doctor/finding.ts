/** The input and output of the checks behind `doctor`. */

import { isPosterError } from '../../../domain/errors.ts';
import type { Alarm, Severity } from '../../../domain/monitoring/alarms.ts';
import { adviceOf, type Setup } from '../../../domain/monitoring/setup.ts';
import type { Roster } from '../../../domain/roster.ts';
import type { Config } from '../../base/config/config.ts';
import type { Home } from '../../base/home/home.ts';
import { severityOf } from '../../monitoring/alarms/describe.ts';
import type { CheckReport } from '../../monitoring/observations/rehearsal/run-checks.ts';
import type { Problem } from '../../monitoring/observations/rehearsal/step.ts';
import type { Verdict } from '../../monitoring/verdict/api.ts';

export interface Finding {
	/** `fail` puts a deadline at risk. `skip` means that the check could not run. */
	readonly status: 'ok' | 'warn' | 'fail' | 'skip';
	readonly message: string;
	readonly fix: string | null;
	/** The one miner or storage path that it concerns. */
	readonly miner?: string;
	readonly path?: string;
	/** The other end of a bad link that has no incident yet. */
	readonly member?: string;
	/** The alarm that reports the same fault. While that alarm is active, it decides the status. */
	readonly alarm?: Pick<Alarm, 'code' | 'subject'>;
	/** The id of the incident that is its cause. */
	readonly incident?: string;
}

export interface CheckResult extends Finding {
	readonly check: string;
	readonly verdict?: Verdict;
}

/** A check that does not apply to the node yields nothing. A `PosterError` that it throws is a failure. */
export type Findings = AsyncIterable<Finding> | Iterable<Finding>;

export interface ExaminedNode {
	readonly home: Home;
	readonly config: Config;
	readonly roster: Roster;
	/** False if a process uses the home, whether or not it answers. */
	readonly isStopped: boolean;
}

export const ok = (message: string): Finding => ({ status: 'ok', message, fix: null });
export const skip = (message: string): Finding => ({ status: 'skip', message, fix: null });
export const warn = (message: string, fix: string): Finding => ({ status: 'warn', message, fix });
export const fail = (message: string, fix: string): Finding => ({ status: 'fail', message, fix });
export const bySeverity = (severity: Severity | undefined): typeof fail => (severity === 'critical' ? fail : warn);

/** Rethrows anything but a `PosterError`. An optional feature only warns. `fix` is used if the error has no advice. */
export function failure(error: unknown, fix = 'Remove that cause, then run `poster-node doctor` again.'): Finding {
	if (!isPosterError(error)) throw error;
	return (error.meta['optional'] === true ? warn : fail)(error.message, error.advice || fix);
}

/** The finding for a problem, whether a step of the rehearsal or another check has found it. */
export function findingOf(problem: Problem, setup: Setup = {}): Finding {
	const { code, subject, facts } = problem;
	const [miner, ...others] = facts.miner?.split(',') ?? [];
	const finding = bySeverity(severityOf(problem))(facts.reason, facts.step ? adviceOf(facts, setup) : facts.advice);
	return { ...finding, ...(miner && others.length === 0 && { miner }), alarm: { code, subject } };
}

export function stepResults(reports: readonly CheckReport[]): readonly CheckResult[] {
	return reports.flatMap(({ name: check, shows, problems, isComplete }) =>
		problems.length > 0
			? problems.map((problem) => ({ check, ...findingOf(problem) }))
			: { check, ...(isComplete ? ok(shows) : skip(`cannot show now that ${shows}`)) },
	);
}

export async function* run(check: string, findings: Findings): AsyncGenerator<CheckResult> {
	try {
		for await (const finding of findings) yield { check, ...finding };
	} catch (error) {
		yield { check, ...failure(error) };
	}
}

/** Returns the step's value, or yields its failure and returns undefined. */
export async function* attempt<T>(check: string, step: Promise<T>): AsyncGenerator<CheckResult, T | undefined> {
	try {
		return await step;
	} catch (error) {
		yield { check, ...failure(error) };
		return undefined;
	}
}
