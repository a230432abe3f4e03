/** The members' adapters and full nodes with their state, for `status` and the dashboard. */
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
	/** The code of the alarm that makes it `failing`. */
	readonly alarm: string | null;
}

export interface AdapterRow
	extends Connection,
		Omit<NonNullable<Profile['adapters']>[number], 'miners' | 'connecting'> {
	/** Null means any miner that the roster assigns to the node. */
	readonly miners: readonly string[] | null;
}

/** Members before release 0.6 publish neither list. */
export interface Connections {
	readonly adapters: readonly AdapterRow[];
	readonly fullNodes: readonly (Connection & { readonly url: string })[];
}

export function connectionsOf(members: readonly Member[], incidents: readonly Incident[]): Connections {
	const stateOf = ({ name: node, state }: Member, subject: string, codes: readonly string[] = []): Connection => {
		if (state === 'down') return { node, state: 'node-down', alarm: null };
		const incident =
			incidents.find((one) => one.subject === subject && one.nodes.includes(node)) ??
			incidents.find((one) => one.subject === node && codes.includes(one.code));
		return { node, state: incident === undefined ? 'ready' : 'failing', alarm: incident?.code ?? null };
	};
	const byName = members.toSorted((a, b) => compareNames(a.name, b.name));
	return {
		adapters: byName.flatMap((member) =>
			(member.profile?.adapters ?? []).map(({ connecting, ...adapter }): AdapterRow => {
				const connection = stateOf(member, adapter.name);
				return {
					...connection,
					...(connecting && connection.state === 'ready' && { state: 'connecting' }),
					...adapter,
					miners: adapter.miners?.map((id) => minerAddress(actorId(id))) ?? null,
				};
			}),
		),
		fullNodes: byName.flatMap((member) =>
			(member.profile?.fullNodes ?? []).map((url) => ({
				...stateOf(member, url, ['chain-lost', 'chain-stalled']),
				url,
			})),
		),
	};
}
