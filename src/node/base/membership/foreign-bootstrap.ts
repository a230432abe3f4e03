/**
 * A bootstrap address joins a mesh only from an empty home. A home that exists already has a mesh, and its node dials
 * no one else. So after `init`, `start --bootstrap` runs a second mesh, and the operator must be told.
 */
import type { Diagnosis } from '../../../domain/monitoring/alarms.ts';
import type { Roster } from '../../../domain/roster.ts';
import { shellCommand } from '../../../text/shell.ts';
import { namedPeer } from '../config/values/peer-address.ts';
import type { Home } from '../home/home.ts';
import { isSeparated, SERVICE_HOME, startCommandFor } from '../home/location.ts';

/**
 * Undefined if any address may lead to a member, because the others are then only outdated. An address without a peer id
 * may lead to any member but this node.
 */
export function foreignBootstrap(home: Home, roster: Roster, addresses: readonly string[] = []): Diagnosis | undefined {
	const mayBeMember = (address: string): boolean => {
		const peer = namedPeer(address);
		return roster.peers.some(({ id }) => (peer === undefined ? id !== home.identity.id : id === peer));
	};
	const [address] = addresses;
	if (address === undefined || addresses.some(mayBeMember)) return undefined;
	const { root } = home.paths;
	const folder = shellCommand([root]);
	const oldMeshFolder = `${folder}/old-mesh-${home.identity.id.slice(-8)}`;
	const sudo = root === SERVICE_HOME || isSeparated() ? 'sudo ' : '';
	// Root must not move the files, because the home's owner could put a link to /etc in the place of the subdirectory.
	// `find` fails in a working directory that its user cannot enter.
	const asOwner = sudo && `sudo -u '#${process.getuid?.()}' env -C / `;
	// The directory itself stays, because it may be a mount point, and its owner decides which user runs the node.
	const advice = [
		'If the address is wrong or outdated, remove it. To leave this mesh and join that one, run these commands.',
		'They keep the old keys and config in a subdirectory. Add your machine flags to the last one.',
		`  ${sudo}poster-node stop --drain --home ${folder}`,
		`  ${asOwner}mkdir ${oldMeshFolder}`,
		`  ${asOwner}find ${folder}/ -mindepth 1 -maxdepth 1 ! -name 'old-mesh-*' -exec mv -t ${oldMeshFolder} {} +`,
		`  ${startCommandFor(root)} --home ${folder} --bootstrap ${namedPeer(address) ? address : 'ADDRESS'}`,
		...(namedPeer(address) ? [] : ['ADDRESS is the whole address that the first node prints when it starts.']),
	].join('\n');
	return { reason: `This node does not join ${address}: its home has a mesh without that member.`, advice };
}
