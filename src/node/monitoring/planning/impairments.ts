/** A member that is up cannot stand in for another while an alarm stops it from doing the work. */
import { minerAddress } from '../../../codec/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Role } from '../../../domain/roster.ts';
import { headline, type Incident, type ReportedAlarm } from '../alerts/incident.ts';

const STOPPED_ROLES: ReadonlyMap<string, readonly Role[]> = new Map<ReportedAlarm['code'], readonly Role[]>([
	['chain-lost', ['chain', 'submitter']],
	['chain-permission', ['submitter']],
	['chain-stalled', ['chain', 'submitter']],
	['miner-unread', ['chain', 'submitter']],
	['sender-refused', ['submitter']],
	['store-stalled', ['chain', 'submitter', 'prover']],
	['verifier-unavailable', ['submitter', 'prover']],
]);

export function isImpaired(incidents: readonly Incident[], name: string, role: Role, miner?: ActorId): boolean {
	return incidents.some(({ code, subject, nodes }) => {
		if (!STOPPED_ROLES.get(code)?.includes(role)) return false;
		// Other members repeat this alarm, so only its subject names the stalled one.
		if (code === 'chain-stalled') return subject === name;
		const isForOneMiner = miner !== undefined && (code === 'miner-unread' || code === 'sender-refused');
		return nodes.includes(name) && (!isForOneMiner || subject === minerAddress(miner));
	});
}

/** The headlines of the incidents that are critical or that impair a member. */
export function seriousAlarms(incidents: readonly Incident[]): readonly string[] {
	return incidents.filter(({ code, severity }) => severity === 'critical' || STOPPED_ROLES.has(code)).map(headline);
}
