/** Creates the homes of a local mesh with the same functions that `init` and `roster` use. */

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { MESH_KEY_BYTES } from '../../codec/mesh/mesh-key.ts';
import type { ActorId } from '../../domain/ids.ts';
import { ROLES, type Role, type RosterMiner, type RosterPeer } from '../../domain/roster.ts';
import { Ed25519Identity } from '../../io/identity/ed25519.ts';
import { createHome, type Home, makeFolder, writeFileAtomic } from '../../node/entry/home.ts';
import { saveRoster, signRoster, withPeer } from '../../node/entry/roster.ts';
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
	await makeFolder(plan.root);
	const members = await Array.fromAsync(plan.members, async (member, index) => {
		const identity = Ed25519Identity.generate();
		const keys = { identity, meshKey, operator: index === 0 ? { key: operator } : { id: operator.id } };
		return { ...member, home: await createHome(join(plan.root, member.name), keys) };
	});
	const [first, ...others] = members.map((member) => peerOf(member, member.home.identity.id));
	const founded = { network: plan.network, version: 1, miners: plan.miners, peers: [first as RosterPeer] };
	const roster = signRoster(others.reduce(withPeer, founded), operator);
	for (const { home, example, config } of members) {
		await saveRoster(home, roster);
		await writeFileAtomic(home.paths.config, await exampleConfig(example, plan.config, config ?? {}), 0o644);
	}
	return new Map(members.map(({ name, home }) => [name, home]));
}

function peerOf({ name, roles, slots = 0, miners = [] }: MemberPlan, id: RosterPeer['id']): RosterPeer {
	const ordered = ROLES.filter((role) => roles.includes(role));
	return { id, name, site: 'demo', weight: 1, slots, roles: ordered, miners };
}
