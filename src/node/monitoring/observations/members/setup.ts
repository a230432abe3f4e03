/**
 * The command that repairs a fault depends on the operator's setup: which full node and which miner software they run,
 * and where the storage paths are configured. This file finds that out, so that an alarm's fix can give the right
 * command.
 *
 * `softwareIn` and `pathListsOf` describe this node's config for its profile. `setups` combines the profiles of all
 * members into the `Setup` for one alarm.
 *
 * Invariant: a fix names a miner tool only if one known program runs all the miners of its alarm.
 *
 * Example: Curio runs f01000, and lotus-miner runs f01001. An alarm about f01000 gets the tool `sptool`. An alarm about
 * both gets none.
 */

import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { FULL_NODE_PROGRAMS, PATH_LISTS, type PathList, type Setup } from '../../../../domain/monitoring/setup.ts';
import { type ProgramKind, TOOLS, type Tool } from '../../../../domain/program-kinds.ts';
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
		const concernedFirst = [...concerned, ...profiles].map(({ value }) => value);
		const storageNodes = concerned.filter(({ value }) => value.roles.includes('storage'));
		const pathOwners = storageNodes.length > 0 ? storageNodes : profiles;
		const usedLists = pathOwners.flatMap(({ value }) => value.pathLists);
		const minerProgram = programFor(concernedFirst, setupsIn(values), miner);
		const fullNodeProgram = concernedFirst.find((profile) => profile.fullNodeProgram)?.fullNodeProgram;
		return {
			fullNode: FULL_NODE_PROGRAMS.find((program) => program === fullNodeProgram),
			software: minerProgram && PROGRAMS[minerProgram],
			pathLists: (Object.keys(PATH_LISTS) as PathList[]).filter((name) => usedLists.includes(name)),
		};
	};
}

/** `miners` is an alarm's list of addresses. Undefined unless one known program runs them all. */
function programFor(profiles: readonly Profile[], setups: Setups, miners: string | undefined): ProgramKind | undefined {
	// A claim is a member's statement that a program runs certain miners.
	const claims = [...profiles.flatMap(({ software }) => software ?? []), ...impliedClaims(profiles)];
	// Once the mesh has taken over WindowPoSt, the program may only mine blocks. Its adapter for WinningPoSt can then be
	// the only sign of which program it is.
	const adapterClaims = profiles.flatMap(({ adapters }) => adapters.map((one) => ({ ...one, program: one.caller })));
	const ids = miners?.match(/\d+/g)?.map((digits) => actorId(Number(digits)));
	const programOfMiner = (id: ActorId): ProgramKind | undefined =>
		programOf(claims, setups, id) ?? programOf(adapterClaims, setups, id);
	// An alarm that names no miner concerns every program.
	const programs = ids === undefined ? claims.map(({ program }) => program) : ids.map(programOfMiner);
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
	const pathsFromFiles = new Set(lotusStorage?.length || damoclesConfig ? listed : []);
	const isUsed: Record<PathList, unknown> = {
		paths: new Set(paths).difference(pathsFromFiles).size,
		lotus_storage: lotusStorage?.length,
		lotus_miner: lotusMiner,
		damocles_config: damoclesConfig,
		proxy: proxy?.length,
	};
	return (Object.keys(isUsed) as PathList[]).filter((name) => isUsed[name]);
}
