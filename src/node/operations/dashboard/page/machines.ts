/** The members, and the copies of each miner's sectors that they store. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { MinerSummary } from '../../../monitoring/health/api.ts';
import type { Snapshot } from '../snapshot.ts';
import { count, duration, number, size } from './format.ts';
import { card, empty, table, tag, useFirst } from './parts.ts';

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

export function Storage({ miners }: Snapshot): VNode | null {
	const paths = miners.flatMap(({ miner, paths, lostWith }) => paths.map((path) => ({ ...path, miner, lostWith })));
	const [shown, more] = useFirst(
		paths.sort((a, b) => Number(a.problem === null) - Number(b.problem === null)),
		8,
	);
	if (miners.length === 0) return null;
	const rows = table('Storage paths', shown, {
		Node: ({ node }) => html`<b>${node}</b>`,
		State: ({ problem }) => (problem === null ? tag('ok', 'readable') : tag('critical', 'unavailable')),
		Miner: ({ miner }) => miner,
		Path: ({ path }) => path,
		Sectors: ({ sectors }) => number(sectors),
		'Read time': ({ speed }) => speed && `${number(speed.readMs)} ms`,
		'Lost if the node fails': ({ node, lostWith }) => number(Object.hasOwn(lostWith, node) ? (lostWith[node] ?? 0) : 0),
	});
	return card('Storage coverage', null, [
		miners.map(copies),
		paths.length === 0 ? empty('No storage node reports a path.') : rows,
		more,
	]);
}

function copies({ miner, live, oneHolder, noHolder }: MinerSummary): VNode {
	const shares = [
		{ tone: 'ok', sectors: live - oneHolder - noHolder, label: 'several copies' },
		{ tone: 'upcoming', sectors: oneHolder, label: 'one copy' },
		{ tone: 'critical', sectors: noHolder, label: 'no readable copy' },
	].filter(({ sectors }) => sectors > 0);
	return html`<div class="heading">
			<h3>${miner} <small>${count(live, 'sector')}</small></h3>
			<div class="aside">${shares.map(({ tone, sectors, label }) => html`<span class="key ${tone}">${number(sectors)} with ${label}</span>`)}</div>
		</div>
		<div class="track copies">${shares.map(({ tone, sectors }) => html`<i class=${tone} style=${{ flexGrow: sectors }} />`)}</div>`;
}
