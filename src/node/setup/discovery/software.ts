/** Decides which program proves each miner, and drafts the [[miner_software]] entries. */
import { dirname } from 'node:path';
import { minerAddress } from '../../../codec/chain/address.ts';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { parseApiInfo } from '../../../io/chain/endpoint-url.ts';
import { minersText } from '../../../text/lists.ts';
import { endpointsFromEnv } from '../../base/config/environment.ts';
import { apiInfo } from '../../base/config/fields.ts';
import type { Table } from '../../base/config/normalize.ts';
import { compact } from '../../base/config/normalize.ts';
import { type Endpoint, Findings, type Software } from '../../programs/common/findings.ts';
import { type MinerProcess, serversOf, settingOf } from '../../programs/common/processes.ts';
import { askMinerId, connectFullNode } from './probes.ts';
import { readPath } from './read-path.ts';
import { DAMOCLES_REPO, LOTUS_MINER_REPO, repoOf, reposInUse, serverWith } from './repos.ts';
import { daemonsOf, localFullNodes } from './sources.ts';
import type { Survey } from './survey.ts';

const MANUAL = 'docs/setup.md#the-miner-software';
const DAMOCLES_LISTEN = { flags: ['listen'], variables: [] };

/** Call it once the miners are known. Each miner gets at most one entry. */
export async function surveySoftware(survey: Survey): Promise<void> {
	const { findings, flags, shared } = survey;
	if (flags.discover === false || 'miner_software' in shared) return;
	const unclaimed = new Set(findings.get('miners'));
	const records: Table[] = [];
	for (const software of await candidates(survey)) {
		const miners = minersOf(software, unclaimed);
		if (miners.length === 0) continue;
		for (const miner of miners) unclaimed.delete(miner);
		records.push(await recordOf(software, miners, survey));
	}
	findings.add({ origin: 'the miner software', records });
	if (unclaimed.size > 0 && (flags.attach ?? flags.sender) === undefined) {
		findings.notes.push(
			`Found no program that proves ${minersText([...unclaimed].map(minerAddress))}, so a node would notice its failure only by a late proof. To name it, see ${MANUAL}.`,
		);
	}
}

/** A provider who has changed programs often keeps the old repo, so a program that runs comes first. */
async function candidates(survey: Survey): Promise<Software[]> {
	const { attach } = survey.flags;
	const all = [...(await runningPosters(survey)), ...survey.findings.all('software')];
	const found = all.filter(({ program }) => program === (attach ?? program));
	const completed = await Promise.all(
		found.map(async (software) => {
			if (software.program === 'lotus') return completeLotus(software, survey);
			return software.program === 'damocles' ? completeDamocles(software, survey) : software;
		}),
	);
	// MINER_API_INFO and a repo can name the same lotus-miner, and only the repo has its settings.
	return completed.sort((a, b) => certainty(b) - certainty(a) || Number('repo' in b) - Number('repo' in a));
}

/** How sure it is that a program proves its miners: it runs, or its files name them, or neither. */
function certainty({ isRunning, miners = [] }: Software): number {
	if (isRunning) return 2;
	return miners.length > 0 ? 1 : 0;
}

/** The files of a stopped lotus-miner do not name its miner. That is clear only if one miner is left. */
function minersOf({ program, miners = [] }: Software, unclaimed: ReadonlySet<ActorId>): ActorId[] {
	if (miners.length > 0) return miners.filter((miner) => unclaimed.has(miner));
	return program === 'lotus' && unclaimed.size > 1 ? [] : [...unclaimed];
}

