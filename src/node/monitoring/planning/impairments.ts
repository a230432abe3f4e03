/** A member that is up cannot stand in for another while a fault stops it from doing the work. */
import { minerAddress } from '../../../codec/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { isAssigned, type Role } from '../../../domain/roster.ts';
import { headline, type Incident, type ReportedAlarm } from '../alerts/incident.ts';
import type { Member } from '../inventory/members.ts';

/** The faults of one member, which another member may cover, and the roles that each one stops as a whole. */
const MEMBER_FAULTS: ReadonlyMap<string, readonly Role[]> = new Map<ReportedAlarm['code'], readonly Role[]>([
	['chain-lost', ['chain', 'submitter']],
	['chain-permission', ['submitter']],
	['chain-stalled', ['chain', 'submitter']],
	['member-down', []],
	['miner-unread', ['chain', 'submitter']],
	['params-unusable', ['prover']],
	['rehearsal-failed', []],
	['sender-refused', ['submitter']],
	['slot-fails', []],
	['slot-out-of-service', []],
	['spool-unusable', ['prover']],
	['storage-unavailable', []],
	['storage-unreachable', []],
	['store-stalled', ['chain', 'submitter', 'prover']],
	['submitter-fails', ['submitter']],
	['verifier-unavailable', ['submitter', 'prover']],
]);

export function isMemberFault({ code, severity, raisedSeverity = severity }: Incident): boolean {
	// As a warning, it concerns a token file that the running node does not depend on.
	return MEMBER_FAULTS.has(code) && (code !== 'chain-permission' || raisedSeverity === 'critical');
}

/** The incidents that keep the member from working in the role. */
export function impairmentsOf(incidents: readonly Incident[], name: string, role: Role, miner: ActorId): Incident[] {
	return incidents.filter(isMemberFault).filter((incident) => {
		const { code, subject, nodes, path } = incident;
		// A submitter verifies each proof before it signs.
		const lacksKey = code === 'params-unusable' && role === 'submitter' && (path ?? subject).endsWith('.vk');
		if (!lacksKey && !MEMBER_FAULTS.get(code)?.includes(role)) return false;
		// Other members repeat this alarm, so only its subject names the stalled one.
		if (code === 'chain-stalled') return subject === name;
		return nodes.includes(name) && (minersOf(incident)?.includes(minerAddress(miner)) ?? true);
	});
}

/** The subject of each is the slot's name. */
export function slotFaults(incidents: readonly Incident[], name: string): readonly Incident[] {
	return incidents.filter(
		({ code, nodes }) => (code === 'slot-fails' || code === 'slot-out-of-service') && nodes.includes(name),
	);
}

export function isReportedDown(incidents: readonly Incident[], { name }: Member): boolean {
	return incidents.some(({ code, subject }) => code === 'member-down' && subject === name);
}

export function concerns(incident: Incident, miner: ActorId, members: readonly Member[]): boolean {
	const named = minersOf(incident);
	if (named !== undefined) return named.includes(minerAddress(miner));
	const names = incident.code === 'member-down' ? [incident.subject] : incident.nodes;
	const involved = members.filter(({ name }) => names.includes(name));
	return involved.length === 0 || involved.some((member) => isAssigned(member, miner));
}

/** Releases before 0.4 name the miner only in the subject. */
function minersOf({ miners, subject }: Incident): readonly string[] | undefined {
	return miners ?? /^f0\d+(?=$|[ /])/.exec(subject)?.slice(0, 1);
}

/** The headlines of the incidents that are critical or that keep a member from being counted. */
export function seriousAlarms(incidents: readonly Incident[]): readonly string[] {
	return incidents
		.filter((one) => one.severity === 'critical' || (one.code !== 'member-down' && isMemberFault(one)))
		.filter(({ code, causedBy }) => code !== 'plan-does-not-fit' && causedBy === undefined)
		.map(headline);
}
