/** Checks that the config names the program that proves each miner, and an API at which to probe it. */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { minersText } from '../../../text/lists.ts';
import { servedMiners } from '../../base/config/served-miners.ts';
import { type ExaminedNode, type Finding, type Findings, ok } from './finding.ts';

const MANUAL = 'docs/setup.md#the-miner-software';

/** A gap is no warning: another member may have the entry, and a miner that only the mesh proves needs none. */
export function* checkSoftware({ home, config, roster }: ExaminedNode): Findings {
	const records = config.minerSoftware ?? [];
	for (const { program, miners, api, fullNodes } of records) {
		const entry = `the ${program} entry for ${namesOf(miners)}`;
		if (api.length === 0) {
			yield gap(`${entry} has no api to probe`, `Add the program's address to miner_software.api`);
		} else if (fullNodes.length === 0) {
			yield gap(
				`${entry} has no full_nodes, so nothing notices when its full node stops syncing`,
				"Add the program's full node to miner_software.full_nodes",
			);
		} else yield ok(`${entry} has an api and full_nodes`);
	}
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
	yield { ...finding, fix: `${finding.fix}\n${example(first)}` };
}

function gap(message: string, edit: string): Finding {
	return { status: 'skip', message, fix: `${edit}, and run \`poster-node reload\` (${MANUAL}).` };
}

function example(miner: ActorId): string {
	return [
		'[[miner_software]]',
		'program = "lotus"  # or "curio" or "damocles"',
		`miners = ["${minerAddress(miner)}"]`,
		'api = ["http://HOST:2345"]  # Curio: port 12300 of each machine. Damocles: port 1789.',
		'full_nodes = ["http://HOST:1234"]  # those that the program itself uses',
	].join('\n');
}

function namesOf(miners: readonly ActorId[]): string {
	return minersText(miners.map(minerAddress));
}
