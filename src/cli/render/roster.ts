/** The output of `poster-node roster show`. */
import { minerAddress } from '../../codec/chain/address.ts';
import { hasSender, type Roster, type RosterMiner, type RosterPeer } from '../../domain/roster.ts';
import type { OperatorKey } from '../../node/entry/roster.ts';
import { compareNames } from '../../text/format.ts';
import { type Column, numberColumn, renderTable, textColumn } from './table.ts';

const columns: readonly Column<RosterPeer>[] = [
	textColumn('Name', ({ name }) => name),
	textColumn('Site', ({ site }) => site),
	numberColumn('Weight', ({ weight }) => weight),
	numberColumn('Slots', ({ slots }) => slots),
	textColumn('Roles', ({ roles }) => roles.join(',')),
	textColumn('Miners', ({ miners }) => miners.map(minerAddress).join(',') || 'all'),
	textColumn('Peer id', ({ id }) => id),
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
	textColumn('Operator key', ({ name }) => name),
	textColumn('In this home', ({ inHome }) => (inHome ? 'yes' : 'no')),
	textColumn('Id', ({ id }) => id),
];

export function renderOperatorKeys(keys: readonly KeyRow[]): string {
	return renderTable(keyColumns, keys);
}

export function senderText(entry: RosterMiner): string {
	return hasSender(entry) ? `sends from ${entry.sender}` : 'has no sender';
}
