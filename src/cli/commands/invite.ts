/**
 * `roster invite` and `roster revoke`.
 *
 * With --name and --roles, `roster invite` creates a ticket, which admits one machine in one step. With only --out, it
 * writes a manual invitation: a file with the mesh key and the roster, which admits nobody until the operator runs
 * `roster add`. join.ts is the new machine's side of both.
 */

import { basename } from 'node:path';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { isLoopback } from '../../io/libp2p/connections/addresses.ts';
import { openHome } from '../../node/entry/home.ts';
import {
	createInvitation,
	encodeTicket,
	type Invitation,
	inviteText,
	readSigningKey,
	requireSignerIsMember,
	revokeInvitation,
} from '../../node/entry/roster.ts';
import { shellCommand } from '../../text/shell.ts';
import { unreachableNotes } from '../home/other-machines.ts';
import { askRoot } from '../privileges/index.ts';
import { usageError } from '../process/exit.ts';
import { type MeshState, readMesh } from '../roster/roster-edit.ts';
import { withRosterLock } from '../roster/roster-turn.ts';
import { printJson, printRemark, printResult, printText } from '../terminal/output.ts';

export interface InviteOptions extends Partial<Invitation['member']> {
	readonly home: string;
	readonly out?: string;
	readonly address?: readonly string[];
	readonly expires?: number;
	readonly json?: boolean;
}

const EXAMPLE = 'Example: poster-node roster invite --name gpu-1 --roles prover';
const NEEDS_KEY =
	'The inviting node needs a current operator.key in its home. Run this on such a machine, or create one here: poster-node roster operator add NAME --operator-key FILE';
const ROLE_FLAGS: Readonly<Record<string, string>> = { chain: ' --full-node API_INFO', storage: ' --storage DIR' };

export function rosterInvite(options: InviteOptions): Promise<void> {
	return withRosterLock(options.home, () => invite(options));
}

async function invite(options: InviteOptions): Promise<void> {
	const { home, out, address = [], json, ...ticketFlags } = options;
	const mesh = await readMesh(home);
	const nodeAddresses = (await mesh.node?.get('/status'))?.addresses ?? [];
	// A loopback address helps only on this machine, so it comes last.
	const loopbackRank = (text: string): number => Number(isLoopback(text));
	const addresses = [...address, ...nodeAddresses.toSorted((a, b) => loopbackRank(a) - loopbackRank(b))];
	if (!json) for (const note of unreachableNotes(addresses)) printRemark(note);
	const isManual = out !== undefined && Object.keys(ticketFlags).length === 0;
	if (!isManual) return createTicket(options, mesh, addresses);
	if (addresses.length === 0) {
		throw usageError(
			'the invitation needs a bootstrap address',
			'Start the node first, or give --address /ip4/…/tcp/…/p2p/<peer id>.',
		);
	}
	await askRoot('saveInvite', options, await inviteText(mesh.home, mesh.newest, addresses));
	if (json) return printJson({ file: out, rosterVersion: mesh.newest.roster.version, addresses });
	printText(`Wrote ${out}. It contains the mesh key, so transfer it securely and delete it after use.`);
	printText(`On the new machine: poster-node init --join ${shellCommand([out])} --roles prover`);
	printText(
		'Adjust the roles, and add --storage DIR or --gpus all as needed. It writes the config and prints a `roster add` command to run here.',
	);
	if (mesh.newest.roster.meshKey === undefined) return;
	printText(`On a member that missed the key rotation: poster-node start --invite ${shellCommand([out])}`);
}

/**
 * The new machine can reach this node at `fullAddresses`. The ticket has the node's peer id once, and not in each
 * address.
 */
async function createTicket(
	options: InviteOptions,
	{ home, newest: { roster }, node }: MeshState,
	fullAddresses: readonly string[],
): Promise<void> {
	const { name, roles, site = 'main', weight = 1, slots, miners = [], expires = limits.invitationMs, out } = options;
	if (name === undefined || roles === undefined) throw usageError('an invitation needs --name and --roles', EXAMPLE);
	if (roles.includes('submitter') && !roles.includes('chain')) {
		throw usageError('a submitter needs the chain role', 'Use --roles chain,submitter.');
	}
	if (expires === 0 || expires > limits.invitationMostMs)
		throw usageError('--expires is out of range', 'Use at most 30d.');
	await readSigningKey(home, roster).catch((error: unknown) => {
		if (!isPosterError(error, 'key-missing', 'key-bad')) throw error;
		throw new PosterError(error.code, error.message, { advice: NEEDS_KEY });
	});
	requireSignerIsMember(roster, roster, home.identity.id);
	// Check the file first, because creating the ticket revokes an earlier one for this name.
	if (out !== undefined) await askRoot('saveInvite', options);
	const addresses = fullAddresses.map((address) => address.replace(`/p2p/${home.identity.id}`, ''));
	const terms = {
		member: { name, site, weight, slots, roles, miners },
		expiresWallMs: Date.now() + expires,
		addresses,
	};
	const ticket = encodeTicket(await createInvitation(home, roster, terms, Date.now()));
	if (out !== undefined) await askRoot('saveInvite', options, `${ticket}\n`);
	const expiresAt = new Date(terms.expiresWallMs).toISOString().replace(/\.\d+/, '');
	if (options.json) {
		const where = { file: out ?? null, invite: out === undefined ? ticket : null };
		return printJson({ ...where, name, roles, expiresAt, rosterVersion: roster.version, addresses: fullAddresses });
	}
	// Only the ticket goes to stdout, so that a script can capture it.
	if (out === undefined) printText(ticket);
	const flags = roles.map((role) => ROLE_FLAGS[role] ?? '').join('');
	const argument = out === undefined ? 'INVITATION' : shellCommand([basename(out)]);
	const joinCommand = addresses.length > 0 ? 'init --join' : 'start --bootstrap HOST:PORT --invite';
	const instructions = [
		`${out ?? '\nThis invitation'} admits one machine as ${name} (${roles.join(', ')}) until ${expiresAt}. Keep it secret.`,
		`${node === undefined ? 'Start this node' : 'Keep this node running'}, and run this on the new machine:`,
		`  poster-node ${joinCommand} ${argument}${flags}`,
	].join('\n');
	if (out === undefined) printRemark(instructions);
	else printText(instructions);
}

export async function rosterRevoke({ home, json }: InviteOptions, name: string): Promise<void> {
	if (!(await revokeInvitation(await openHome(home), name, Date.now()))) {
		throw new PosterError('invite-missing', `this node has no open invitation for ${name}`, {
			advice: '`poster-node roster show` lists them. To remove a member, use `poster-node roster remove`.',
		});
	}
	printResult(json, { revoked: name }, () => `Revoked the invitation for ${name}.`);
}
