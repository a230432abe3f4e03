/**
 * Finds out which programs the operator runs, so that a fix can give their commands. Each member publishes its part of
 * that setup in its profile.
 *
 * Invariant: a fix names a miner tool only if one known program runs all the miners of its alarm.
 *
 * Example: Curio runs f01000, and lotus-miner runs f01001. An alarm about f01000 gets the tool `sptool`. An alarm about
 * both gets none.
 */

import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { type ProgramKind, TOOLS, type Tool } from '../../../../domain/program-kinds.ts';
import { FULL_NODE_PROGRAMS, PATH_LISTS, type PathList, type Setup } from '../../../../domain/setup.ts';
import type { Config } from '../../../base/config/config.ts';
import { programIn } from '../../../base/config/resolve/miner-software.ts';
import type { Needs } from '../../../base/node-base.ts';
import { type Setups, setupsIn } from '../../../programs/common/setup.ts';
import { PROGRAMS } from '../../../programs/index.ts';
import { impliedClaims, programOf } from '../miner-software/find-software.ts';
import type { Part } from '../miner-software/probes/software-faults.ts';
import { PROFILE, type Profile } from './profile.ts';

/**
 * `names` are the members that the fix concerns. If they lack a part, such as a full node, another member's is used.
 */
export type SetupOf = (names: readonly string[], miner?: string) => Setup;

/** Reads the profiles once, at the first call. */
export function setups({ core, values }: Needs<'core' | 'values'>): SetupOf {
	let cached: readonly { name: string; value: Profile }[] | undefined;
	return (names, miner) => {
		cached ??= values.list(PROFILE).map(({ author, value }) => ({ name: core.nameOf(author), value }));
		const profiles = cached;
		const concerned = profiles.filter(({ name }) => names.includes(name));
		const all = [...concerned, ...profiles].map(({ value }) => value);
		const storageNodes = concerned.filter(({ value }) => value.roles.includes('storage'));
		const listed = (storageNodes.length > 0 ? storageNodes : profiles).flatMap(({ value }) => value.pathLists ?? []);
		const minerProgram = programFor(all, setupsIn(values), miner);
		const fullNodeProgram = all.find((profile) => profile.fullNodeProgram)?.fullNodeProgram;
		return {
			fullNode: FULL_NODE_PROGRAMS.find((known) => known === fullNodeProgram),
			software: minerProgram && PROGRAMS[minerProgram],
			pathLists: (Object.keys(PATH_LISTS) as PathList[]).filter((known) => listed.includes(known)),
		};
	};
}

/** `miners` is an alarm's list of addresses. Undefined unless one known program runs them all. */
function programFor(profiles: readonly Profile[], setups: Setups, miners: string | undefined): ProgramKind | undefined {
	const claims = [...profiles.flatMap(({ software }) => software ?? []), ...impliedClaims(profiles)];
	// Once the mesh has taken over WindowPoSt, the program may only mine blocks. Its adapter for WinningPoSt can then be
	// the only sign of which program it is.
	const forBlocks = profiles.flatMap(({ adapters = [] }) => adapters.map((one) => ({ ...one, program: one.caller })));
	const ids = miners?.match(/\d+/g)?.map((digits) => actorId(Number(digits)));
	// An alarm that names no miner concerns every program.
	const programs =
		ids?.map((id) => programOf(claims, setups, id) ?? programOf(forBlocks, setups, id)) ??
		claims.map(({ program }) => program);
	return new Set(programs).size === 1 ? programs[0] : undefined;
}

/** The miner tool, for a CLI command that has no running node to ask. Undefined if the config names no program. */
export function toolOf(config: Config, miner?: ActorId): Tool | undefined {
	const program = programIn(config, miner);
	return program && TOOLS[program];
}

/**
 * The entries of [[miner_software]], as the profile lists them. A profile has a size limit, so entries that differ only
 * in their miners are merged.
 */
export function softwareIn({ minerSoftware = [] }: Config): Pick<Profile, 'software'> {
	const joined = new Map<string, NonNullable<Profile['software']>[number]>();
	for (const { program, miners, api, fullNodes } of minerSoftware) {
		const probes: Part[] = [];
		if (api.length > 0) probes.push('caller-process');
		if (fullNodes.length > 0) probes.push('caller-full-node');
		const key = [program, ...probes].join();
		joined.set(key, { program, probes, miners: [...(joined.get(key)?.miners ?? []), ...miners] });
	}
	return joined.size === 0 ? {} : { software: [...joined.values()] };
}

/**
 * The settings of [storage] from which this node gets its paths. The loaded `storage.paths` also holds the paths that
 * were read from the files of Lotus and Damocles. Those are passed as `listed`, and do not count as a use of `paths`.
 */
export function pathListsOf({ storage }: Config, listed: readonly string[] = []): PathList[] {
	const { paths = [], lotusStorage, lotusMiner, damoclesConfig, proxy } = storage ?? {};
	const hasFiles = lotusStorage?.length || damoclesConfig;
	const given: Record<PathList, unknown> = {
		paths: (hasFiles ? new Set(paths).difference(new Set(listed)) : new Set(paths)).size,
		lotus_storage: lotusStorage?.length,
		lotus_miner: lotusMiner,
		damocles_config: damoclesConfig,
		proxy: proxy?.length,
	};
	return (Object.keys(given) as PathList[]).filter((name) => given[name]);
}
