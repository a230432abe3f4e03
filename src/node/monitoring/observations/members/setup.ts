/** The setup that a fix must fit. Each member publishes its own in its profile. */
import type { Caller } from '../../../../compat/adapter-list.ts';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { FULL_NODE_PROGRAMS, PATH_LISTS, type PathList, type Setup, type Tool } from '../../../../domain/setup.ts';
import type { Config } from '../../../base/config/config.ts';
import { programIn } from '../../../base/config/miner-software.ts';
import type { Needs } from '../../../base/node-base.ts';
import { impliedClaims, programOf } from '../callers/callers.ts';
import { type Setups, setupsIn } from '../callers/programs/setup.ts';
import type { Part } from '../callers/software-faults.ts';
import { PROFILE, type Profile } from './profile.ts';

/** `names` are the members that the fix concerns. Where they lack a part, such as a full node, the other members' applies. */
export type SetupOf = (names: readonly string[], miner?: string) => Setup;

export const TOOLS: Record<Caller, Tool> = { lotus: 'lotus-miner', curio: 'sptool', damocles: 'damocles-manager' };

/** Reads the profiles once, at the first call. */
export function setups({ core, values }: Needs<'core' | 'values'>): SetupOf {
	let read: readonly { name: string; value: Profile }[] | undefined;
	return (names, miner) => {
		read ??= values.list(PROFILE).map(({ author, value }) => ({ name: core.nameOf(author), value }));
		const profiles = read;
		const concerned = profiles.filter(({ name }) => names.includes(name));
		const all = [...concerned, ...profiles].map(({ value }) => value);
		const stores = concerned.filter(({ value }) => value.roles.includes('storage'));
		const listed = (stores.length > 0 ? stores : profiles).flatMap(({ value }) => value.pathLists ?? []);
		const kind = programFor(all, setupsIn(values), miner);
		const program = all.find((profile) => profile.fullNodeProgram)?.fullNodeProgram;
		return {
			fullNode: FULL_NODE_PROGRAMS.find((known) => known === program),
			tool: kind && TOOLS[kind],
			pathLists: (Object.keys(PATH_LISTS) as PathList[]).filter((known) => listed.includes(known)),
		};
	};
}

/** `miners` is an alarm's list of addresses. Undefined unless one known program runs them all. */
function programFor(profiles: readonly Profile[], setups: Setups, miners: string | undefined): Caller | undefined {
	const claims = [...profiles.flatMap(({ software }) => software ?? []), ...impliedClaims(profiles)];
	// After a take-over, an adapter for WinningPoSt may be all that names the program.
	const forBlocks = profiles.flatMap(({ adapters = [] }) => adapters.map((one) => ({ ...one, program: one.caller })));
	const ids = miners?.match(/\d+/g)?.map((digits) => actorId(Number(digits)));
	const programs =
		ids?.map((id) => programOf(claims, setups, id) ?? programOf(forBlocks, setups, id)) ??
		claims.map(({ program }) => program);
	return new Set(programs).size === 1 ? programs[0] : undefined;
}

/** For a command that has only the config. Undefined if the config names no program. */
export function toolOf(config: Config, miner?: ActorId): Tool | undefined {
	const program = programIn(config, miner);
	return program && TOOLS[program];
}

/** The entries of [[miner_software]], as the profile lists them. Equal ones are joined, so that a fleet's fit in it. */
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

/** `storage.paths` also holds the paths of the files of Lotus and Damocles. `listed` are those that they list. */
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
