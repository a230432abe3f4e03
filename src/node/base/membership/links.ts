/** Tells the network who the members are, which of them are neighbours, and where the others can be dialled. */
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import { ADDRESSES_VALUE, isLargeMesh, neighboursOf } from '../../../domain/neighbours.ts';
import type { MeshMember } from '../../../ports/mesh.ts';
import type { ValueType } from '../messaging/shared-values.ts';
import type { Needs } from '../node-base.ts';
import type { RosterKeeper } from './roster-keeper.ts';

/** Peer exchange shows only a peer's connections, so the members of a large mesh publish their multiaddrs. */
const ADDRESSES: ValueType<readonly string[]> = {
	name: ADDRESSES_VALUE,
	schema: z.array(z.string()).readonly(),
	epochs: limits.operationsEpochs,
	renew: true,
};

export function followMembers(
	{ core, mesh, roster, tasks, values }: Needs<'core' | 'mesh' | 'roster' | 'tasks' | 'values'>,
	keeper: Pick<RosterKeeper, 'onChange'>,
): void {
	let applied: readonly unknown[] = [];
	const apply = (): void => {
		const { peers } = roster();
		const published = new Map(values.list(ADDRESSES).map(({ author, value }) => [author, value]));
		const inputs = [peers, published.size, ...peers.map(({ id }) => values.ofRunning(ADDRESSES, id))];
		if (inputs.length === applied.length && inputs.every((input, index) => input === applied[index])) return;
		applied = inputs;
		const neighbours = neighboursOf(core.self, peers);
		const others = peers.filter(({ id }) => id !== core.self);
		mesh.setMembers(
			others.map(({ id }): MeshMember => {
				const link = values.ofRunning(ADDRESSES, id) ? 'on-demand' : 'kept';
				return { id, addresses: published.get(id) ?? [], link: neighbours.has(id) ? 'neighbour' : link };
			}),
		);
	};
	keeper.onChange(apply);
	tasks.onChange('addresses', limits.operationsPollMs, () => {
		// Before its first sync, the node may not listen yet.
		if (isLargeMesh(roster().peers) && core.hasSynced(false))
			values.publish(ADDRESSES, '', mesh.addresses().slice(0, limits.peerAddresses));
		apply();
	});
}
