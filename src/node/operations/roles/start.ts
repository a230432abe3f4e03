/** Answers `roster miner`: which members can do each role for a miner. */
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import { incidentsOf } from '../../monitoring/alarms/describe.ts';
import { stoppedRoles } from '../../monitoring/alarms/faults.ts';
import type { MemberDirectory } from '../../monitoring/observations/members/members.ts';
import { type SetupOf, setups } from '../../monitoring/observations/members/setup.ts';
import {
	type CheckReport,
	type RehearsalCheck,
	runChecks,
} from '../../monitoring/observations/rehearsal/run-checks.ts';
import { serveMinerRoles } from './miner-roles.ts';
import { type RoleCheck, type RoleCheckParts, serveRoleChecks } from './role-check.ts';

export function startRoleChecks(
	node: Omit<RoleCheckParts, 'checkRoles' | 'setupOf'> & Needs<'control' | 'values'>,
	members: Pick<MemberDirectory, 'list'>,
	checks: readonly RehearsalCheck[],
): void {
	const { clock, core } = node;
	const checkRoles: RoleCheckParts['checkRoles'] = async (miner, signal) => {
		const reports = await runChecks(clock, checks, { signal, waitMs: limits.roleCheckWaitMs, miner });
		return roleFaults(reports, core.nameOf(core.self), setups(node));
	};
	serveRoleChecks({ ...node, checkRoles, setupOf: (...which) => setups(node)(...which) });
	serveMinerRoles(node, members);
}

/**
 * The roles that these problems keep the member from doing. Each problem is judged as the alarm that it would become,
 * so that `roster miner` and the monitoring agree.
 */
export function roleFaults(reports: readonly CheckReport[], node: string, setupOf?: SetupOf): RoleCheck['faults'] {
	const problems = reports.flatMap((report) => report.problems);
	return incidentsOf(problems, node, String, 0, setupOf).flatMap((incident) =>
		(stoppedRoles(incident) ?? []).map((role) => ({ role, reason: incident.detail, advice: incident.fix })),
	);
}
