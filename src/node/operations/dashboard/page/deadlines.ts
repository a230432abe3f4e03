/** A miner's timeline. It starts at the open deadline, and a bar's height shows the number of sectors. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { DeadlineSummary, MinerSummary, Snapshot } from '../api.ts';
import { DeadlineDetail } from './deadline-detail.ts';
import { count, duration, number, size } from './format.ts';
import { card, empty, oldChainTag } from './parts.ts';
import { type Cell, legend, strip } from './strip.ts';

export const LEGEND = {
	ok: 'proven',
	busy: 'proof due',
	upcoming: 'upcoming',
	warning: 'recovering',
	critical: 'faulty or at risk',
};

/** With several miners, the fleet table leads to the timelines. */
export function Deadlines(snapshot: Snapshot): VNode | null {
	const { miners, verdicts } = snapshot;
	const [miner] = miners;
	if (miner === undefined) {
		const text = 'Deadlines and storage coverage appear when a chain node has read a miner.';
		const advice = verdicts.some(({ requestsOnly }) => requestsOnly)
			? ' To add one, see docs/adapters.md#without-a-full-node.'
			: '';
		return card('Deadlines', null, empty(text + advice));
	}
	if (verdicts.length > 1) return null;
	return card('Deadlines', legend(LEGEND), timeline(miner, snapshot));
}

export function timeline(miner: MinerSummary, { epoch, epochMs, chainAgeMs }: Snapshot): VNode {
	const deadlines = miner.deadlines.toSorted((a, b) => a.open - b.open);
	const mostSectors = Math.max(1, ...deadlines.map(({ live }) => live));
	const cells = deadlines.map(
		(deadline): Cell => ({
			key: deadline.index,
			deadline: deadline.index,
			tone: toneOf(deadline, epoch),
			fill: deadline.live === 0 ? 0 : 0.3 + (0.7 * deadline.live) / mostSectors,
			text: describe(deadline, epoch, epochMs),
			detail: (close) => html`<${DeadlineDetail} ...${{ miner, deadline, epoch, close }} />`,
		}),
	);
	return strip({
		label: `Deadlines of ${miner.miner}`,
		title: html`${miner.miner} <small>${size(miner.live * miner.sectorSize)}</small> ${oldChainTag(chainAgeMs)}`,
		cells,
		usual: cells.find(({ fill }) => fill > 0),
		axis: ['now', ...[1, 2, 3].map((quarter) => `+${duration((miner.provingPeriod * epochMs * quarter) / 4)}`)],
	});
}

function toneOf(deadline: DeadlineSummary, epoch: number): keyof typeof LEGEND {
	if (deadline.atRisk > 0 || deadline.faulty > deadline.recovering) return 'critical';
	if (deadline.recovering > 0) return 'warning';
	if (epoch < deadline.challenge) return 'upcoming';
	return deadline.provenPartitions >= deadline.duePartitions ? 'ok' : 'busy';
}

function describe(deadline: DeadlineSummary, epoch: number, epochMs: number): string {
	const { index, open, close, live, partitions, duePartitions, provenPartitions, faulty, recovering, atRisk } =
		deadline;
	const when =
		epoch < open
			? `opens in ${duration((open - epoch) * epochMs)}`
			: `closes in ${duration((close - epoch) * epochMs)}`;
	if (live === 0) return `Deadline ${index} ${when} · no sectors`;
	const due = count(duePartitions, 'partition');
	const progress = epoch < open ? due : `${provenPartitions} of ${due} on chain`;
	const problems = Object.entries({ faulty, recovering, 'at risk': atRisk }).filter(([, sectors]) => sectors > 0);
	return [
		`Deadline ${index} ${when}`,
		duePartitions === 0 ? `${count(partitions, 'partition')}, no proof due` : progress,
		count(live, 'sector'),
		...problems.map(([state, sectors]) => `${number(sectors)} ${state}`),
	].join(' · ');
}
