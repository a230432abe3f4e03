/** Links a finding to the incident that describes the same fault. The node's grouping of incidents gives the cause. */
import type { Component } from '../../domain/path.ts';
import { hostsOf, minersOf } from '../../node/monitoring/alarms/faults.ts';
import type { Incident } from '../../node/monitoring/alarms/incident.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import type { CheckResult } from '../../node/operations/doctor/finding.ts';

/** The components that a check tests. */
const COMPONENTS: Readonly<Record<string, readonly (Component | null)[]>> = {
	'full-node': ['token', 'full-node', 'head'],
	token: ['token'],
	miner: ['debt'],
	sender: ['sender', 'submitter'],
	storage: ['path'],
	coverage: ['sectors', 'power'],
};

export function withCause(result: CheckResult, status: StatusReport | undefined): CheckResult {
	const { check, miner, path } = result;
	if (status === undefined || result.fix === null || result.incident !== undefined) return result;
	const isSame = (incident: Incident): boolean => {
		if (miner !== undefined) return minersOf(incident)?.includes(miner) === true;
		// Other findings about storage and senders name their own alarm.
		if (check === 'sender' || (check === 'storage' && incident.subject !== path)) return false;
		return hostsOf(incident).includes(status.name);
	};
	const alarm = status.meshAlarms?.find((one) => COMPONENTS[check]?.includes(one.component) && isSame(one));
	return alarm === undefined ? result : { ...result, incident: alarm.causedBy ?? alarm.id };
}
