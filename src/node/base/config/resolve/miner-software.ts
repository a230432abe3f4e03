/**
 * Lists the miner software that a config describes, with one record for each installation. A record comes from an entry
 * of [[miner_software]], or is implied by an adapter's section: a node with [curio] serves a Curio cluster. Other code
 * reads the records, and need not ask which adapter is on.
 */

import type { ActorId } from '../../../../domain/ids.ts';
import type { ProgramKind } from '../../../../domain/program-kinds.ts';
import type { Config } from '../config.ts';

type Entry = NonNullable<Config['minerSoftware']>[number];

/** One lotus-miner, Curio cluster or damocles-manager. `rpcTargets` resolves its `api` and `fullNodes`. */
export interface MinerSoftware extends Omit<Entry, 'miners'> {
	/** Null in a record that an adapter's section implies, because those sections name no miners. */
	readonly miners: readonly ActorId[] | null;
}

/** The entries of [[miner_software]] come first. Homes from before that list have only the implied records. */
export function minerSoftwareOf(config: Config): MinerSoftware[] {
	const written = (config.minerSoftware ?? []).map((entry) => ({ ...settingsOf(config, entry.program), ...entry }));
	return [...written, ...impliedRecords(config)];
}

/** The program of a miner, for a command that has only the config. Undefined if the config does not tell. */
export function programIn(config: Config, miner?: ActorId): ProgramKind | undefined {
	const records = minerSoftwareOf(config);
	const named = records.find(({ miners }) => miner !== undefined && miners?.includes(miner));
	if (named !== undefined) return named.program;
	const candidates = records.filter(({ miners }) => miner === undefined || miners === null);
	const programs = new Set(candidates.map(({ program }) => program));
	return programs.size === 1 ? candidates[0]?.program : undefined;
}

function impliedRecords(config: Config): MinerSoftware[] {
	const { lotusWorker, curio, damoclesWorker, storage } = config;
	const implied = (program: ProgramKind, api: Entry['api']): MinerSoftware => ({
		...settingsOf(config, program),
		program,
		miners: null,
		api,
		fullNodes: [],
	});
	const records = (lotusWorker?.apiInfo ?? []).map((api) => implied('lotus', [api]));
	if (curio !== undefined) records.push(implied('curio', []));
	if (damoclesWorker !== undefined) records.push(...damoclesWorker.managers.map((api) => implied('damocles', [api])));
	// The ext-prover has no section of its own.
	else if (storage?.damoclesConfig !== undefined) records.push(implied('damocles', []));
	return records;
}

/** The settings that other sections give. A key of the entry itself replaces them. */
function settingsOf({ curio, storage }: Config, program: ProgramKind): Partial<Entry> {
	if (program === 'damocles') return { configFile: storage?.damoclesConfig };
	if (program !== 'curio') return {};
	return { maxFeeFil: curio?.maxFeeFil, maximizeFeeCap: curio?.maximizeFeeCap, addresses: curio?.addresses };
}
