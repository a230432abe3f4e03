/** The members, and the copies of each miner's sectors that they store. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FleetPath, MinerSummary, Snapshot } from '../api.ts';
import { count, duration, number, size, sum } from './format.ts';
import { card, empty, FEW_ROWS, moreButton, pollNote, table, tag, tally, useFolded } from './parts.ts';
import { usePoll } from './poll.ts';

const PATHS_REFRESH_MS = 10_000;
const TONES = { up: 'ok', draining: 'warning', drained: 'warning', joining: 'warning', down: 'critical' };

type Node = Snapshot['nodes'][number];

const stateOf = ({ state, joining, drained }: Node): keyof typeof TONES =>
	(joining && 'joining') || (drained && 'drained') || state;
export const isDown = (node: Node): boolean => stateOf(node) === 'down';

export function Nodes({ nodes, notifiers }: Snapshot): VNode {
	const sorted = nodes.toSorted((a, b) => stateOf(a).localeCompare(stateOf(b)));
	const [shown, more] = useFolded(sorted, isDown, ({ state }) => state !== 'up');
	const rows = table('Node table', shown, {
		Node: ({ name }) => html`<b>${name}</b>`,
		State: (node) => tag(TONES[stateOf(node)], stateOf(node)),
		Roles: ({ roles, winningOnly }) => [...roles, ...(winningOnly ? ['winning'] : [])].join(', ') || null,
		'Slots busy': ({ slots, slotsInUse, state }) =>
			slots === 0 || state === 'down' ? null : `${slotsInUse} of ${slots}`,
		'Proof time': ({ proofTimes }) => (proofTimes.length === 0 ? null : proofTimes.map(proofTime)),
		Hardware: hardware,
		Version: ({ version }) => version,
		Heartbeat: heartbeat,
	});
	const alerts =
		notifiers.length === 0
			? 'No node sends notifications. Set up [alerts] in config.toml.'
			: `Notifications are set up on ${count(notifiers.length, 'node')}`;
	return card(
		'Nodes',
		[tally(sorted.map(stateOf)), alerts].map((text) => html`<span>${text}</span>`),
		[rows, more],
	);
}

function proofTime({ proof, device, p50Ms }: Node['proofTimes'][number]): VNode {
	return html`<div>${duration(Math.max(p50Ms, 1000))} <small>${proof} ${device}</small></div>`;
}

function hardware({ cpu, memoryBytes, gpus }: Node): VNode | null {
	const cards = [...Map.groupBy(gpus ?? [], String)].map(([name, { length }]) => html`<div>${length} × ${name}</div>`);
	return cpu && html`<div>${count(cpu.cores, 'core')} · ${size(memoryBytes ?? 0)}</div>${cards}`;
}

/** A healthy storage node of a large mesh is quiet for minutes, so the age matters only for a member that is down. */
function heartbeat({ self, state, silentMs }: Node): string {
	if (self) return 'this node';
	if (silentMs === null) return 'none';
	return state === 'down' ? `${duration(silentMs)} ago` : 'on time';
}

type Mesh = Pick<Snapshot, 'miners' | 'nodes'>;

/** Undefined while the path can be read. */
function faultOf({ node, problem }: FleetPath, nodes: Snapshot['nodes']): string | undefined {
	const stopped = nodes.find(({ name, state }) => name === node && state === 'down');
	if (stopped) return stopped.drained ? 'node drained' : 'node down';
	return problem === null ? undefined : 'unavailable';
}

/** The snapshot has only the first few paths. `AllPaths` loads the rest when the table is unfolded. */
export function Storage({ miners, nodes, paths, pathCount, brokenPaths }: Snapshot): VNode | null {
	const [isOpen, setOpen] = useState(false);
	if (miners.length === 0) return null;
	const first = pathCount <= FEW_ROWS ? paths : paths.filter((path) => faultOf(path, nodes) !== undefined);
	const unlisted = isOpen ? 0 : brokenPaths - first.length;
	const readable = `${pathCount - brokenPaths} of ${count(pathCount, 'path')} readable`;
	const rows = isOpen ? html`<${AllPaths} ...${{ first, miners, nodes }} />` : pathTable(first, miners, nodes);
	return card('Storage coverage', readable, [
		copies(miners),
		pathCount === 0 ? empty('No storage node reports a path with sectors.') : rows,
		unlisted > 0 && html`<p>${tag('critical', `${count(unlisted, 'more path')} cannot be read`)}</p>`,
		pathCount > first.length && moreButton(pathCount, isOpen, setOpen),
	]);
}

function AllPaths({ first, miners, nodes }: Mesh & { first: readonly FleetPath[] }): VNode {
	const polled = usePoll('api/paths', PATHS_REFRESH_MS);
	const all = polled.data ?? first;
	const brokenFirst = all.toSorted((a, b) => Number(!faultOf(a, nodes)) - Number(!faultOf(b, nodes)));
	return html`${pollNote(polled)}${pathTable(brokenFirst, miners, nodes)}`;
}

export function pathTable(
	paths: readonly FleetPath[],
	miners: readonly MinerSummary[],
	nodes: Mesh['nodes'],
): VNode | null {
	return table('Storage paths', paths, {
		Node: ({ node }) => html`<b>${node}</b>`,
		State: (path) => tag(faultOf(path, nodes) ? 'critical' : 'ok', faultOf(path, nodes) ?? 'readable'),
		Miners: (path) => (path.miners.length > 2 ? count(path.miners.length, 'miner') : path.miners.join(', ') || null),
		Path: ({ path }) => path,
		Sectors: ({ sectors }) => number(sectors),
		'Read time': (path) => (path.speed && !faultOf(path, nodes) ? `${number(path.speed.readMs)} ms` : null),
		'Lost if the node fails': (path) => {
			// The counts are those of readable sectors. A path that cannot be read has already lost its own.
			if (faultOf(path, nodes) !== undefined) return null;
			const { node } = path;
			// Both map a node's name to a number of sectors.
			const counts = miners.flatMap(({ lostWith, alsoLostWithMachine = {} }) => [lostWith, alsoLostWithMachine]);
			return number(sum(counts, (byNode) => (Object.hasOwn(byNode, node) ? (byNode[node] ?? 0) : 0)));
		},
	});
}

/** One bar for the sectors of all these miners. */
export function copies(miners: readonly MinerSummary[]): VNode {
	const total = (key: 'live' | 'oneHolder' | 'noHolder'): number => sum(miners, (miner) => miner[key]);
	const name = miners.length === 1 ? miners[0]?.miner : count(miners.length, 'miner');
	const shares = [
		{ tone: 'ok', sectors: total('live') - total('oneHolder') - total('noHolder'), label: 'several copies' },
		{ tone: 'upcoming', sectors: total('oneHolder'), label: 'one copy' },
		{ tone: 'critical', sectors: total('noHolder'), label: 'no readable copy' },
	].filter(({ sectors }) => sectors > 0);
	return html`<div class="heading">
			<h3>${name} <small>${count(total('live'), 'sector')}</small></h3>
			<div class="aside">${shares.map(({ tone, sectors, label }) => html`<span class="key ${tone}">${number(sectors)} with ${label}</span>`)}</div>
		</div>
		<div class="track copies">${shares.map(({ tone, sectors }) => html`<i class=${tone} style=${{ flexGrow: sectors }} />`)}</div>`;
}
