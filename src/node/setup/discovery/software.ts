/**
 * Works out which program proves each miner today, for the [[miner_software]] entries of a new config. With such an
 * entry, a node checks the program and its full nodes, and so notices an outage before a proof is late.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { PROGRAM_KINDS, type ProgramKind } from '../../../domain/program-kinds.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { minersText } from '../../../text/lists.ts';
import { compact, type Table } from '../../base/config/load/normalize.ts';
import type { Endpoint, Findings, Software } from '../../programs/common/findings.ts';
import { PROGRAMS } from '../../programs/index.ts';
import { connectFullNode } from './probes.ts';
import { type Survey, searchOf } from './survey.ts';

const MANUAL = 'docs/setup.md#the-miner-software';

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
	const byProgram = Map.groupBy(survey.findings.all('software'), ({ program }) => program);
	// Among equally certain programs, the one with the earlier source wins.
	const programs = attach === undefined ? [...new Set([...byProgram.keys(), ...PROGRAM_KINDS])] : [attach];
	const instancesOf = (program: ProgramKind): Promise<Software[]> =>
		PROGRAMS[program].discovery.findInstances(byProgram.get(program) ?? [], searchOf(survey));
	const completed = (await Promise.all(programs.map(instancesOf))).flat();
	// MINER_API_INFO and a repo can name the same lotus-miner, and only the repo has its settings.
	return completed.sort((a, b) => certainty(b) - certainty(a) || Number('repo' in b) - Number('repo' in a));
}

/** How sure it is that a program proves its miners: it runs, or its files name them, or neither. */
function certainty({ isRunning, miners = [] }: Software): number {
	if (isRunning) return 2;
	return miners.length > 0 ? 1 : 0;
}

/**
 * The miners that a program proves, among those that no earlier candidate has taken. A program that names none takes
 * all that are left. But a stopped lotus-miner, whose files do not name its one miner, takes none if several are left.
 */
function minersOf({ program, miners = [] }: Software, unclaimed: ReadonlySet<ActorId>): ActorId[] {
	if (miners.length > 0) return miners.filter((miner) => unclaimed.has(miner));
	return !PROGRAMS[program].servesMany && unclaimed.size > 1 ? [] : [...unclaimed];
}

async function recordOf(software: Software, miners: readonly ActorId[], { findings }: Survey): Promise<Table> {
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
		...software.settings,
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
