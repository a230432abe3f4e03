/** Gives a finding the severity and the cause of its alarm, so that `doctor` and the alarms agree. */
import type { Code } from '../../domain/alarms.ts';
import { bySeverity, type CheckResult, type Incident, type StatusReport } from '../../node/entry/reports.ts';

/** Release 0.6 does not name the alarm of a finding. Its subject is the finding's path or miner, or else the node. */
const ALARM_OF_CHECK: Readonly<Record<string, Code>> = {
	'full-node': 'chain-lost',
	miner: 'fee-debt',
	sender: 'sender-refused',
	storage: 'storage-unavailable',
};

const LINK_CODES: readonly (Code | undefined)[] = ['storage-unreachable', 'member-unreachable'];

/** The verdict lowers an alarm's severity if a redundant member covers the fault. */
export function withIncident({ alarm, ...result }: CheckResult, status: StatusReport | undefined): CheckResult {
	if (status === undefined || result.fix === null) return result;
	const { code, subject } = alarm ?? {
		code: ALARM_OF_CHECK[result.check],
		subject: result.path ?? result.miner ?? status.id,
	};
	// An incident has a member's name in place of its peer id.
	const shown = subject === status.id ? status.name : subject;
	const isOwn = ({ scope, nodes }: Incident): boolean => scope === 'mesh' || nodes.includes(status.name);
	const incident = status.meshAlarms?.find((one) => one.code === code && one.subject === shown && isOwn(one));
	if (incident === undefined) return LINK_CODES.includes(code) ? { ...result, member: subject } : result;
	const finding = bySeverity(incident.severity)(result.message, result.fix);
	return { ...result, ...finding, incident: incident.causedBy ?? incident.id };
}
