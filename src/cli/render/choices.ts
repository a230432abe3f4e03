/** What `init` or a join chose, and where each value comes from. */

import { minerAddress } from '../../codec/chain/address.ts';
import { hasSender, type Roster } from '../../domain/roster.ts';
import { parseApiInfo } from '../../io/chain/rpc/endpoint-url.ts';
import { type Config, configuredRoles } from '../../node/entry/config.ts';
import { walletsOf } from '../../node/entry/home.ts';
import type { Facts, Findings } from '../../node/entry/setup.ts';
import { safeText } from '../../text/safe-text.ts';

const ITEMS_NAMED = 4;

export interface Choice {
	readonly setting: string;
	readonly value: string;
	readonly source: string | null;
}

export function choicesOf(roster: Roster, config: Config, findings: Findings): Choice[] {
	const { chain, storage, prover, winning, submitter, proofs, network } = config;
	// A row without a value is left out. `fact` is the key under which discovery has recorded the value's origin.
	const rows: [setting: string, value: string | readonly string[] | undefined, fact?: keyof Facts][] = [
		['network', roster.network, 'network'],
		['miners', roster.miners.map(({ miner }) => minerAddress(miner)), 'miners'],
		['senders', roster.miners.map((entry) => (hasSender(entry) ? entry.sender : 'none'))],
		['sector size', proofs.sectorSizes ?? '32GiB', 'sectorSizes'],
		['roles', configuredRoles(config).join(', ') || 'none'],
		['full node', chain && [chain, ...chain.fallback].map(({ url }) => parseApiInfo(url).label), 'fullNodes'],
		['token file', chain?.tokenFile],
		['wallet', submitter && walletsOf(submitter).map((wallet) => (wallet === 'node' ? "the full node's" : wallet))],
		['storage', storage && findings.get('storage')?.paths, 'storage'],
		['slots', prover && slotsText(prover), 'prover'],
		['WinningPoSt', winning?.worker?.[0], 'winning'],
		proofs.testParameters === undefined
			? ['parameters', proofs.params, 'params']
			: ['test parameters', proofs.testParameters],
		['listen', network.listen],
		['shared config', config.extends],
		['miner software', config.minerSoftware?.map(softwareText)],
	];
	return rows.flatMap(([setting, value, fact]) => {
		const source = fact === undefined ? null : findings.origin(fact);
		return value === undefined ? [] : { setting, value: safeText([value].flat().join(', ')), source };
	});
}

function slotsText({ slots, external }: NonNullable<Config['prover']>): string {
	const builtIn = slots.map(({ kind, device = 0, reserve }) => {
		if (kind === 'gpu') return `GPU ${device}`;
		return reserve ? 'reserve CPU' : 'CPU';
	});
	return [...builtIn, ...external.map(({ bin }) => bin)].join(', ') || 'none, only WinningPoSt';
}

function softwareText({ program, api }: NonNullable<Config['minerSoftware']>[number]): string {
	const [first] = api;
	if (api.length > 1) return `${program} on ${api.length} machines`;
	return typeof first === 'object' ? `${program} at ${parseApiInfo(first.url, 'v0').label}` : program;
}

export function renderChoices(choices: readonly Choice[], notes: readonly string[]): string {
	const width = Math.max(...choices.map(({ setting }) => setting.length));
	const lines = choices.map(({ setting, value, source }) => {
		const origin = source === 'default' ? source : `from ${shortList('', source ?? '')}`;
		return `  ${setting.padEnd(width)}  ${shortList(setting, value)}${source === null ? '' : `  (${origin})`}`;
	});
	return [...lines, ...notes.map((note) => `Note: ${safeText(note)}`)].join('\n');
}

/** A fleet has hundreds of paths. The miners appear in full, because the operator must check them. */
function shortList(setting: string, list: string): string {
	const items = setting === 'senders' ? [...new Set(list.split(', '))] : list.split(', ');
	if (setting === 'miners' || items.length <= 2 * ITEMS_NAMED) return items.join(', ');
	return `${items.slice(0, ITEMS_NAMED).join(', ')} and ${items.length - ITEMS_NAMED} more`;
}

/** The changes to make in an attached system. */
export function renderSteps(steps: readonly string[]): string {
	const lines = steps.map((step, i) => `  ${i + 1}. ${step.split('\n').map(safeText).join('\n       ')}`);
	return [
		'Once the node is running, and when `poster-node maintenance --software --minutes 5` allows a restart:',
		...lines,
	].join('\n');
}
