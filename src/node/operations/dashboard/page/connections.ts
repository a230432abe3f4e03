/** The adapters through which other systems request proofs, and the full nodes. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { Connection, Snapshot } from '../api.ts';
import { count, duration } from './format.ts';
import { card, table, tag, tally, useFolded } from './parts.ts';

export const isFailing = ({ state }: Connection): boolean => state !== 'ready';
const stateText = ({ state, drained }: Connection): string =>
	state === 'node-down' ? `on a node that is ${drained ? 'drained' : 'down'}` : state;

export function Adapters({ adapters, programNames, wallMs }: Snapshot): VNode | null {
	const [shown, more] = useFolded(failingFirst(adapters), isFailing);
	if (adapters.length === 0) return null;
	const rows = table('Adapter table', shown, {
		Node: ({ node }) => html`<b>${node}</b>`,
		State: stateTag,
		Software: ({ caller }) => programNames[caller],
		Adapter: ({ name }) => name,
		Miners: ({ miners }) =>
			miners === null ? 'any' : miners.length > 3 ? count(miners.length, 'miner') : miners.join(', '),
		Proofs: ({ window, winning }) => [window ? 'WindowPoSt' : [], winning ? 'WinningPoSt' : []].flat().join(', '),
		'Last request': ({ lastRequestWallMs: last }) =>
			last === null ? 'none since the start' : `${duration(wallMs - last)} ago`,
	});
	return card('Adapters', tally(adapters.map(stateText)), [rows, more]);
}

export function FullNodes({ fullNodes }: Snapshot): VNode | null {
	const [shown, more] = useFolded(failingFirst(fullNodes), isFailing);
	if (fullNodes.length === 0) return null;
	const rows = table('Full node table', shown, {
		Node: ({ node }) => html`<b>${node}</b>`,
		State: stateTag,
		URL: ({ url }) => url,
	});
	return card('Full nodes', tally(fullNodes.map(stateText)), [rows, more]);
}

function failingFirst<Row extends Connection>(rows: readonly Row[]): Row[] {
	return rows.toSorted((a, b) => Number(isFailing(b)) - Number(isFailing(a)));
}

function stateTag({ state, alarm, drained }: Connection): VNode {
	if (drained) return tag('warning', 'node drained');
	if (state === 'connecting') return tag('warning', state);
	return tag(state === 'ready' ? 'ok' : 'critical', alarm ?? state.replace('-', ' '));
}
