/**
 * Names the member whose machine serves a failed storage path, so that the outage of that machine is one notification.
 *
 * Example: store-1 loses power, and main reports that its mount /mnt/b hangs. That incident gets
 * `servedBy: 'store-1'`, and causes.ts puts it under the `member-down` of store-1.
 */
import type { Incident } from '../alarms/incident.ts';
import { Machines } from '../observations/members/machines.ts';
import type { Situation } from './path/situation.ts';

export function withPathServers({ incidents, members, summaries }: Situation): readonly Incident[] {
	const has = (wanted: Incident['component']): boolean => incidents.some(({ component }) => component === wanted);
	if (!has('member') || !has('path')) return incidents;
	const machines = new Machines(members);
	const mounts = summaries.flatMap(({ paths }) => paths.filter(({ servedBy }) => servedBy !== undefined));
	const servers = new Map(mounts.map(({ node, path, servedBy }) => [`${node}:${path}`, servedBy]));
	return incidents.map((incident) => {
		const { component, node, path } = incident;
		if (component !== 'path' || node === undefined || path === undefined) return incident;
		// Proxy storage reports the URL of a machine of the miner software as its path.
		const servedBy = path.startsWith('/') ? servers.get(`${node}:${path}`) : machines.membersAt(path, node)[0];
		return servedBy === undefined ? incident : { ...incident, servedBy };
	});
}
