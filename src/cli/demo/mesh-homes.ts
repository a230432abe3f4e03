/** Creates the homes of a local mesh with the same functions that `init` and `roster` use. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { ActorId } from '../../domain/ids.ts';
import { ROLES, type Role, type RosterMiner, type RosterPeer } from '../../domain/roster.ts';
import { Ed25519Identity } from '../../io/identity/ed25519.ts';
import { createHome, type Home, makeFolder, writeFileAtomic } from '../../node/entry/home.ts';
import { type SignedRoster, saveRoster, signRoster, withPeer } from '../../node/entry/roster.ts';
import { type ConfigChanges, type ExampleName, exampleConfig } from './example-config.ts';

export interface MemberPlan {
	readonly name: string;
	readonly example: ExampleName;
	readonly roles: readonly Role[];
	/** The roster's limit on concurrent proofs. Default 0. */
	readonly slots?: number;
	/** Default: all miners. */
	readonly miners?: readonly ActorId[];
	readonly config?: ConfigChanges;
}

export interface MeshPlan {
	/** Folder for the homes. */
	readonly root: string;
	readonly network: string;
	readonly miners: readonly RosterMiner[];
	readonly members: readonly MemberPlan[];
	/** Applied to every member's config, before the member's own changes. */
	readonly config: ConfigChanges;
}

/** Returns the homes by member name. The first home holds the operator key. */
export async function makeMeshHomes(plan: MeshPlan): Promise<ReadonlyMap<string, Home>> {
	const operator = Ed25519Identity.generate();
	const meshKey = randomBytes(MESH_KEY_BYTES);
	const homes = new Map<string, Home>();
	await makeFolder(plan.root);
	for (const { name } of plan.members) {
		const identity = Ed25519Identity.generate();
		const keys = { identity, meshKey, operator: homes.size === 0 ? { key: operator } : { id: operator.id } };
		homes.set(name, await createHome(join(plan.root, name), keys));
	}
	const roster = meshRoster(plan, homes, operator);
	for (const member of plan.members) {
		const home = homeOf(homes, member.name);
		await saveRoster(home, roster);
		const config = await exampleConfig(member.example, plan.config, member.config ?? {});
		await writeFileAtomic(home.paths.config, config, 0o644);
	}
	return homes;
}

const MESH_KEY_BYTES = 32;

function meshRoster(
	{ network, miners, members }: MeshPlan,
	homes: ReadonlyMap<string, Home>,
	operator: Ed25519Identity,
): SignedRoster {
	const [first, ...others] = members.map((member) => peerOf(member, homeOf(homes, member.name).identity.id));
	const founded = { network, version: 1, miners, peers: [first as RosterPeer] };
	return signRoster(others.reduce(withPeer, founded), operator);
}

function peerOf({ name, roles, slots = 0, miners = [] }: MemberPlan, id: RosterPeer['id']): RosterPeer {
	const ordered = ROLES.filter((role) => roles.includes(role));
	return { id, name, site: 'demo', weight: 1, slots, roles: ordered, miners };
}

function homeOf(homes: ReadonlyMap<string, Home>, name: string): Home {
	const home = homes.get(name);
	if (home === undefined) throw new Error(`no member ${name}`);
	return home;
}
