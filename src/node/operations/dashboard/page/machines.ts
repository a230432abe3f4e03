/** The members, and the copies of each miner's sectors that they store. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { MinerSummary } from '../../../monitoring/observations/sectors/api.ts';
import type { FleetPath } from '../../../monitoring/observations/sectors/fleet-paths.ts';
import type { Snapshot } from '../snapshot.ts';
import { count, duration, number, size, sum } from './format.ts';
import { card, empty, moreButton, table, tag, useFirst } from './parts.ts';
import { usePoll } from './poll.ts';

const PATHS_REFRESH_MS = 10_000;
const TONES = { up: 'ok', draining: 'warning', down: 'critical' };

export function Nodes({ nodes, notifiers }: Snapshot): VNode {
	const [shown, more] = useFirst(
		nodes.toSorted((a, b) => Number(a.state === 'up') - Number(b.state === 'up')),
		12,
	);
	const rows = table('Node table', shown, {
		Node: ({ name }) => html`<b>${name}</b>`,
		State: ({ state }) => tag(TONES[state], state),
		Roles: ({ roles }) => roles.join(', ') || null,
		'Slots busy': ({ slots, slotsInUse, state }) =>
			slots === 0 || state === 'down' ? null : `${slotsInUse} of ${slots}`,
		'Proof time': ({ proofTimes }) =>
			proofTimes.length === 0
				? null
				: proofTimes.map(
						({ proof, p50Ms }) => html`<div>${duration(Math.max(p50Ms, 1000))} <small>${proof}</small></div>`,
					),
		Hardware: ({ cpu, memoryBytes, gpus }) =>
			cpu && [count(cpu.cores, 'core'), size(memoryBytes ?? 0), ...(gpus ?? [])].join(' · '),
		Version: ({ version }) => version,
		Heartbeat: ({ self, silentMs }) => (self ? 'this node' : silentMs === null ? 'none' : `${duration(silentMs)} ago`),
	});
	const alerts =
		notifiers.length === 0
			? 'No node sends notifications. Set up [alerts] in config.toml.'
			: `Notifications are set up on ${count(notifiers.length, 'node')}`;
	return card('Nodes', alerts, [rows, more]);
}

export function Storage({ miners, paths, pathCount }: Snapshot): VNode | null {
	const [isOpen, setOpen] = useState(false);
	if (miners.length === 0) return null;
	const rows = isOpen ? html`<${AllPaths} first=${paths} miners=${miners} />` : pathTable(paths, miners);
	return card('Storage coverage', null, [
		copies(miners),
		pathCount === 0 ? empty('No storage node reports a path with sectors.') : rows,
		pathCount > paths.length && moreButton(pathCount, isOpen, setOpen),
	]);
}

function AllPaths({ first, miners }: { first: readonly FleetPath[]; miners: readonly MinerSummary[] }): VNode {
	return pathTable(usePoll<FleetPath[]>('api/paths', PATHS_REFRESH_MS).data ?? first, miners);
}

export function pathTable(paths: readonly FleetPath[], miners: readonly MinerSummary[]): VNode {
	return table('Storage paths', paths, {
		Node: ({ node }) => html`<b>${node}</b>`,
		State: ({ problem }) => (problem === null ? tag('ok', 'readable') : tag('critical', 'unavailable')),
		Miners: (path) => (path.miners.length > 2 ? count(path.miners.length, 'miner') : path.miners.join(', ') || null),
		Path: ({ path }) => path,
		Sectors: ({ sectors }) => number(sectors),
		'Read time': ({ speed }) => speed && `${number(speed.readMs)} ms`,
		'Lost if the node fails': ({ node }) =>
			number(sum(miners, ({ lostWith }) => (Object.hasOwn(lostWith, node) ? (lostWith[node] ?? 0) : 0))),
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
