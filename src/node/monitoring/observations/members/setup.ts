/** The setup that a fix must fit. Each member publishes its own in its profile. */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { Caller } from '../../../../compat/adapter-list.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { FULL_NODE_PROGRAMS, PATH_LISTS, type PathList, type Setup, type Tool } from '../../../../domain/setup.ts';
import type { Config } from '../../../base/config/config.ts';
import type { Needs } from '../../../base/node-base.ts';
import { PROFILE, type Profile } from './profile.ts';

/** `names` are the members that the fix concerns. Where they lack a part, such as a full node, the other members' applies. */
export type SetupOf = (names: readonly string[], miner?: string) => Setup;

const TOOLS: Record<Caller, Tool> = { lotus: 'lotus-miner', curio: 'sptool', damocles: 'damocles-manager' };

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
		const adapters = all.filter((profile) => profile.adapters?.length).flatMap((profile) => profile.adapters ?? []);
		const adapter =
			adapters.find(({ miners }) => miners?.some((id) => minerAddress(id as ActorId) === miner)) ??
			adapters.find(({ miners }) => miners === null);
		const program = all.find((profile) => profile.fullNodeProgram)?.fullNodeProgram;
		return {
			fullNode: FULL_NODE_PROGRAMS.find((known) => known === program),
			tool: adapter ? TOOLS[adapter.caller] : listed.includes('damocles_config') ? TOOLS.damocles : undefined,
			pathLists: (Object.keys(PATH_LISTS) as PathList[]).filter((known) => listed.includes(known)),
		};
	};
}

/** For a command that has only the config. */
export function toolOf({ curio, damoclesWorker, storage }: Config): Tool {
	if (curio !== undefined) return TOOLS.curio;
	return (damoclesWorker ?? storage?.damoclesConfig) === undefined ? TOOLS.lotus : TOOLS.damocles;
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
