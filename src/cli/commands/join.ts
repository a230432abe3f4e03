/** Creates a home from an invitation, for `start --invite` and `init --join`. */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { Ed25519Identity } from '../../adapters/identity/ed25519.ts';
import { createClock } from '../../adapters/observe/clock.ts';
import { type MeshKey, meshKeyId, meshKeyOf } from '../../codec/mesh/mesh-key.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { hasSender, type Role, type Roster } from '../../domain/roster.ts';
import { addressFile, type Config, configuredRoles, loadConfig } from '../../node/entry/config.ts';
import {
	createHome,
	type Home,
	type HomePaths,
	homePaths,
	isCurrentKey,
	lockHome,
	MESH_SOURCE,
	makeFolder,
	openHome,
	pendingIdentity,
	readKeyring,
	readSmallFile,
	requireNewHome,
	saveMeshKey,
	servedMiners,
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
	type Draft,
	draftConfig,
	MAX_SLOTS,
	readInviteArgument,
	redeem,
	type Survey,
	surveyMachine,
	surveyMiner,
	type Welcome,
} from '../../node/entry/setup.ts';
import { shellCommand } from '../../text/shell.ts';
import { usageError } from '../exit.ts';
import { homeFlag } from '../home-flag.ts';
import { hasOwnConfig, hostName, isManualSetup, type NewHomeOptions, writeConfig } from '../new-home.ts';
import { printRemark } from '../output.ts';
import { type Choice, renderChoices } from '../render/choices.ts';

export interface JoinOptions extends NewHomeOptions {
	readonly bootstrap?: readonly string[];
	/** A config outside the home. */
	readonly config?: string;
}

export interface JoinReport {
	readonly home: string;
	readonly id: string;
	readonly operator: string;
	readonly name: string;
	readonly roles: readonly Role[];
	/** The command that the operator still has to run. Null after a one-step invitation. */
	readonly rosterAdd: string | null;
	readonly chosen: readonly Choice[];
	readonly notes: readonly string[];
	/** The report for a terminal. */
	readonly text: string;
}

export async function joinMesh(options: JoinOptions, fileOrText: string, signal: AbortSignal): Promise<JoinReport> {
	await requireNewHome(options.home);
	const invitation = await readInviteArgument(fileOrText);
	const file = homePaths(options.home).config;
	if (!('guestKey' in invitation)) {
		const flags = { ...options, discover: !isManualSetup(options) };
		return joinManually(options, invitation, await surveyMachine(flags, process.env, file));
	}
	// One command line suits a whole fleet, whose other machines have no GPU.
	const isUnused = options.gpus === 'all' && !invitation.roles.includes('prover');
	const survey = await surveyMachine(isUnused ? { ...options, gpus: [] } : options, process.env, file);
	if (options.name !== undefined || options.roles !== undefined) {
		throw usageError('this invitation fixes the name and the roles', 'Omit --name and --roles.');
	}
	if (isUnused) survey.findings.notes.push('--gpus is not taken, because the invitation has no prover role.');
	if (invitation.roles.includes('storage')) await surveyMiner(survey);
	return joinAtOnce(options, invitation, survey, signal);
}

/**
 * Handles --invite for a home that exists. A service repeats its command line at every start, so the invitation that
 * created the home is ignored, as is a deleted file. A new invitation readmits a removed node, and a manual one
 * gives the current mesh key to a member that missed a rotation.
 */
