/** The output of `poster-node roster show`. */
import { minerAddress } from '../../codec/chain/address.ts';
import { hasSender, type Roster, type RosterMiner, type RosterPeer } from '../../domain/roster.ts';
import type { OperatorKey } from '../../node/entry/roster.ts';
import { compareNames } from '../../text/format.ts';
import { type Column, renderTable } from './table.ts';

const columns: readonly Column<RosterPeer>[] = [
	{ title: 'Name', align: 'left', cell: ({ name }) => name },
	{ title: 'Site', align: 'left', cell: ({ site }) => site },
	{ title: 'Weight', align: 'right', cell: ({ weight }) => String(weight) },
	{ title: 'Slots', align: 'right', cell: ({ slots }) => String(slots) },
	{ title: 'Roles', align: 'left', cell: ({ roles }) => roles.join(',') },
	{ title: 'Miners', align: 'left', cell: ({ miners }) => miners.map(minerAddress).join(',') || 'all' },
	{ title: 'Peer id', align: 'left', cell: ({ id }) => id },
];

export function renderRoster(roster: Roster): string {
	const miners = roster.miners.map(({ miner, sender }) => `  ${minerAddress(miner)} ${senderText({ miner, sender })}`);
	const peers = roster.peers.toSorted((a, b) => compareNames(a.name, b.name));
	return [
		`Roster version ${roster.version} of the mesh on ${roster.network}`,
		...miners,
		'',
		renderTable(columns, peers),
	].join('\n');
}

/** `inHome` is true for the key in this home's operator.key. */
export interface KeyRow extends OperatorKey {
	readonly inHome: boolean;
}

const keyColumns: readonly Column<KeyRow>[] = [
	{ title: 'Operator key', align: 'left', cell: ({ name }) => name },
	{ title: 'In this home', align: 'left', cell: ({ inHome }) => (inHome ? 'yes' : 'no') },
	{ title: 'Id', align: 'left', cell: ({ id }) => id },
];

export function renderOperatorKeys(keys: readonly KeyRow[]): string {
	return renderTable(keyColumns, keys);
}

export function senderText(entry: RosterMiner): string {
	return hasSender(entry) ? `sends from ${entry.sender}` : 'has no sender';
}
