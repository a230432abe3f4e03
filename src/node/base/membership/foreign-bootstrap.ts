/**
 * A bootstrap address joins a mesh only from an empty home. A home that exists already has a mesh, and its node dials
 * no one else. So after `init`, `start --bootstrap` runs a second mesh, and the operator must be told.
 */
import type { Roster } from '../../../domain/roster.ts';
import { shellCommand } from '../../../text/shell.ts';
import { namedPeer } from '../config/values/peer-address.ts';
import type { Home } from '../home/home.ts';
import { isSeparated, SERVICE_HOME, startCommandFor } from '../home/location.ts';

export interface ForeignBootstrap {
	readonly reason: string;
	readonly advice: string;
}

/** Undefined if every address may lead to a member. One without a peer id may, unless this node is the only member. */
export function foreignBootstrap(
	home: Home,
	{ peers }: Roster,
	addresses: readonly string[] = [],
): ForeignBootstrap | undefined {
	const address = addresses.find((one) =>
		namedPeer(one) ? !peers.some(({ id }) => id === namedPeer(one)) : peers.every(({ id }) => id === home.identity.id),
	);
	if (address === undefined) return undefined;
	const { root } = home.paths;
	const folder = shellCommand([root]);
	const kept = `${folder}/old-mesh-${home.identity.id.slice(-8)}`;
	const sudo = root === SERVICE_HOME || isSeparated() ? 'sudo ' : '';
	// The directory itself stays, because it may be a mount point, and its owner decides which user runs the node.
	const advice = [
		'If the address is wrong or outdated, remove it. To leave this mesh and join that one, run these commands.',
		'They keep the old keys and config in a subdirectory. Add your machine flags to the last one.',
		`  ${sudo}poster-node stop --drain --home ${folder}`,
		`  ${sudo}mkdir ${kept}`,
		`  ${sudo}find ${folder}/ -mindepth 1 -maxdepth 1 ! -name 'old-mesh-*' -exec mv -t ${kept} {} +`,
		`  ${startCommandFor(root)} --home ${folder} --bootstrap ${namedPeer(address) ? address : 'ADDRESS'}`,
		...(namedPeer(address) ? [] : ['ADDRESS is the whole address that the first node prints when it starts.']),
	].join('\n');
	return { reason: `This node does not join ${address}: its home has a mesh without that member.`, advice };
}
