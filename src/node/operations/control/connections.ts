/**
 * The members' adapters and full nodes with their state, for `status` and the dashboard. Each member lists its
 * connections in its profile. One counts as failing while an open incident is about it.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { actorId } from '../../../domain/ids.ts';
import { compareNames } from '../../../text/format.ts';
import type { Incident } from '../../monitoring/alarms/incident.ts';
import type { Member } from '../../monitoring/observations/members/members.ts';
import type { Profile } from '../../monitoring/observations/members/profile.ts';

export interface Connection {
	/** The member that has the connection. */
	readonly node: string;
	readonly state: 'ready' | 'connecting' | 'failing' | 'node-down';
	/** Set with `node-down` if `stop --drain` has stopped the node. */
	readonly drained?: true;
	/** The code of the alarm that makes it `failing`. */
	readonly alarm: string | null;
}

export interface AdapterRow
	extends Connection,
		Omit<NonNullable<Profile['adapters']>[number], 'miners' | 'connecting'> {
	/** Null means any miner that the roster assigns to the node. */
	readonly miners: readonly string[] | null;
}

export interface Connections {
	readonly adapters: readonly AdapterRow[];
	readonly fullNodes: readonly (Connection & { readonly url: string })[];
}

export function connectionsOf(members: readonly Member[], listed: readonly Incident[]): Connections {
	// A fault that comes and goes stays listed while the connection works.
	const incidents = listed.filter(({ isPaused }) => !isPaused);
	// An incident's subject is the adapter's name or the full node's URL. But those with `memberCodes` name only the
	// member, and concern all of its connections of that kind.
	const stateOf = (
		{ name: node, state, profile }: Member,
		subject: string,
		memberCodes: readonly string[] = [],
	): Connection => {
		if (state === 'down') return { node, state: 'node-down', alarm: null, ...(profile?.draining && { drained: true }) };
		const incident =
			incidents.find((one) => one.subject === subject && one.nodes.includes(node)) ??
			incidents.find((one) => one.subject === node && memberCodes.includes(one.code));
		return { node, state: incident === undefined ? 'ready' : 'failing', alarm: incident?.code ?? null };
	};
	const adaptersOf = (member: Member): AdapterRow[] =>
		(member.profile?.adapters ?? []).map(({ connecting, ...adapter }) => {
			const connection = stateOf(member, adapter.name);
			const state = connecting && connection.state === 'ready' ? 'connecting' : connection.state;
			const miners = adapter.miners?.map((id) => minerAddress(actorId(id))) ?? null;
			return { ...connection, state, ...adapter, miners };
		});
	const fullNodesOf = (member: Member): Connections['fullNodes'] =>
		(member.profile?.fullNodes ?? []).map((url) => ({ ...stateOf(member, url, ['chain-lost', 'chain-stalled']), url }));
	const byName = members.toSorted((a, b) => compareNames(a.name, b.name));
	return { adapters: byName.flatMap(adaptersOf), fullNodes: byName.flatMap(fullNodesOf) };
}
