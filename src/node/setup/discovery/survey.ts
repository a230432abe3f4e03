/**
 * Finds out what this machine has, and which miners and network it belongs to.
 *
 * `init` and `evaluate` call `surveyMachine`, `surveyMiner`, `surveyChain` and `surveySoftware` in this order. A join
 * needs at most the first two. Each adds sources to the survey's `findings`, where the first source that has a fact
 * decides it. draft.ts then turns the findings into a config.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { minersText } from '../../../text/lists.ts';
import { withBases } from '../../base/config/load/layers.ts';
import type { Table } from '../../base/config/load/normalize.ts';
import { gpuSlots, listGpus } from '../../base/config/resolve/gpus.ts';
import { configSchema } from '../../base/config/schema/schema.ts';
import type { Search } from '../../programs/common/discovery.ts';
import { Findings, type Source } from '../../programs/common/findings.ts';
import { type MinerProcess, minerProcesses, parameterSources, procFolder } from '../../programs/common/processes.ts';
import { listSectorMiners, readSectorFiles, SECTOR_FILES } from '../../programs/common/sector-files.ts';
import { DISCOVERIES, PROCESS_NAMES, PROGRAMS } from '../../programs/index.ts';
import { flagLayer, type MachineFlags } from './machine-flags.ts';
import { askFullNode } from './probes.ts';
import { findRemoteStores } from './remote-stores.ts';
import { addSources, type SourceFlags } from './sources.ts';
import { findWorkerLists, workersNote } from './workers.ts';

export const COMMAND_LINE = 'the command line';
export const NVIDIA_SMI = 'nvidia-smi';

export interface SurveyFlags extends MachineFlags, SourceFlags {
	/** If false, only the flags count. */
	readonly discover?: boolean;
	readonly invite?: string;
	readonly bootstrap?: readonly string[];
	readonly network?: string;
	readonly miner?: readonly ActorId[];
	readonly sender?: readonly string[];
}

export interface Survey {
	readonly flags: SurveyFlags;
	readonly env: NodeJS.ProcessEnv;
	readonly findings: Findings;
	/** The config that --conf-dir names, or an empty table. */
	readonly shared: Table;
	readonly processes?: readonly MinerProcess[];
	/** Why nvidia-smi may have listed too few GPUs. */
	readonly gpuError?: string | undefined;
}

/**
 * Precedence: flags, the shared config, --from, the environment, the repos. A running program overrules its own saved
 * layers and repos.
 * `file` is the config to be written, and `proc` the proc filesystem.
 */
export async function surveyMachine(
	flags: SurveyFlags,
	env: NodeJS.ProcessEnv,
	file: string,
	proc = procFolder(env),
): Promise<Survey> {
	const { network, miner: miners, sectorSize: sectorSizes, params, storage: paths } = flags;
	const findings = new Findings();
	// draft.ts applies the flags itself. The empty `section` and `prover` below only keep later sources from deciding
	// them.
	const fromFlags = await flagLayer(flags, [], env);
	findings.add({
		origin: COMMAND_LINE,
		network,
		miners,
		sectorSizes,
		params,
		fullNodes: flags.fullNode?.map((url) => ({ url })),
		storage: paths && { section: {}, paths },
		prover: 'prover' in fromFlags ? { slots: [], external: [] } : undefined,
	});
	const { table: shared } = await withBases({ extends: fromFlags['extends'] }, file);
	if (flags.confDir !== undefined) findings.add(sharedSource(shared, String(fromFlags['extends'])));
	if (flags.discover === false) return { flags, env, findings, shared };
	const processes = await minerProcesses(proc, PROCESS_NAMES);
	await addSources(searchOf({ flags, env, findings, shared, processes }), flags);
	findings.add(...(await parameterSources(processes)));
	if (findings.get('prover') !== undefined) return { flags, env, findings, shared, processes };
	const { devices, error: gpuError } = await listGpus(env);
	if (devices.length > 0)
		findings.add({ origin: NVIDIA_SMI, prover: { slots: await gpuSlots(devices, env), external: [] } });
	return { flags, env, findings, shared, processes, gpuError };
}

/** A shared file can be incomplete, so only its valid sections count here. The finished config is checked as a whole. */
function sharedSource(shared: Table, origin: string): Source {
	const { shape } = configSchema;
	const chain = shape.chain.safeParse(shared['chain']).data;
	const storage = shape.storage.safeParse(shared['storage']).data;
	const listed = shape.submitter.safeParse(shared['submitter']).data?.miners;
	const proofs = shape.proofs.safeParse(shared['proofs']).data;
	return {
		origin,
		fullNodes: [chain ?? [], chain?.fallback ?? []]
			.flat()
			.flatMap(({ url, token_file: tokenFile }) => (url === undefined ? [] : { url, tokenFile })),
		miners: listed?.length ? listed.map(({ miner }) => miner) : undefined,
		storage: storage && { section: {}, paths: storage.paths },
		prover: 'prover' in shared ? { slots: [], external: [] } : undefined,
		params: proofs?.params,
		sectorSizes: proofs?.sector_sizes,
	};
}

