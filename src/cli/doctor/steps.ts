/** Turns one run of the rehearsal's steps into findings. */
import { ALARMS } from '../../domain/alarms.ts';
import { limits } from '../../domain/limits.ts';
import { severityOf } from '../../node/monitoring/alarms/describe.ts';
import type { CheckReport } from '../../node/monitoring/observations/rehearsal/run-checks.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import { bySeverity, type CheckResult, ok, skip } from '../../node/operations/doctor/finding.ts';
import { type ControlClient, unlessOlder } from '../control-client.ts';

/** Undefined for a node before release 0.6. */
export async function askForSteps(control: ControlClient): Promise<readonly CheckReport[] | undefined> {
	const timeoutMs = limits.checksWaitMs + limits.controlAnswerMs;
	return (await control.post<{ checks: readonly CheckReport[] }>('/checks', {}, timeoutMs).catch(unlessOlder))?.checks;
}

export function stepResults(reports: readonly CheckReport[], status: StatusReport | undefined): readonly CheckResult[] {
	return reports.flatMap(({ name: check, shows, problems, isComplete }) => {
		if (problems.length === 0) return { check, ...(isComplete ? ok(shows) : skip(`cannot show now that ${shows}`)) };
		return problems.map((problem) => {
			const { code, subject, facts } = problem;
			// The verdict lowers an alarm's severity if a spare covers the fault.
			const alarm = status?.meshAlarms?.find(
				(one) => one.code === code && one.subject === subject && one.nodes.includes(status.name),
			);
			return {
				check,
				...bySeverity(alarm?.severity ?? severityOf(problem))(facts.reason, facts.advice),
				...(ALARMS[code].component === 'submitter' || code === 'sender-blocked' ? { miner: subject } : {}),
				...(alarm && { incident: alarm.causedBy ?? alarm.id }),
			};
		});
	});
}