export async function rejoinMesh(options: JoinOptions, fileOrText: string, signal: AbortSignal): Promise<void> {
	const home = await openHome(options.home);
	const { paths, identity } = home;
	const ticket = await readInviteArgument(fileOrText).catch((error: unknown) => {
		if (!isPosterError(error, 'invite-missing')) throw error;
	});
	if (ticket === undefined) return;
	const taken = (what: string): PosterError =>
		new PosterError('home-exists', `${paths.root} already belongs to ${what}`, {
			advice: 'Choose another --home for the new node, or omit --invite to start the existing one.',
		});
	const isManual = !('guestKey' in ticket);
	if (!isManual && (await readSmallFile(paths.joined, limits.keyFileBytes))?.toString() === ticketDigest(ticket))
		return;
	const isKnownKey = (await readKeyring(home)).some((key) => meshKeyId(key) === meshKeyId(ticket));
	if (!isKnownKey && ticket.operator !== home.operatorId) throw taken('another mesh');
	if (isManual) return catchUp(home, ticket, ticket.roster, ticket.addresses);
	// The invitation of an earlier admission has nothing to give to a node that already has a later key.
	if ((ticket.keyGeneration ?? 0) < (home.keyGeneration ?? 0)) return;
	if (ticket.host === identity.id) throw taken('the node that created the invitation');
	const slots = rosterSlots(await loadConfig(options.config ?? paths.config), ticket.roles);
	const { bootstrap = [] } = options;
	const { roster } = await redeem(ticket, { identity, slots, bootstrap, clock: createClock(), signal }).catch(
		(error: unknown) => {
			throw isPosterError(error, 'roster-duplicate') && error.message.includes(identity.id)
				? taken('another member')
				: error;
		},
	);
	await saveRoster(home, roster);
	await catchUp(home, ticket, roster, []);
	await remember(paths, ticket, bootstrap);
}