/** What each program's discovery needs of a survey. */
export function searchOf({ findings, flags, env, shared, processes = [] }: Survey): Search {
	const isFirstNode = (flags.join ?? flags.invite ?? flags.bootstrap) === undefined;
	const hasGivenMiners = Boolean(flags.miner?.length) || sharedSource(shared, '').miners !== undefined;
	return { findings, env, processes, attach: flags.attach, isFirstNode, hasGivenMiners };
}

/** Asks the running miner software for its miners, storage and workers. */
export async function surveyMiner(survey: Survey): Promise<void> {
	const { findings, flags, shared } = survey;
	if (flags.discover === false) return;
	const search = searchOf(survey);
	for (const discovery of DISCOVERIES) await discovery.askApi?.(search);
	const workerLists = await findWorkerLists(survey.env, findings.get('minerApis'), search.processes);
	findings.add({ origin: 'the miner software', workerLists });
	findings.notes.push(...workerLists.flatMap(workersNote));
	// One proxy serves the whole mesh, and each further one would list the whole index once a minute.
	const choosesStorage = !('storage' in shared) && (flags.roles?.includes('storage') ?? true);
	if (search.isFirstNode && choosesStorage) await findRemoteStores(findings);
}

/** A program in use whose miners and full nodes are only in its database, because --from names none of its layers. */
export function missingLayers(survey: Survey): { readonly name: string; readonly advice: string } | undefined {
	for (const { name, discovery } of Object.values(PROGRAMS)) {
		if (discovery.layers?.areMissing(searchOf(survey))) return { name, advice: discovery.layers.advice };
	}
	return undefined;
}

/** Completes the miners, their sector sizes and the network. */
export async function surveyChain(survey: Survey, signal?: AbortSignal): Promise<void> {
	const { findings } = survey;
	const named = findings.get('miners');
	// If nothing names the miners, the paths are listed in full to find them all. Otherwise a sample is enough.
	const read = named === undefined ? listSectorMiners : readSectorFiles;
	const files = await findings.optional(SECTOR_FILES, () => read(findings.get('storage')?.paths ?? [], findings));
	const miners = named ?? files?.miners ?? [];
	const others = files?.miners?.filter((miner) => !miners.includes(miner)).map(minerAddress) ?? [];
	if (others.length > 0) {
		findings.notes.push(
			`The storage paths also hold sectors of ${minersText(others)}. To add them, pass the paths to \`poster-node roster miner import\`.`,
		);
	}
	const chain = await askChain(survey, miners, signal);
	// A repo or worker in --from knows only the sizes of its own miners. The chain knows those of all, so it wins.
	const hasChosenSizes = Boolean(survey.flags.sectorSize ?? survey.flags.confDir);
	if (chain?.sectorSizes?.length && survey.flags.from && !hasChosenSizes) findings.drop('sectorSizes');
	findings.add(...[chain, files].filter((source) => source !== undefined));
}

async function askChain(
	{ flags, findings }: Survey,
	miners: readonly ActorId[],
	signal?: AbortSignal,
): Promise<Source | undefined> {
	const origin = findings.origin('fullNodes');
	const endpoints = (findings.get('fullNodes') ?? []).map(({ url, tokenFile }) => ({
		url,
		tokenFile: flags.tokenFile ?? tokenFile,
	}));
	try {
		return requireMatchesFlags(await askFullNode(endpoints, miners, signal), flags);
	} catch (error) {
		if (!isPosterError(error)) throw error;
		const isDown = ['chain-unreachable', 'chain-timeout'].includes(error.code);
		// With --miner and --sender, or without the chain role, the command needs no full node. So the failure of one that
		// we have merely discovered is only a note.
		const hasMinersAndSenders = flags.from === undefined && flags.miner !== undefined && flags.sender !== undefined;
		const isDispensable = origin !== COMMAND_LINE && (hasMinersAndSenders || flags.roles?.includes('chain') === false);
		// --network lets the operator continue while the full node is down, as the advice below says.
		const isOfflineSetup = isDown && flags.network !== undefined;
		if (isDispensable || isOfflineSetup) {
			findings.notes.push(`Check the full node from ${origin} before you start: ${error.message}`);
			return undefined;
		}
		// An attached mesh answers requests without a full node, so only one that the operator named is an error.
		const isNamedByOperator = flags.fullNode !== undefined || flags.tokenFile !== undefined;
		if (flags.attach !== undefined && !isNamedByOperator) {
			findings.notes.push(`Skipped the full node from ${origin}: ${error.message}`);
			findings.drop('fullNodes');
			return undefined;
		}
		throw new PosterError(error.code, `${error.message} (the full node comes from ${origin})`, {
			meta: error.meta,
			advice: isDown
				? 'Start it, name another with --full-node, or continue without asking it: --network mainnet.'
				: error.advice,
		});
	}
}

/** Returns the full node's answer. Throws if it contradicts --network or --sector-size. */
function requireMatchesFlags(chain: Source, { network, sectorSize }: SurveyFlags): Source {
	if (network !== undefined && (chain.network ?? network) !== network) {
		throw new PosterError('chain-network', `the full node is on ${chain.network}, but --network is ${network}`, {
			advice: 'Omit --network, or name another full node with --full-node.',
		});
	}
	const other = chain.sectorSizes?.find((size) => sectorSize?.includes(size) === false);
	if (other === undefined) return chain;
	throw new PosterError('usage', `--sector-size differs from the miner's ${other} on chain`, {
		advice: 'Omit --sector-size.',
	});
}
