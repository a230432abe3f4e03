/** The `roster` commands for members and the network. */

import { nodeId } from '../../domain/ids.ts';
import type { RosterPeer } from '../../domain/roster.ts';
import {
	isOutdated,
	openInvitations,
	type PeerChange,
	withChangedPeer,
	withNetwork,
	withoutPeer,
	withPeer,
} from '../../node/entry/roster.ts';
import { usageError } from '../process/exit.ts';
import { renderOperatorKeys, renderRoster } from '../render/roster.ts';
import type { SigningOptions } from '../roster/operator.ts';
import { changeRoster, readMesh } from '../roster/roster-edit.ts';
import { type CommonOptions, printResult, printText } from '../terminal/output.ts';
import { keyRows } from './roster-operator.ts';
import { meshKeyLines, meshKeyStatus } from './rotate-key.ts';

export interface RosterAddOptions extends SigningOptions, Omit<RosterPeer, 'id'> {
	readonly id: string;
}

export async function rosterShow(options: CommonOptions): Promise<void> {
	const mesh = await readMesh(options.home);
	const { home, newest } = mesh;
	const operators = await keyRows(mesh);
	const rotation = await meshKeyStatus(mesh);
	const open = (await openInvitations(home, Date.now())).filter((invitation) => !isOutdated(invitation, newest.roster));
	const invitations = open.map(({ member: { name, roles }, expiresWallMs }) => ({
		name,
		roles,
		expiresAt: new Date(expiresWallMs).toISOString(),
	}));
	const invited = invitations.map(
		({ name, roles, expiresAt }) => `Invited: ${name} (${roles.join(', ')}) until ${expiresAt}`,
	);
	printResult(
		options.json,
		{
			...newest.roster,
			hash: newest.hash,
			operators,
			...(rotation && { rotation }),
			...(invitations.length > 0 && { invitations }),
		},
		() =>
			[
				renderRoster(newest.roster),
				...invited,
				'',
				renderOperatorKeys(operators),
				...(rotation ? ['', ...meshKeyLines(rotation)] : []),
			].join('\n'),
	);
}

export async function rosterAdd(options: RosterAddOptions): Promise<void> {
	const { id, name, site, weight, slots, roles, miners } = options;
	const peer = { id: nodeId(id), name, site, weight, slots, roles, miners };
	await changeRoster(options, (roster) => withPeer(roster, peer), `added ${name} (${id})`);
}

export async function rosterSet(options: SigningOptions & PeerChange, idOrName: string): Promise<void> {
	const { home: _home, json: _json, operatorKey: _operatorKey, force: _force, ...peerChange } = options;
	// For the message, `addRoles` becomes "roles".
	const names = Object.keys(peerChange).map((key) => key.replace(/^add/, '').toLowerCase());
	if (names.length === 0) {
		throw usageError('no option to change was given', `Example: poster-node roster set ${idOrName} --slots 2`);
	}
	await changeRoster(
		options,
		(roster) => withChangedPeer(roster, idOrName, peerChange),
		`changed ${names.join(', ')} of ${idOrName}`,
	);
}

export async function rosterRemove(options: SigningOptions, idOrName: string): Promise<void> {
	await changeRoster(options, (roster) => withoutPeer(roster, idOrName), `removed ${idOrName}`);
	if (!options.json) printText('Each member refuses it once it has this roster. Stop its node, if that still runs.');
}

export async function rosterNetwork(options: SigningOptions, network: string): Promise<void> {
	await changeRoster(
		options,
		(roster) => withNetwork(roster, network),
		`the network is now ${network}; every node exits and must be restarted`,
	);
}