async function completeLotus(software: Software, { env, findings, processes = [] }: Survey): Promise<Software> {
	const { repo, api: [api] = [] } = software;
	const answer = api && (await askMinerId(api).catch(expected));
	const miner = isPosterError(answer) ? undefined : answer;
	const server = repo === undefined ? undefined : serverWith(LOTUS_MINER_REPO, repo, processes);
	const findDaemons = async (): Promise<readonly Endpoint[]> => {
		if (server?.env !== undefined) return daemonsOf(server);
		if (repo === undefined) return [];
		// Without its process, assume that a lotus-miner on this machine finds its daemon as this shell would.
		return endpointsFromEnv(env, 'FULLNODE_API_INFO') ?? localFullNodes(env, processes);
	};
	return {
		...software,
		// Lotus grants read permission to a caller without a token (`api/permissioned.go`).
		api: api && [{ url: parseApiInfo(api.url, 'v0').href }],
		miners: miner === undefined ? undefined : [miner],
		isRunning: miner !== undefined,
		fullNodes: await findings.optional("lotus-miner's full node", findDaemons),
	};
}

/** Several managers can serve one miner, and only one that runs with --poster proves. */
function isPoster({ args }: MinerProcess): boolean {
	return args.some((arg) => /^--?poster(=(true|t|1))?$/i.test(arg));
}

/** The proving manager often has a home of its own, so its config may not be among the sources. */
async function runningPosters({ env, processes = [] }: Survey): Promise<Software[]> {
	const posters: Software[] = [];
	for (const home of reposInUse(DAMOCLES_REPO, processes.filter(isPoster))) {
		const read = await readPath(home, new Findings(), env).catch(expected);
		if (!isPosterError(read)) posters.push(...read.sources.flatMap(({ software }) => software ?? []));
	}
	return posters;
}

/** Only the manager's command line has its address. The config file may be a copy from another machine. */
function completeDamocles(software: Software, { processes = [] }: Survey): Software {
	const home = dirname(software.configFile ?? '');
	const servers = serversOf(processes, 'damocles-manage');
	// The home of another user's manager may be unknown.
	const possible = [home, undefined].flatMap((path) => servers.filter((one) => repoOf(one, DAMOCLES_REPO) === path));
	const server = possible.find(isPoster) ?? possible[0];
	if (server === undefined) return software;
	const listen = (settingOf(server, DAMOCLES_LISTEN) ?? ':1789').replace(/^:/, '127.0.0.1:');
	const api = apiInfo.safeParse(listen).success ? [{ url: parseApiInfo(listen, 'v0').href }] : [];
	return { ...software, api, isRunning: true };
}

async function recordOf(software: Software, miners: readonly ActorId[], { findings, flags }: Survey): Promise<Table> {
	const { program, api = [], fullNodes = [] } = software;
	const addresses = miners.map(minerAddress);
	if (api.length === 0) {
		findings.notes.push(
			`Found no API of the program that proves ${minersText(addresses)}. To be told when it stops, add its address to miner_software.api (${MANUAL}).`,
		);
	}
	const usable = await Promise.all(fullNodes.map((endpoint) => weakestAccess(endpoint, findings)));
	const tableOf = ({ url, tokenFile }: Endpoint): Table => compact({ url, token_file: tokenFile });
	return compact({
		program,
		miners: addresses,
		api: api.map(tableOf),
		full_nodes: usable.filter((endpoint) => endpoint !== undefined).map(tableOf),
		repo: software.repo,
		config_file: software.configFile,
		// With an adapter, the entry takes these from [curio], so that there is only one copy to maintain.
		...(program === 'curio' && flags.attach === undefined && findings.get('curio')),
	});
}

/**
 * Keeps the program's token only if the full node needs one for reads, as Venus does. A full node that does not answer
 * is left out: its address may work only on the program's machine, and the node would then page for good.
 */
async function weakestAccess(endpoint: Endpoint, findings: Findings): Promise<Endpoint | undefined> {
	const { href, label } = parseApiInfo(endpoint.url);
	for (const access of [{ url: href }, endpoint]) {
		const answer = await connectFullNode([access]).catch(expected);
		if (!isPosterError(answer)) return access;
		if (answer.code === 'chain-timeout') break;
	}
	findings.notes.push(
		`Your miner software uses the full node at ${label}, which this machine cannot use now. To have it checked, add it to miner_software.full_nodes.`,
	);
	return undefined;
}
