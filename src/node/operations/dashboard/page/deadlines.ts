/** A miner's timeline. It starts at the open deadline, and a bar's height shows the number of sectors. */
import { html } from 'htm/preact';
import type { ComponentChildren, VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { DeadlineSummary, MinerSummary, Snapshot } from '../api.ts';
import { DeadlineDetail } from './deadline-detail.ts';
import { count, duration, number, size } from './format.ts';
import { card, empty } from './parts.ts';

const LEGEND = {
	ok: 'proven',
	busy: 'proof due',
	upcoming: 'upcoming',
	warning: 'recovering',
	critical: 'faulty or at risk',
};

/** With several miners, the fleet table leads to the timelines. */
export function Deadlines({ miners, verdicts, epoch, epochMs }: Snapshot): VNode | null {
	const [miner] = miners;
	if (miner === undefined) {
		const text = 'Deadlines and storage coverage appear when a chain node has read a miner.';
		const advice = verdicts.some(({ requestsOnly }) => requestsOnly)
			? ' To add one, see docs/adapters.md#without-a-full-node.'
			: '';
		return card('Deadlines', null, empty(text + advice));
	}
	if (verdicts.length > 1) return null;
	return card('Deadlines', legend(), html`<${Timeline} ...${{ miner, epoch, epochMs }} />`);
}

export function legend(): ComponentChildren {
	const keys = Object.entries(LEGEND).map(([tone, text]) => html`<span class="key ${tone}">${text}</span>`);
	return ['Click a deadline for its partitions', keys];
}

export function Timeline({ miner, epoch, epochMs }: { miner: MinerSummary; epoch: number; epochMs: number }): VNode {
	const [hovered, setHovered] = useState<number | null>(null);
	const [expanded, setExpanded] = useState<number | null>(null);
	const deadlines = miner.deadlines.toSorted((a, b) => a.open - b.open);
	// The heading describes the deadline under the pointer or focus, else the expanded one, else the next with sectors.
	const wanted = hovered ?? expanded;
	const selected = deadlines.find(({ index, live }) => (wanted === null ? live > 0 : index === wanted)) ?? deadlines[0];
	const mostSectors = Math.max(1, ...deadlines.map(({ live }) => live));
	const reset = (): void => setHovered(null);
	const cells = deadlines.map((deadline) => {
		const { index, live } = deadline;
		const select = (): void => setHovered(index);
		return html`<button key=${index} class=${toneOf(deadline, epoch)} aria-label=${describe(deadline, epoch, epochMs)}
			tabindex=${deadline === selected ? 0 : -1} onFocus=${select} onMouseEnter=${select} onBlur=${reset}
			aria-expanded=${index === expanded} onClick=${() => setExpanded(index === expanded ? null : index)}>
			<i style=${{ height: live === 0 ? 0 : `${30 + (70 * live) / mostSectors}%` }} /><span>${index}</span>
		</button>`;
	});
	const marks = [0, 1, 2, 3].map((quarter) =>
		quarter === 0 ? 'now' : `+${duration((miner.provingPeriod * epochMs * quarter) / 4)}`,
	);
	return html`<div class="timeline">
		<div class="heading">
			<h3>${miner.miner} <small>${size(miner.live * miner.sectorSize)}</small></h3>
			<small class="selected">${selected && describe(selected, epoch, epochMs)}</small>
		</div>
		<div class="cells" role="toolbar" aria-label="Deadlines of ${miner.miner}" onKeyDown=${moveFocus} onMouseLeave=${reset}>${cells}</div>
		<div class="axis" aria-hidden="true">${marks.map((mark) => html`<small>${mark}</small>`)}</div>
		${expanded !== null && html`<${DeadlineDetail} key=${expanded} miner=${miner} index=${expanded} close=${() => setExpanded(null)} />`}
	</div>`;
}

function moveFocus(event: KeyboardEvent): void {
	const cell = event.target as HTMLElement;
	const next = {
		ArrowLeft: cell.previousElementSibling,
		ArrowRight: cell.nextElementSibling,
		Home: cell.parentElement?.firstElementChild,
		End: cell.parentElement?.lastElementChild,
	}[event.key];
	if (!(next instanceof HTMLElement)) return;
	event.preventDefault();
	next.focus();
}

function toneOf(deadline: DeadlineSummary, epoch: number): keyof typeof LEGEND {
	if (deadline.atRisk > 0 || deadline.faulty > deadline.recovering) return 'critical';
	if (deadline.recovering > 0) return 'warning';
	if (epoch < deadline.challenge) return 'upcoming';
	return deadline.provenPartitions >= deadline.duePartitions ? 'ok' : 'busy';
}

function describe(deadline: DeadlineSummary, epoch: number, epochMs: number): string {
	const { index, open, close, live, duePartitions, provenPartitions, faulty, recovering, atRisk } = deadline;
	const when =
		epoch < open
			? `opens in ${duration((open - epoch) * epochMs)}`
			: `closes in ${duration((close - epoch) * epochMs)}`;
	if (live === 0) return `Deadline ${index} ${when} · no sectors`;
	const due = count(duePartitions, 'partition');
	const problems = Object.entries({ faulty, recovering, 'at risk': atRisk }).filter(([, sectors]) => sectors > 0);
	return [
		`Deadline ${index} ${when}`,
		epoch < open ? due : `${provenPartitions} of ${due} on chain`,
		count(live, 'sector'),
		...problems.map(([state, sectors]) => `${number(sectors)} ${state}`),
	].join(' · ');
}
