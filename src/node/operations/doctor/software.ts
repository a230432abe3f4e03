/** Checks that the config names the program that proves each miner, and probes it once. */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Http } from '../../../ports/http.ts';
import { minersText } from '../../../text/lists.ts';
import type { Config } from '../../base/config/config.ts';
import { programIn } from '../../base/config/miner-software.ts';
import { servedMiners } from '../../base/config/served-miners.ts';
import { PROGRAMS } from '../../monitoring/observations/miner-software/find-software.ts';
import { probeProgram } from '../../monitoring/observations/miner-software/probe.ts';
import {
	fullNodeState,
	type PartState,
	processState,
} from '../../monitoring/observations/miner-software/software-faults.ts';
import { type ExaminedNode, type Finding, type Findings, ok, warn } from './finding.ts';

const MANUAL = 'docs/setup.md#the-miner-software';

/** Each program's own lines in an example entry. */
const EXAMPLE_LINES = {
	lotus: ['api = ["http://HOST:2345"]  # Write one entry for each lotus-miner.'],
	curio: ['api = ["http://HOST:12300"]  # every machine that runs WindowPoSt or WinningPoSt'],
	damocles: ['api = ["http://HOST:1789"]'],
	unknown: [
		'api = ["http://HOST:2345"]  # Curio: port 12300 of each machine. Damocles: port 1789.',
		'# Write one entry for each lotus-miner. For Curio or Damocles, list all its miners in one entry.',
	],
};

type Entry = NonNullable<Config['minerSoftware']>[number];

export async function* checkSoftware({ home, config, roster }: ExaminedNode, http: Pick<Http, 'post'>): Findings {
	const records = config.minerSoftware ?? [];
	yield* (await Promise.all(records.map((record) => checkEntry(record, http)))).flat();
	if (config.chain === undefined) return;
	const named = new Set(records.flatMap(({ miners }) => miners));
	const served = servedMiners(roster, home.identity.id).map(({ miner }) => miner);
	const unnamed = served.filter((miner) => !named.has(miner));
	const [first] = unnamed;
	if (first === undefined) return;
	const finding = gap(
		`this node has no [[miner_software]] entry for ${namesOf(unnamed)}`,
		'The entry lets the mesh report a dead lotus-miner, Curio or Damocles within minutes. Unless another node has it, add one like this to config.toml',
	);
	yield { ...finding, fix: `${finding.fix}\n${example(config, first, unnamed)}` };
}

async function checkEntry(record: Entry, http: Pick<Http, 'post'>): Promise<Finding[]> {
	const { program, miners, api, fullNodes } = record;
	const { name } = PROGRAMS[program];
	const subject = namesOf(miners.toSorted((a, b) => a - b));
	const probe = await probeProgram(record, http, new AbortController().signal);
	// Only a running node knows whether the program must run WindowPoSt, so its alarm reports a missing task.
	const faults = [
		...miners.flatMap((miner) => warningsOf(processState(name, probe, miner, false), subject)),
		...warningsOf(fullNodeState(PROGRAMS[program], probe), `${subject} (full node)`),
	];
	// A dead machine is a fault of each of its miners.
	const findings = [...new Map(faults.map((fault) => [fault.message, fault])).values()];
	const entry = `the ${program} entry for ${subject}`;
	if (api.length === 0)
		findings.push(gap(`${entry} has no api to probe`, "Add the program's address to miner_software.api"));
	if (fullNodes.length === 0) {
		const message = `${entry} has no full_nodes, so nothing notices when its full node stops syncing`;
		findings.push(gap(message, "Add the program's full node to miner_software.full_nodes"));
	}
	return findings.length > 0 ? findings : [ok(`${name} and its full node answer for ${subject}`)];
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
function gap(message: string, edit: string): Finding {
	return { status: 'skip', message, fix: `${edit}, and run \`poster-node reload\` (${MANUAL}).` };
}

/** An entry overrides the program that an adapter implies, so the example must not name another one. */
function example(config: Config, first: ActorId, unnamed: readonly ActorId[]): string {
	const program = programIn(config, first);
	const miners = program !== undefined && PROGRAMS[program].servesMany ? unnamed : [first];
	return [
		'[[miner_software]]',
		program === undefined ? 'program = "lotus"  # or "curio" or "damocles"' : `program = "${program}"`,
		`miners = [${miners.map((miner) => `"${minerAddress(miner)}"`).join(', ')}]`,
		...EXAMPLE_LINES[program ?? 'unknown'],
		'full_nodes = ["http://HOST:1234"]  # those that the program itself uses',
	].join('\n');
}

function namesOf(miners: readonly ActorId[]): string {
	return minersText(miners.map(minerAddress));
}
