/**
 * The checks of `doctor` for [[miner_software]]. Each entry names the program that proves some miners, so that the node
 * can watch it. This probes each program, its full nodes and its workers once. If a miner has no entry, the finding
 * shows one to paste.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import { expected, isPosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { PROGRAM_KINDS } from '../../../domain/program-kinds.ts';
import { quickFilesWith } from '../../../io/native/storage/probe-storage.ts';
import type { Http } from '../../../ports/http.ts';
import { listText, minersText } from '../../../text/lists.ts';
import type { Config } from '../../base/config/config.ts';
import { minerSoftwareOf, programIn } from '../../base/config/resolve/miner-software.ts';
import { servedMiners } from '../../base/config/served-miners.ts';
import { probeWorkers } from '../../monitoring/observations/miner-software/probes/machine-workers.ts';
import { probeProgram } from '../../monitoring/observations/miner-software/probes/probe.ts';
import {
	beaconFault,
	fullNodeState,
	laggingFullNode,
	type PartState,
	processState,
	withDeadWorkers,
} from '../../monitoring/observations/miner-software/probes/software-faults.ts';
import type { Worker } from '../../programs/common/workers.ts';
import { PROGRAMS } from '../../programs/index.ts';
import { type ExaminedNode, type Finding, type Findings, ok, skip, warn } from './finding.ts';

const MANUAL = 'docs/setup.md#the-miner-software';

type Entry = NonNullable<Config['minerSoftware']>[number];

/** The workers that a running node probes for an entry. */
export type WorkersOf = (record: Entry) => readonly Worker[];

/** `epoch` is the head of this node's own full node, or -1. */
export async function* checkSoftware(
	{ home, config, roster }: ExaminedNode,
	http: Pick<Http, 'post'>,
	workersOf: WorkersOf = () => [],
	epoch: Promise<number> = Promise.resolve(-1),
): Findings {
	const records = config.minerSoftware ?? [];
	const checks = records.flatMap((record) => [
		checkEntry(record, http, epoch),
		checkWorkers(record, workersOf(record), http),
	]);
	yield* (await Promise.all([...checks, checkIgnoredFiles(config)])).flat();
	if (config.chain === undefined) return;
	const withEntry = new Set(records.flatMap(({ miners }) => miners));
	const served = servedMiners(roster, home.identity.id).map(({ miner }) => miner);
	const withoutEntry = served.filter((miner) => !withEntry.has(miner));
	const [first] = withoutEntry;
	if (first === undefined) return;
	const finding = missingSetting(
		`this node has no [[miner_software]] entry for ${namesOf(withoutEntry)}`,
		'The entry lets the mesh report dead miner software within minutes. Unless another node has it, add one like this to config.toml',
	);
	yield { ...finding, fix: `${finding.fix}\n${exampleEntry(config, first, withoutEntry)}` };
}

async function checkEntry(record: Entry, http: Pick<Http, 'post'>, epoch: Promise<number>): Promise<Finding[]> {
	const { program, miners, api, fullNodes } = record;
	const { name } = PROGRAMS[program];
	const subject = namesOf(miners.toSorted((a, b) => a - b));
	const probe = await probeProgram(record, http, new AbortController().signal);
	const lag = laggingFullNode(PROGRAMS[program], probe, await epoch);
	const lags = lag && lag.epochsBehind > limits.headBehindEpochs ? [lag] : [];
	// Only a running node knows whether the program must run WindowPoSt, so its alarm reports a missing task.
	const faults = [
		...miners.flatMap((miner) => warningsOf(processState(name, probe, miner, false), subject)),
		...warningsOf(fullNodeState(PROGRAMS[program], probe), `${subject} (full node)`),
		...warningsOf({ state: 'works', faults: [...beaconFault(PROGRAMS[program], probe), ...lags] }, ''),
	];
	// A dead machine is a fault of each of its miners.
	const findings = [...new Map(faults.map((fault) => [fault.message, fault])).values()];
	const entry = `the ${program} entry for ${subject}`;
	if (api.length === 0)
		findings.push(missingSetting(`${entry} has no api to probe`, "Add the program's address to miner_software.api"));
	if (fullNodes.length === 0) {
		const message = `${entry} has no full_nodes, so nothing notices when its full node stops syncing`;
		findings.push(missingSetting(message, "Add the program's full node to miner_software.full_nodes"));
	}
	return findings.length > 0 ? findings : [ok(`${name} and its full node answer for ${subject}`)];
}

const UNFINISHED_SEARCH = skip(
	'the search for files that the miner software ignores did not end in time; a running node completes it',
);

/** The alarm comes only when the software will skip a due sector. This also warns before an upgrade or a recovery. */
async function checkIgnoredFiles(config: Config): Promise<Finding[]> {
	const paths = config.storage?.paths ?? [];
	const programs = new Set(minerSoftwareOf(config).map(({ program }) => PROGRAMS[program]));
	const checks = [...programs]
		.flatMap(({ ignores }) => ignores ?? [])
		.map(async ({ trait, reason, advice }) => {
			const files = await quickFilesWith(trait, paths).catch(expected);
			if (isPosterError(files)) return UNFINISHED_SEARCH;
			return files.length === 0 ? [] : warn(`${reason}: ${listText(files, 'files')}`, advice);
		});
	return (await Promise.all(checks)).flat();
}

async function checkWorkers(record: Entry, workers: readonly Worker[], http: Pick<Http, 'post'>): Promise<Finding[]> {
	const program = PROGRAMS[record.program];
	const probed = await probeWorkers(program, workers, http, new AbortController().signal);
	const dead = warningsOf(withDeadWorkers({ state: 'works', faults: [] }, probed), '');
	if (probed.length === 0 || dead.length > 0) return dead;
	const addresses = probed.map(({ address }) => address);
	return [
		ok(`the ${program.workers?.name} on ${listText(addresses, 'addresses')} answers for ${namesOf(record.miners)}`),
	];
}

/** The program may only be restarting. If the fault lasts, its alarm makes the finding a failure. */
function warningsOf(part: PartState | undefined, outageSubject: string): Finding[] {
	if (part === undefined) return [];
	return part.faults.map(({ host, title, reason, advice }) => ({
		...warn(`${title}. ${reason}`, advice),
		alarm: { code: 'miner-software-down', subject: part.state === 'down' ? outageSubject : host },
	}));
}

/**
 * Reports a missing entry or option as a skipped check. It is not a warning, because another member may have the
 * entry, and a miner that only the mesh proves needs none.
 */
function missingSetting(message: string, edit: string): Finding {
	return { status: 'skip', message, fix: `${edit}, and run \`poster-node reload\` (${MANUAL}).` };
}

/** An entry overrides the program that an adapter implies, so the example must not name another one. */
function exampleEntry(config: Config, first: ActorId, withoutEntry: readonly ActorId[]): string {
	const implied = programIn(config, first);
	const program = implied ?? PROGRAM_KINDS[0];
	const others = implied === undefined ? PROGRAM_KINDS.slice(1) : [];
	const miners = PROGRAMS[program].servesMany ? withoutEntry : [first];
	return [
		'[[miner_software]]',
		`program = "${program}"`,
		`miners = [${miners.map((miner) => `"${minerAddress(miner)}"`).join(', ')}]`,
		PROGRAMS[program].exampleApi,
		...others.map((other) => `# With program = "${other}": ${PROGRAMS[other].exampleApi}`),
		'full_nodes = ["http://HOST:1234"]  # those that the program itself uses',
	].join('\n');
}

function namesOf(miners: readonly ActorId[]): string {
	return minersText(miners.map(minerAddress));
}
