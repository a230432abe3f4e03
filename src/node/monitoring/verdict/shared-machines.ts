/**
 * Names the member whose machine also had a failed storage path, full node or miner software, so that the outage of that
 * machine is one notification.
 *
 * Example: store-1 loses power, and main reports that its mount /mnt/b hangs. That incident gets
 * `servedBy: 'store-1'`, and causes.ts puts it under the `member-down` of store-1.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { joinFixes } from '../../../text/fix.ts';
import type { Delays } from '../alarms/delays.ts';
import { overlap } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import { Machines } from '../observations/members/machines.ts';
import type { Situation } from './path/situation.ts';
import { type Absence, machineOf } from './planning/absence.ts';

/** The components whose servers can run on a member's machine, in the order in which they must be started. */
const HOSTED: readonly Incident['component'][] = [
	'caller-full-node',
	'full-node',
	'caller-process',
	'adapter',
	'winning-adapter',
];

/** Returns all incidents. Those that a dead member's machine explains get `servedBy`. */
export function withSharedMachines(situation: Situation, { togetherMs }: Delays): readonly Incident[] {
	const incidents = withPathServers(situation);
	const failures = HOSTED.flatMap((wanted) => incidents.filter(({ component }) => component === wanted));
	const replacements = new Map<Incident, Incident>();
	for (const outage of incidents.filter(({ code }) => code === 'member-down')) {
		const member = situation.members.find(({ name }) => name === outage.node);
		// A program that fails much earlier or later than the member did not stop with its machine.
		const simultaneous = failures.filter((one) => Math.abs(one.sinceWallMs - outage.sinceWallMs) <= togetherMs);
		if (member === undefined || simultaneous.length === 0) continue;
		const machine = machineOf(situation, member);
		const hosted = simultaneous.filter((one) => isLostWith(machine, one, situation));
		for (const one of hosted) replacements.set(one, { ...one, servedBy: member.name });
		// A notification gives only the fix of its cause, and the programs may not start at boot.
		const fixes = hosted.flatMap(({ code, fix }) => (code === 'miner-software-down' ? fix : []));
		if (fixes.length > 0) replacements.set(outage, { ...outage, fix: joinFixes(outage.fix, ...new Set(fixes)) });
	}
	return incidents.map((one) => replacements.get(one) ?? one);
}

function isLostWith(machine: Absence, incident: Incident, { miners }: Situation): boolean {
	const { component, nodes } = incident;
	if (component === 'full-node') return machine.withoutFullNode.some(({ name }) => nodes.includes(name));
	const losses = miners.filter((miner) => overlap(incident.miners, [minerAddress(miner)])).map(machine.software);
	return losses.some((loss) => (component === 'caller-full-node' ? loss.losesFullNode : loss.losesAllProvers));
}

/** Sets `servedBy` on each failed storage path that another member's machine exports. */
function withPathServers({ incidents, members, summaries }: Situation): readonly Incident[] {
	const hasFault = (wanted: Incident['component']): boolean => incidents.some(({ component }) => component === wanted);
	if (!hasFault('member') || !hasFault('path')) return incidents;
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