/** Adopts an invitation's mesh key if the newest known roster names it. Rejects `not-in-roster` or `home-in-use`. */
async function catchUp(home: Home, key: MeshKey, offered: SignedRoster, addresses: readonly string[]): Promise<void> {
	if (key.keyGeneration === undefined || meshKeyId(key) === meshKeyId(home)) return;
	const lock = await lockHome(home.paths.lock);
	try {
		const own = await loadRoster(home);
		const newest = supersedes(offered, own) ? offered : own;
		if (!isCurrentKey(key, newest.roster)) return;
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

async function joinAtOnce(
	options: JoinOptions,
	ticket: Ticket,
	survey: Survey,
	signal: AbortSignal,
): Promise<JoinReport> {
	const paths = homePaths(options.home);
	const { bootstrap = [] } = options;
	// Check this machine first, so that a wrong flag does not use up the invitation. The miners are not known yet.
	const own = options.config ?? (hasOwnConfig(paths.config) ? paths.config : undefined);
	const drafted = own === undefined ? ticket.roles : [];
	const trial = await draftConfig(survey, {
		file: paths.config,
		roles: drafted.filter((role) => role !== 'submitter'),
		miners: [],
	});
	const absent = options.wallet?.find((wallet) => wallet !== 'node' && !existsSync(wallet));
	if (absent !== undefined)
		throw usageError(`--wallet ${absent} does not exist`, 'Give a file from `lotus wallet export`, or "node".');
	const slots = rosterSlots(own === undefined ? trial.config : await loadConfig(own), ticket.roles);

	const identity = await pendingIdentity(paths);
	const welcome = await redeem(ticket, { identity, slots, bootstrap, clock: createClock(), signal });
	const { roster } = welcome.roster;
	const { id, name, roles, site } = ownEntry(roster, identity.id);
	// The flag's default cannot be told from a typed value.
	if (![undefined, 'main', site].includes(options.site))
		survey.findings.notes.push(`--site ${options.site} is not taken, because the invitation names the site ${site}.`);
	const draft = await draftMember(survey, paths, welcome, { id, roles: drafted, sources: trial.config.proofs.sources });
	const { chosen, notes } =
		options.config === undefined ? await writeConfig(paths.config, draft, roster, survey) : { chosen: [], notes: [] };
	const home = await createHome(paths.root, { identity, ...meshKeyOf(ticket), operator: { id: welcome.operator } });
	await saveRoster(home, welcome.roster);
	await remember(paths, ticket, bootstrap);
	await rm(paths.pendingKey);
	const text = `Joined the mesh as ${name} (${id}). The home is ${paths.root}.\n${renderChoices(chosen, notes)}`;
	return { home: paths.root, id, operator: welcome.operator, name, roles, rosterAdd: null, chosen, notes, text };
}

async function draftMember(
	survey: Survey,
	paths: HomePaths,
	{ roster: { roster }, settings }: Welcome,
	{ id, roles, sources }: { readonly id: string; readonly roles: readonly Role[]; readonly sources: readonly string[] },
): Promise<Draft> {
	const { sectorSizes, testParameters, winning, epochMs } = settings;
	addRoster(survey, roster);
	survey.findings.add({ origin: 'the mesh', sectorSizes });
	if (testParameters) await makeFolder(paths.testParameters);
	const defaults = {
		...(epochMs !== null && { epoch_ms: epochMs }),
		...(winning && (roles.includes('storage') || roles.includes('prover')) && { winning: {} }),
		proofs: {
			fetch_on_start: true,
			...(testParameters ? { test_parameters: paths.testParameters } : { sources: [MESH_SOURCE, ...sources] }),
		},
	};
	const miners = servedMiners(roster, id);
	const usable = roles.filter((role) => role !== 'submitter' || miners.some(hasSender));
	if (usable.length < roles.length) {
		survey.findings.notes.push(
			'The submitter role is not enabled yet, because no miner of this node has a sender. To enable it, see docs/miners.md#create-the-senders.',
		);
	}
	return draftConfig(survey, { file: paths.config, roles: usable, miners, defaults });
}

async function joinManually(options: JoinOptions, invite: Invite, survey: Survey): Promise<JoinReport> {
	const paths = homePaths(options.home);
	const { roster } = invite.roster;
	addRoster(survey, roster);
	const wanted = options.roles ?? (options.confDir === undefined && !options.discover ? flagRoles(options) : undefined);
	const draft = await draftConfig(survey, { file: paths.config, roles: wanted, miners: roster.miners });
	const configured = wanted ?? configuredRoles(draft.config);
	const roles: readonly Role[] = configured.length === 0 ? ['prover'] : configured;
	const needsRole = configured.length === 0 && !hasOwnConfig(paths.config);
	const { chosen, notes } = await writeConfig(paths.config, draft, roster, survey);
	if (needsRole) notes.push(`This node has no role yet. A section in ${paths.config} enables each role.`);
	const identity = Ed25519Identity.generate();
	const { operator } = invite;
	await saveRoster(
		await createHome(paths.root, { identity, ...meshKeyOf(invite), operator: { id: operator } }),
		invite.roster,
	);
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

function flagRoles({ fullNode, storage, gpus, slots, wallet }: JoinOptions): Role[] {
	const flags = { chain: fullNode ?? wallet, storage, prover: gpus ?? slots, submitter: wallet };
	return Object.entries(flags).flatMap(([role, flag]) => (flag === undefined ? [] : [role as Role]));
}

function addRoster({ flags, findings }: Survey, { network, miners }: Roster): void {
	if ((flags.network ?? network) !== network)
		findings.notes.push(`--network ${flags.network} is not taken, because the mesh is on ${network}.`);
	findings.override({ origin: 'the mesh', network, miners: miners.map(({ miner }) => miner) });
}

/** A GPU can hold a second lease for the proof that it prepares. */
function rosterSlots({ prover }: Config, roles: readonly Role[]): number {
	if (!roles.includes('prover')) return 0;
	const counts = [
		...(prover?.slots ?? []).filter(({ reserve }) => !reserve).map(({ kind }) => (kind === 'gpu' ? 2 : 1)),
		...(prover?.external ?? []).map(({ concurrency }) => concurrency),
	];
	return Math.min(MAX_SLOTS, counts.reduce((sum, count) => sum + count, 0) || 1);
}

async function remember(paths: HomePaths, ticket: Ticket, bootstrap: readonly string[]): Promise<void> {
	const hosts = ticket.addresses.map((address) =>
		address.includes('/p2p/') ? address : `${address}/p2p/${ticket.host}`,
	);
	await addressFile(paths.addresses).write([...bootstrap, ...hosts]);
	await writeFileAtomic(paths.joined, ticketDigest(ticket), 0o600);
}
