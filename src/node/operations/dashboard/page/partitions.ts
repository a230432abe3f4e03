/** The open partitions as bars. Those that need attention come first. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { PartitionBar, Snapshot } from '../api.ts';
import { duration, number } from './format.ts';
import { card, empty, oldChainTag, tag, useFirst } from './parts.ts';

const STAGES = ['Read', 'Prove', 'Submit', 'Confirm'];

/** `stages` is how many of the four `STAGES` of the bar are filled. `tone` is a color class of base.css. */
type Phase = readonly [label: string, stages: number, tone: string];
/** The labels are those of `phaseText`. */
export const PHASES: Readonly<Record<string, Phase>> = {
	open: ['waiting', 0, 'unknown'],
	gather: ['reading', 0.5, 'busy'],
	ready: ['queued', 1, 'busy'],
	prove: ['proving', 1, 'busy'],
	verify: ['verifying', 1.95, 'busy'],
	proven: ['proven', 2, 'busy'],
	signed: ['signed', 2.4, 'busy'],
	pending: ['pending', 2.7, 'busy'],
	dead: ['resending', 2, 'warning'],
	included: ['included', 3.4, 'ok'],
	done: ['landed', 4, 'ok'],
	posted: ['posted', 4, 'ok'],
	missed: ['missed', 4, 'critical'],
};

function phaseOf({ kind, phase, permille }: PartitionBar): Phase {
	const [label, stages, tone] = PHASES[phase] ?? [phase, 0, 'unknown'];
	// Dry runs and outside requests end with the proof.
	if (kind !== 'post' && phase === 'proven') return [label, stages, 'ok'];
	return [label, phase === 'prove' ? stages + permille / 1000 : stages, tone];
}

const isTroubled = ({ phase, isSilent, skipped }: PartitionBar): boolean =>
	phase === 'missed' || isSilent || skipped > 0;

/** Lowest first: troubled, taken over, being read or proven, waiting or being sent, and finished. */
function priority(bar: PartitionBar): number {
	const [, stages, tone] = phaseOf(bar);
	if (isTroubled(bar)) return 0;
	if (tone === 'ok') return 4;
	if (bar.takenFrom !== null) return 1;
	return stages > 0 && stages < 2 ? 2 : 3;
}

export function Partitions({ partitions, epoch, chainAgeMs }: Snapshot): VNode {
	const [first, more] = useFirst(
		partitions.toSorted((a, b) => priority(a) - priority(b)),
		10,
		isTroubled,
	);
	if (partitions.length === 0) {
		const idle = 'Nothing is due. Proving starts 20 epochs before a deadline opens.';
		return card(
			'Open partitions',
			oldChainTag(chainAgeMs),
			empty(epoch < 0 ? 'This node knows of no partition.' : idle),
		);
	}
	const byLabel = Map.groupBy(
		partitions.map(phaseOf).sort((a, b) => a[1] - b[1]),
		([label]) => label,
	);
	const totals = [...byLabel].map(([label, { length }]) => html`<span>${number(length)} ${label}</span>`);
	// A short list keeps its order, so that rows do not jump.
	const shown = more === null ? partitions : first;
	return card(
		'Open partitions',
		[oldChainTag(chainAgeMs), totals],
		html`<div class="partition titles" aria-hidden="true">
			<span>Partition</span><span class="bar">${STAGES.map((stage) => html`<span>${stage}</span>`)}</span>
			<span>Stage</span><span>Node</span><span class="left">Deadline</span>
		</div>
		<ul>${shown.map(row)}</ul>${more}`,
	);
}

function row(bar: PartitionBar): VNode {
	const [label, stages, tone] = phaseOf(bar);
	const place = bar.kind === 'request' ? 'outside request' : `deadline ${bar.deadline} · #${bar.partition}`;
	const afterClose = bar.kind === 'request' ? '–' : 'closed';
	const fill = (stage: number): object => ({ width: `${100 * Math.min(1, Math.max(0, stages - stage))}%` });
	return html`<li key=${bar.work} class="partition">
		<span><b>${bar.miner}</b> <span class="muted">${place}</span></span>
		<span class="bar ${bar.takenFrom !== null && tone === 'busy' ? 'takeover' : tone}" aria-hidden="true">
			${STAGES.map((_, stage) => html`<span class="track"><i style=${fill(stage)} /></span>`)}
		</span>
		<span class="stage">${label}${bar.phase === 'prove' && ` ${Math.floor(bar.permille / 10)}%`}</span>
		<span class="who">
			${bar.node ?? '–'}
			${bar.takenFrom !== null && tag('takeover', `took over from ${bar.takenFrom}`)}
			${bar.backup !== null && tag('unknown', `also ${bar.backup}`)}
			${bar.isSilent && tag('warning', 'silent')}
			${bar.skipped > 0 && tag('critical', `${number(bar.skipped)} skipped`)}
			${bar.held !== null && html`<small class="muted">${bar.held}</small>`}
			${bar.kind === 'dry' && tag('unknown', 'dry run')}
		</span>
		<span class="left muted">${bar.leftMs > 0 ? `closes in ${duration(bar.leftMs)}` : afterClose}</span>
	</li>`;
}
