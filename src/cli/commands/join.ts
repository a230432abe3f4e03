/**
 * Joins a mesh with an invitation, for `init --join` and `start --invite`. There are two kinds:
 * - A `Ticket` has a `guestKey`, with which this machine calls the inviting node. That node adds it to the roster at
 *   once.
 * - An `Invite` is a manual invitation: a file with the mesh key and a roster. This machine creates its home without
 *   contacting anyone, and prints a `roster add` command for the operator.
 *
 * join-by-address.ts joins without an invitation.
 */

import { type MeshKey, meshKeyId, meshKeyOf } from '../../codec/mesh/mesh-key.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { Role } from '../../domain/roster.ts';
import { Ed25519Identity } from '../../io/identity/ed25519.ts';
import { createClock } from '../../io/observe/clock.ts';
import { addressFile, configuredRoles, loadConfig } from '../../node/entry/config.ts';
import {
	createHome,
	type Home,
	type HomePaths,
	homeFlag,
	homePaths,
	isCurrentKey,
	lockHome,
	openHome,
	pendingIdentity,
	readKeyring,
	readSmallFile,
	requireNewHome,
	saveMeshKey,
	writeFileAtomic,
} from '../../node/entry/home.ts';
import {
	type Invite,
	loadRoster,
	ownEntry,
	type SignedRoster,
	saveRoster,
	supersedes,
	type Ticket,
	ticketDigest,
} from '../../node/entry/roster.ts';
import {
	draftConfig,
	joinsBesideMiner,
	readInviteArgument,
	redeem,
	type Survey,
	surveyMachine,
	surveyMiner,
} from '../../node/entry/setup.ts';
import { shellCommand } from '../../text/shell.ts';
import { hasOwnConfig, hostName, isManualSetup, writeConfig } from '../home/new-home.ts';
import {
	addRoster,
	checkMachine,
	createMember,
	flagRoles,
	type JoinOptions,
	type JoinReport,
	rosterSlots,
} from '../home/new-member.ts';
import { waitForStoppingNode } from '../home/stopping-node.ts';
import { asOwner, becomeOwner } from '../privileges/index.ts';
import { usageError } from '../process/exit.ts';
import { renderChoices } from '../render/choices.ts';
import { printRemark } from '../terminal/output.ts';

export async function joinMesh(options: JoinOptions, fileOrText: string, signal: AbortSignal): Promise<JoinReport> {
	await requireNewHome(options.home);
	const invitation = await readInviteArgument(fileOrText);
	const file = homePaths(options.home).config;
	if (!('guestKey' in invitation)) {
		const flags = { ...options, discover: !isManualSetup(options) };
		return joinManually(options, invitation, await surveyMachine(flags, process.env, file));
	}
	// An operator may run one command line with `--gpus all` on every machine. It must not fail on those that are no
	// provers and have no GPU.
	const ignoresGpus = options.gpus === 'all' && !invitation.roles.includes('prover');
	const flags = { ...options, roles: invitation.roles, ...(ignoresGpus && { gpus: [] }) };
	const survey = await surveyMachine(flags, process.env, file);
	if (options.name !== undefined || options.roles !== undefined) {
		throw usageError('this invitation fixes the name and the roles', 'Omit --name and --roles.');
	}
	if (ignoresGpus) survey.findings.notes.push('--gpus is not taken, because the invitation has no prover role.');
	if (invitation.roles.includes('storage')) await surveyMiner(survey);
	return joinWithTicket(options, invitation, survey, signal);
}

/**
 * Handles --invite for a home that exists. A service repeats its command line at every start, so the invitation that
 * created the home is ignored, as is a deleted file. A new invitation readmits a removed node, and a manual one
 * gives the current mesh key to a member that missed a rotation.
 */
export async function rejoinMesh(options: JoinOptions, fileOrText: string, signal: AbortSignal): Promise<void> {
	const invitation = await readInviteArgument(fileOrText).catch((error: unknown) => {
		if (!isPosterError(error, 'invite-missing')) throw error;
	});
	await becomeOwner();
	await waitForStoppingNode(options.home, signal);
	const home = await openHome(options.home);
	const { paths, identity } = home;
	if (invitation === undefined) return;
	const homeBelongsTo = (what: string): PosterError =>
		new PosterError('home-exists', `${paths.root} already belongs to ${what}`, {
			advice: 'Choose another --home for the new node, or omit --invite to start the existing one.',
		});
	const isManual = !('guestKey' in invitation);
	if (!isManual) {
		const usedTicketDigest = await readSmallFile(paths.joined, limits.keyFileBytes);
		if (usedTicketDigest?.toString() === ticketDigest(invitation)) return;
	}
	const isKnownKey = (await readKeyring(home)).some((key) => meshKeyId(key) === meshKeyId(invitation));
	if (!isKnownKey && invitation.operator !== home.operatorId) throw homeBelongsTo('another mesh');
	if (isManual) return adoptMeshKey(home, invitation, invitation.roster, invitation.addresses);
	// This ticket was created before a key rotation that the node has followed, so it is outdated.
	if ((invitation.keyGeneration ?? 0) < (home.keyGeneration ?? 0)) return;
	if (invitation.host === identity.id) throw homeBelongsTo('the node that created the invitation');
	const slots = rosterSlots(await loadConfig(options.config ?? paths.config), invitation.roles);
	const { bootstrap = [] } = options;
	const request = { identity, slots, bootstrap, clock: createClock(), signal };
	const { roster } = await redeem(invitation, request).catch((error: unknown) => {
		const isAlreadyMember = isPosterError(error, 'roster-duplicate') && error.message.includes(identity.id);
		throw isAlreadyMember ? homeBelongsTo('another member') : error;
	});
	await saveRoster(home, roster);
	await adoptMeshKey(home, invitation, roster, []);
	await rememberTicket(paths, invitation, bootstrap);
}

