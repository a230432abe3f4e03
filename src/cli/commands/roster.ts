/**
 * `roster` commands. Every change starts from the newer of the running node's roster and the file. Starting from an
 * older version would silently undo later changes.
 */

import { minerAddress } from '../../codec/address.ts';
import { PosterError } from '../../domain/errors.ts';
import { type ActorId, nodeId } from '../../domain/ids.ts';
import { type Role, type Roster, withoutSender } from '../../domain/roster.ts';
import { type Home, openHome, readOperatorKey } from '../../node/base/home/home.ts';
import {
	type PeerChange,
	requireSignerIsMember,
	withChangedPeer,
	withMiner,
	withNetwork,
	withoutMiner,
	withoutPeer,
	withPeer,
	withSender,
} from '../../node/base/membership/roster-changes.ts';
import {
	loadRoster,
	type SignedRoster,
	saveRoster,
	signRoster,
	supersedes,
	verifyRoster,
} from '../../node/base/membership/roster-file.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import type { ModeRow } from '../../node/proving/modes/miner-modes.ts';
import { openInvitations } from '../../node/setup/join/invitations.ts';
import { type ControlClient, findControl } from '../control-client.ts';
import { type CommonOptions, printJson, printResult, printText } from '../output.ts';
import { renderRoster, senderText } from '../render/roster.ts';
import { describeMode } from './mode.ts';

export interface RosterAddOptions extends CommonOptions {
	readonly id: string;
	readonly name: string;
	readonly site: string;
	readonly weight: number;
	readonly slots: number;
	readonly roles: readonly Role[];
	readonly miners: readonly ActorId[];
}

export interface Known {
	readonly home: Home;
	readonly newest: SignedRoster;
	/** The running node, if there is one. */
	readonly node: ControlClient | undefined;
}

export async function rosterShow(options: CommonOptions): Promise<void> {
	const { home, newest } = await known(options.home);
	const invitations = (await openInvitations(home, Date.now())).map(({ member: { name, roles }, expiresWallMs }) => ({
		name,
		roles,
		expiresAt: new Date(expiresWallMs).toISOString(),
	}));
	const invited = invitations.map(
		({ name, roles, expiresAt }) => `Invited: ${name} (${roles.join(', ')}) until ${expiresAt}`,
	);
	printResult(
		options.json,
		{ ...newest.roster, hash: newest.hash, ...(invitations.length > 0 && { invitations }) },
		() => [renderRoster(newest.roster), ...invited].join('\n'),
	);
}

export async function rosterAdd(options: RosterAddOptions): Promise<void> {
	const { id, name, site, weight, slots, roles, miners } = options;
	const peer = { id: nodeId(id), name, site, weight, slots, roles, miners };
	await change(options, (roster) => withPeer(roster, peer), `added ${name} (${id})`);
}

export async function rosterSet(options: CommonOptions & PeerChange, idOrName: string): Promise<void> {
	const { home: _, json: __, ...peerChange } = options;
	const names = Object.keys(peerChange);
	if (names.length === 0) {
		throw new PosterError('usage', 'no option to change was given', {
			advice: `Example: poster-node roster set ${idOrName} --slots 2`,
		});
	}
	await change(
		options,
		(roster) => withChangedPeer(roster, idOrName, peerChange),
		`changed ${names.join(', ')} of ${idOrName}`,
	);
}

export async function rosterRemove(options: CommonOptions, idOrName: string): Promise<void> {
	await change(options, (roster) => withoutPeer(roster, idOrName), `removed ${idOrName}`);
}

export async function rosterMinerAdd(
	options: CommonOptions & { readonly sender?: string },
	miner: ActorId,
): Promise<void> {
	const { sender = withoutSender(miner).sender } = options;
	const what = `added ${minerAddress(miner)}, which ${senderText({ miner, sender })}`;
	await change(options, (roster) => withMiner(roster, { miner, sender }), what);
}

export async function rosterMinerSender(options: CommonOptions, miner: ActorId, sender: string): Promise<void> {
	const what = `${minerAddress(miner)} sends from ${sender}`;
	await change(options, (roster) => withSender(roster, { miner, sender }), what);
	if (options.json) return;
	// A miner without a sender was in shadow mode by default, so its first sender can make it active.
	const node = await findControl(options.home);
	const modes = await node?.get<{ miners: readonly ModeRow[] }>('/modes').catch(() => undefined);
	const row = modes?.miners.find((each) => each.miner === minerAddress(miner));
	printText(row ? describeMode(row) : 'The miner is active unless you have set another mode with `poster-node mode`.');
}

export async function rosterMinerRemove(options: CommonOptions, miner: ActorId): Promise<void> {
	await change(options, (roster) => withoutMiner(roster, miner), `removed ${minerAddress(miner)}`);
}

export async function rosterNetwork(options: CommonOptions, network: string): Promise<void> {
	await change(
		options,
		(roster) => withNetwork(roster, network),
		`the network is now ${network}; every node exits and must be restarted`,
	);
}

async function change(options: CommonOptions, evolve: (roster: Roster) => Roster, what: string): Promise<void> {
	const { home, newest, node } = await known(options.home);
	const operator = await readOperatorKey(home);
	const changed = evolve(newest.roster);
	requireSignerIsMember(newest.roster, changed, home.identity.id);
	const next = signRoster(changed, operator);
	// Send it to the node first. The node rejects an outdated roster, and then the file must not change either.
	if (node !== undefined) await node.post('/roster', next.bytes);
	await saveRoster(home, next);
	const { version } = next.roster;
	if (options.json) return printJson({ version, hash: next.hash, spread: node !== undefined });
	printText(`Roster version ${version}: ${what}.`);
	const moves = next.roster.network !== newest.roster.network;
	printText(
		node !== undefined && moves
			? 'Peers receive it after this node restarts.'
			: await propagationText(node, newest.roster),
	);
}

/** Describes how the new roster reaches peers. `before` excludes a member that this change added. */
export async function propagationText(node: Pick<ControlClient, 'get'> | undefined, before: Roster): Promise<string> {
	if (node === undefined) return 'Roster saved. Peers receive it after this node starts.';
	const { id, members, connected } = await node.get<StatusReport>('/status');
	const wasAlone = before.peers.every((peer) => peer.id === id);
	if (wasAlone || members === 0 || connected > 0) return 'The running node is publishing it.';
	return 'Roster saved. No peer is connected; peers receive it when they connect, unless they have removed this node.';
}

export async function known(root: string): Promise<Known> {
	const home = await openHome(root);
	const file = await loadRoster(home);
	const node = await findControl(root);
	if (node === undefined) return { home, newest: file, node };
	const answer = await node.get<{ file: string }>('/roster');
	const live = verifyRoster(Buffer.from(answer.file, 'base64'), home.operatorId, home.identity, 'the running node');
	return { home, newest: supersedes(file, live) ? file : live, node };
}
