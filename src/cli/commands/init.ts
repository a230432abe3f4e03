/** `init` creates the home of a mesh's first node, or of an invited node. */
import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { Ed25519Identity } from '../../adapters/identity/ed25519.ts';
import { minerAddress } from '../../codec/address.ts';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { ROLES, type Roster } from '../../domain/roster.ts';
import { commentedConfig } from '../../node/config/template.ts';
import { readSmallFile, writeFileAtomic } from '../../node/home/files.ts';
import { createHome, defaultHome, type Home } from '../../node/home/home.ts';
import { readInvite } from '../../node/membership/invite.ts';
import { saveRoster, signRoster } from '../../node/membership/roster-file.ts';
import { usageError } from '../exit.ts';
import { printJson, printText } from '../output.ts';

export interface InitOptions {
	readonly home: string;
	readonly name?: string;
	readonly site: string;
	readonly network: string;
	readonly miner?: readonly ActorId[];
	readonly sender?: readonly string[];
	readonly join?: string;
	readonly json?: boolean;
}

const MESH_KEY_BYTES = 32;
const FIRST_SLOTS = 64;

export async function init(options: InitOptions): Promise<void> {
	return options.join === undefined ? createMesh(options) : join(options, options.join);
}

async function createMesh(options: InitOptions): Promise<void> {
	const miners = minersOf(options);
	const identity = Ed25519Identity.generate();
	const operator = Ed25519Identity.generate();
	const name = options.name ?? hostName();
	const self = { id: identity.id, name, site: options.site, weight: 1, slots: FIRST_SLOTS, roles: ROLES, miners: [] };
	const roster: Roster = { network: options.network, version: 1, miners, peers: [self] };
	// Sign before writing, so that an invalid roster leaves no partial home behind.
	const signed = signRoster(roster, operator);
	const home = await createHome(options.home, {
		identity,
		meshKey: randomBytes(MESH_KEY_BYTES),
		operator: { key: operator },
	});
	await saveRoster(home, signed);
	await writeConfig(home);
	const { root, config } = home.paths;
	if (options.json) return printJson({ home: root, id: identity.id, operator: operator.id, name, rosterVersion: 1 });
	printText(`Initialized ${root} for ${name} (${identity.id}), the first node of a mesh on ${options.network}.`);
	printText(`Next: configure this machine's roles in ${config}, then run: poster-node start${homeFlag(root)}`);
	printText(`Back up ${home.paths.operatorKey} and keep it secret. It controls who belongs to the mesh.`);
}

async function join(options: InitOptions, file: string): Promise<void> {
	const invite = await readInvite(file);
	const identity = Ed25519Identity.generate();
	const keys = { identity, meshKey: invite.meshKey, operator: { id: invite.operator } };
	const home = await createHome(options.home, keys);
	await saveRoster(home, invite.roster);
	await writeFileAtomic(home.paths.addresses, `${invite.addresses.join('\n')}\n`, 0o644);
	await writeConfig(home);
	const name = options.name ?? hostName();
	const command = `poster-node roster add --id ${identity.id} --name ${name} --site ${options.site} --roles prover --slots 1`;
	const { root } = home.paths;
	if (options.json) return printJson({ home: root, id: identity.id, operator: invite.operator, rosterAdd: command });
	printText(`Initialized ${root} for a node that joins the mesh on ${invite.roster.roster.network}.`);
	printText(`Its peer id is ${identity.id}.`);
	printText(`\nRun this on the operator's machine, with the roles that you configure here:\n\n  ${command}\n`);
	printText(`Then run here: poster-node start${homeFlag(root)}\nThe node starts working once the roster lists it.`);
}

/** The --home flag, or nothing for the default home. */
function homeFlag(root: string): string {
	return root === defaultHome() ? '' : ` --home ${root}`;
}

/** Keeps an existing config. */
async function writeConfig(home: Home): Promise<void> {
	const { config } = home.paths;
	if ((await readSmallFile(config, limits.configFileBytes)) === undefined) {
		await writeFileAtomic(config, commentedConfig({}), 0o644);
	}
}

function minersOf({ miner = [], sender = [] }: InitOptions): Roster['miners'] {
	if (miner.length === 0 || miner.length !== sender.length) {
		throw usageError(
			`init needs at least one --miner and one --sender per miner (got ${miner.length} and ${sender.length})`,
			'Example: poster-node init --miner f01000 --sender f3… (a control address that only this mesh uses)',
		);
	}
	const twice = miner.find((id, i) => miner.indexOf(id) !== i);
	if (twice !== undefined) throw usageError(`--miner ${minerAddress(twice)} is given twice`, 'A miner has one sender.');
	const shared = sender.find((address, i) => sender.indexOf(address) !== i);
	if (shared !== undefined) {
		throw usageError(
			`--sender ${shared} is given twice`,
			'Each miner needs its own sender. Create another address and make it a control address of the other miner.',
		);
	}
	const miners = miner.map((id, i) => ({ miner: id, sender: sender[i] as string }));
	return miners.sort((a, b) => a.miner - b.miner);
}

/** The host name, reduced to a valid member name. */
function hostName(): string {
	const text = hostname().replace(/[^A-Za-z0-9._-]/g, '-');
	return /^[A-Za-z0-9]/.test(text) ? text.slice(0, 63) : 'node';
}