/** Adopts an invitation's mesh key if the newest known roster names it. Rejects `not-in-roster` or `home-in-use`. */
async function adoptMeshKey(
	home: Home,
	key: MeshKey,
	offered: SignedRoster,
	addresses: readonly string[],
): Promise<void> {
	if (key.keyGeneration === undefined || meshKeyId(key) === meshKeyId(home)) return;
	const lock = await lockHome(home.paths.lock);
	try {
		const saved = await loadRoster(home);
		const newest = supersedes(offered, saved) ? offered : saved;
		if (!isCurrentKey(key, newest.roster)) return;
		// Throws if this node has been removed.
		ownEntry(newest.roster, home.identity.id);
		// The members may have moved while this node was away.
		if (addresses.length > 0) await addressFile(home.paths.addresses).write(addresses);
		await saveRoster(home, newest);
		// Written last, so that an interrupted run is repeated.
		await saveMeshKey(home, key);
		printRemark(`Took mesh key generation ${key.keyGeneration} from the invitation.`);
	} finally {
		await lock.release();
	}
}

async function joinWithTicket(
	options: JoinOptions,
	ticket: Ticket,
	survey: Survey,
	signal: AbortSignal,
): Promise<JoinReport> {
	const paths = homePaths(options.home);
	const { bootstrap = [] } = options;
	const machine = await checkMachine(options, survey, ticket.roles);
	const identity = await asOwner(() => pendingIdentity(paths));
	const welcome = await redeem(ticket, { identity, slots: machine.slots, bootstrap, clock: createClock(), signal });
	const report = await createMember(options, machine, identity, { ...welcome, ...meshKeyOf(ticket) });
	await rememberTicket(paths, ticket, bootstrap);
	return report;
}

async function joinManually(options: JoinOptions, invite: Invite, survey: Survey): Promise<JoinReport> {
	const paths = homePaths(options.home);
	const { roster } = invite.roster;
	addRoster(survey, roster);
	// With a shared config or --discover, the draft chooses the roles. Otherwise flags such as --storage imply them.
	const impliedRoles = options.confDir === undefined && !options.discover ? flagRoles(options) : undefined;
	const wanted = options.roles ?? impliedRoles;
	const draft = await draftConfig(survey, {
		file: paths.config,
		roles: wanted,
		miners: roster.miners,
		isLowPriority: joinsBesideMiner(survey),
	});
	if (joinsBesideMiner(survey)) survey.findings.drop('prover');
	const configured = wanted ?? configuredRoles(draft.config);
	const roles: readonly Role[] = configured.length === 0 ? ['prover'] : configured;
	const needsRole = configured.length === 0 && !hasOwnConfig(paths.config);
	const { chosen, notes } = await writeConfig(paths.config, draft, roster, survey);
	if (needsRole) notes.push(`This node has no role yet. A section in ${paths.config} enables each role.`);
	const identity = Ed25519Identity.generate();
	const { operator } = invite;
	const home = await createHome(paths.root, { identity, ...meshKeyOf(invite), operator: { id: operator } });
	await saveRoster(home, invite.roster);
	await addressFile(paths.addresses).write(invite.addresses);
	const { name = hostName(), site = 'main' } = options;
	const rosterAdd = `poster-node roster add --id ${identity.id} --name ${name} --site ${site} --roles ${roles.join()} --slots ${rosterSlots(draft.config, roles)}`;
	const text = [
		`Initialized ${paths.root} for a node that joins the mesh on ${roster.network}.`,
		renderChoices(chosen, notes),
		...(needsRole
			? [`\nTo make it a CPU prover, run this here:\n\n  echo '[prover]' >> ${shellCommand([paths.config])}`]
			: []),
		`\nRun this on the operator's machine:\n\n  ${rosterAdd}\n`,
		`If this machine lacks the proof parameters, run \`poster-node params fetch${homeFlag(paths.root)}\`. The node works once the roster lists it.`,
	].join('\n');
	return { home: paths.root, id: identity.id, operator, name, roles, rosterAdd, chosen, notes, text };
}

/** Saves the addresses for the next start, and the digest by which `rejoinMesh` recognizes this ticket. */
async function rememberTicket(paths: HomePaths, ticket: Ticket, bootstrap: readonly string[]): Promise<void> {
	const hosts = ticket.addresses.map((address) =>
		address.includes('/p2p/') ? address : `${address}/p2p/${ticket.host}`,
	);
	await addressFile(paths.addresses).write([...bootstrap, ...hosts]);
	await writeFileAtomic(paths.joined, ticketDigest(ticket), 0o600);
}
