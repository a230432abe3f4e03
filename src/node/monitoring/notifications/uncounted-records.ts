/**
 * Completes the receipts and acks that a release before 0.8 has stored. They have no harm (harm.ts), and name only the
 * first of their incidents. The rest cannot be decoded, so it is rebuilt once from the incidents that are open after
 * the upgrade, and then stored.
 */
import { explain } from '../alarms/causes.ts';
import { isLossEvent } from '../alarms/faults.ts';
import { alikeIn, type Group, groupsOf, sectorsOf } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { assign } from './assign.ts';
import { Harms, mentions } from './harm.ts';
import { bodyOf, coverageOf, type Receipt, type ReceiptBody, wasSent } from './receipts.ts';
import type { Silence } from './silence-record.ts';

/** Returns the completed receipts. A receipt waits until one of its incidents is open. */
export function completeReceipts(receipts: readonly Receipt[], incidents: readonly Incident[]): ReceiptBody[] {
	const sent = receipts.filter(wasSent);
	const uncounted = sent.filter(({ harm }) => harm === undefined).map(bodyOf);
	if (uncounted.length === 0) return [];
	const harms = new Harms(incidents);
	const groups = assign(incidents, sent.map(bodyOf).map(coverageOf), harms);
	return uncounted.flatMap((receipt) => {
		const { id } = receipt.incident;
		const group = incidents.filter((one) => mentions(coverageOf(receipt), one) || groups.get(id)?.includes(one));
		const joined = group.map((one) => one.id).filter((other) => other !== id);
		return group.length === 0 ? [] : [{ ...receipt, joined, harm: harms.of(group) }];
	});
}

/**
 * The group that an ack was typed for. After the upgrade's restart, separate faults seem to have begun together, and a
 * new one could slip in. So an incident joins only if it is older than the ack, or if it counts sectors and the group
 * stays within the number that the ack has stored.
 */
export function ackedGroup(
	{ id, incident, changedWallMs }: Silence,
	{ incidents, delays }: Pick<MeshStatus, 'incidents' | 'delays'>,
): Group | undefined {
	if (incident === undefined) return undefined;
	const mayBelong = (one: Incident): boolean =>
		one.id === id || one.sinceWallMs <= changedWallMs || sectorsOf([one]) > 0;
	const candidates = incidents
		.filter((one) => !isLossEvent(one) && mayBelong(one))
		.map(({ silenced: _silenced, ...one }) => one);
	const group = groupsOf(explain(candidates, delays)).find((one) => alikeIn(one).some((alike) => alike.id === id));
	if (group === undefined) return undefined;
	const hasGrown = sectorsOf([group.cause, ...group.consequences]) > (incident.count ?? 0);
	return hasGrown ? undefined : group;
}
