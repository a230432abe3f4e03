/**
 * The checks of `roster miner import`, which adds miners to an existing mesh. `readImport` reads the operator's paths
 * as `init` does, and `checkImport` compares the result with the chain and with this node's config.
 *
 * An import changes only the roster. If a new miner also needs a change of the config, such as another storage path,
 * the operator gets a note.
 */

import { canonicalNetwork } from '../../../domain/chain/network.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster } from '../../../domain/roster.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import type { Config } from '../../base/config/config.ts';
import { rpcTargets } from '../../base/config/resolve/software-targets.ts';
import { endpointsFromEnv } from '../../base/config/values/environment.ts';
import { Findings } from '../../programs/common/findings.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { addFleet } from './fleet.ts';
import { askFullNode } from './probes.ts';

interface Mesh {
	readonly roster: Roster;
	/** This node's config, if it loads. */
	readonly config: Config | undefined;
	readonly env: NodeJS.ProcessEnv;
}

export async function readImport(paths: readonly string[], env: NodeJS.ProcessEnv): Promise<Findings> {
	const findings = new Findings();
	await addFleet(findings, paths, { env, needsMiners: true });
	findings.requireReadable('Nothing was changed. Correct the file or its permissions.');
	return findings;
}

/** Returns notes for the operator. Rejects `config-miner` for a new miner that is not on chain, and `chain-…`. */
export async function checkImport(findings: Findings, added: readonly ActorId[], mesh: Mesh): Promise<string[]> {
	const notes = [...new Set(findings.notes), ...configNotes(findings, mesh.config)];
	if (added.length === 0) return notes;
	const restricted = mesh.roster.peers.filter(({ miners }) => miners.length > 0).map(({ name }) => name);
	if (restricted.length > 0) {
		notes.push(
			`These members serve only their listed miners: ${shortList(restricted)}. To extend a list, run \`poster-node roster set NAME --add-miners LIST\`.`,
		);
	}
	return [...notes, ...(await chainNotes(added, mesh))];
}

async function chainNotes(miners: readonly ActorId[], { roster, config, env }: Mesh): Promise<string[]> {
	const endpoints = config?.chain ? fullNodesOf(config) : (endpointsFromEnv(env, 'FULLNODE_API_INFO') ?? []);
	const { network, sectorSizes = [] } = await askFullNode(endpoints, miners);
	if (network === undefined) return ['The miners were not checked on chain, because this node has no full node.'];
	if (network !== canonicalNetwork(roster.network)) {
		throw new PosterError('chain-network', `the full node is on ${network}, but the mesh is on ${roster.network}`, {
			advice: 'Nothing was changed. Correct [chain] in config.toml, or FULLNODE_API_INFO.',
		});
	}
	const lacking = sectorSizes.filter((size) => !(config?.proofs.sectorSizes ?? ['32GiB']).includes(size));
	if (config === undefined || lacking.length === 0) return [];
	return [
		`Some new miners have sectors of ${lacking.join(' and ')}. On each node, add that to proofs.sector_sizes, run \`poster-node params fetch\` and restart.`,
	];
}

function configNotes(findings: Findings, config: Config | undefined): string[] {
	const notes: string[] = [];
	const paths = findings.get('storage')?.paths.filter((path) => !config?.storage?.paths.includes(path)) ?? [];
	if (paths.length > 0) {
		notes.push(
			`This node does not read ${shortList(paths)}. Unless another node does, add them under [storage] and run \`poster-node reload\`.`,
		);
	}
	const registered = config?.lotusWorker?.apiInfo;
	// An entry that starts with `$` names an environment variable instead of an address.
	const literal = registered?.filter((entry) => typeof entry !== 'string' || !entry.startsWith('$')) ?? [];
	const registeredHrefs = rpcTargets('lotus_worker.api_info', literal).map(({ href }) => href);
	const apis = (findings.get('minerApis') ?? []).map(({ url }) => parseApiInfo(url, 'v0'));
	const unregistered = apis.filter(({ href }) => !registeredHrefs.includes(href)).map(({ label }) => label);
	if (registered !== undefined && unregistered.length > 0)
		notes.push(
			`To prove for the miner at ${shortList(unregistered)}, add it to lotus_worker.api_info and restart this node.`,
		);
	const settings = { prover: 'the provers', maxFee: 'MaxWindowPoStGasFee', params: 'the parameter directory' } as const;
	for (const key of Object.keys(settings) as (keyof typeof settings)[]) {
		if (findings.get(key) !== undefined)
			notes.push(`An import changes no config, so it does not take ${settings[key]} of ${findings.origin(key)}.`);
	}
	return notes;
}

function shortList(items: readonly string[]): string {
	const more = items.length - limits.sectorsNamed;
	return `${items.slice(0, limits.sectorsNamed).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
