/** Runs the node's own checks once: in the running node, or here if it is stopped or older than release 0.6. */
import { isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { ownRoles } from '../../node/base/config/roles.ts';
import { ownEntry } from '../../node/base/membership/roster-file.ts';
import { severityOf } from '../../node/monitoring/alerts/incident.ts';
import { listChecks } from '../../node/monitoring/rehearsal/checks.ts';
import type { LocalParts } from '../../node/monitoring/rehearsal/parts.ts';
import { type CheckReport, runChecks } from '../../node/monitoring/rehearsal/run-checks.ts';
import { bySeverity, type CheckResult, type ExaminedNode, ok, skip } from './finding.ts';

/** Undefined if the workers did not start. */
type Started = Omit<LocalParts, 'home' | 'config' | 'settings' | 'roster' | 'core'> | undefined;

export async function checkSteps(node: ExaminedNode, started: Started): Promise<readonly CheckResult[]> {
	const { control, status } = node.running ?? {};
	const answer = await control
		?.post<{ checks: readonly CheckReport[] }>('/checks', {}, limits.checksWaitMs + limits.controlAnswerMs)
		.catch((error: unknown) => (isPosterError(error, 'control-not-found') ? undefined : Promise.reject(error)));
	const reports = answer?.checks ?? (started && (await runHere(node, started)));
	if (reports === undefined) return [{ check: 'disk', ...skip('needs a node that can start') }];
	return reports.flatMap(({ name: check, shows, problems, isComplete }) => {
		if (problems.length === 0) return { check, ...(isComplete ? ok(shows) : skip(`cannot show now that ${shows}`)) };
		return problems.map((problem) => {
			// The verdict lowers an alarm's severity if a spare covers the fault.
			const alarm = status?.meshAlarms?.find(
				({ code, subject, nodes }) =>
					code === problem.code && subject === problem.subject && nodes.includes(status.name),
			);
			return {
				check,
				...bySeverity(alarm?.severity ?? severityOf(problem))(problem.facts.reason, problem.facts.advice),
			};
		});
	});
}

function runHere(
	{ home, config, roster, running }: ExaminedNode,
	started: NonNullable<Started>,
): Promise<readonly CheckReport[]> {
	const self = home.identity.id;
	const [entry, { roles }] = [ownEntry(roster, self), ownRoles(config, roster, self)];
	const core: LocalParts['core'] = { self, nameOf: () => entry.name, hasRole: (role) => roles.includes(role) };
	const checks = listChecks({ ...started, home, config, settings: { current: config }, roster: () => roster, core });
	// From here, the memory of a running node's workers would look like that of other programs.
	const wanted = checks.filter(({ name }) => running === undefined || name !== 'memory');
	return runChecks(started.clock, wanted, new AbortController());
}
