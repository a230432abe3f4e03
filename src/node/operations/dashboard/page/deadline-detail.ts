/** The partitions and the bad sectors of the deadline that was clicked, and what became of its latest proofs. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { DeadlineReport, DeadlineSummary, MinerSummary } from '../api.ts';
import { count, number } from './format.ts';
import { Panel } from './panel.ts';
import { empty, pollNote, table, tag, useFirst } from './parts.ts';
import { Outcomes } from './past-detail.ts';
import { usePoll } from './poll.ts';

const REFRESH_MS = 5_000;

interface DetailProps {
	readonly miner: MinerSummary;
	readonly deadline: DeadlineSummary;
	readonly epoch: number;
	readonly close: () => void;
}

export function DeadlineDetail({ miner, deadline, epoch, close }: DetailProps): VNode {
	const polled = usePoll(`api/deadline/${miner.minerId}/${deadline.index}`, REFRESH_MS);
	const hasStarted = epoch >= deadline.challenge;
	return html`<${Panel} title="Deadline ${deadline.index} of ${miner.miner}" close=${close}>
		<h4>${hasStarted ? 'Proofs of this proving period' : 'Proofs of the last proving period'}</h4>
		<${Outcomes} miner=${miner.miner} close=${deadline.close - (hasStarted ? 0 : miner.provingPeriod)} />
		<h4>Sectors now</h4>
		${pollNote(polled)}${polled.data && content(polled.data)}
	<//>`;
}

function content(answer: DeadlineReport | { readonly error: string }): VNode {
	return 'error' in answer ? empty(`Not available: ${answer.error}.`) : html`<${Tables} ...${answer} />`;
}

function Tables({ miner, deadline, partitions, bad, badCount }: DeadlineReport): VNode {
	const [somePartitions, morePartitions] = useFirst(
		partitions.toSorted((a, b) => Math.sign(b.bad) - Math.sign(a.bad)),
		10,
		(row) => row.bad > 0,
	);
	const [someSectors, moreSectors] = useFirst(bad, 10);
	if (partitions.length === 0) return empty('This deadline has no partitions.');
	const partitionTable = table('Partitions', somePartitions, {
		Partition: ({ partition }) => html`<b>${partition}</b>`,
		State: (row) =>
			row.bad > 0 ? tag('critical', count(row.bad, 'bad sector')) : tag('ok', row.proven ? 'proven' : 'healthy'),
		Live: ({ live }) => number(live),
		Active: ({ active }) => number(active),
		Faulty: ({ faulty }) => number(faulty),
		Recovering: ({ recovering }) => number(recovering),
	});
	if (badCount === 0) return html`${partitionTable}${morePartitions}${empty('No sector is faulty or without a copy.')}`;
	const sectorTable = table('Bad sectors', someSectors, {
		Sector: ({ sector }) => html`<b>${sector}</b>`,
		Partition: ({ partition }) => partition,
		'On chain': ({ state }) => state,
		Copies: ({ holders }) =>
			holders.length === 0
				? 'no storage node has the files'
				: holders.map(
						({ node, path, problem }) =>
							html`<div class="wrap"><b>${node}</b> ${path}<br /><small>${problem ?? 'readable'}</small></div>`,
					),
	});
	const listed = bad.length < badCount ? `These are the first ${bad.length} of ${number(badCount)} bad sectors. ` : '';
	const check = `${listed}To test the files, run \`poster-node check --miner ${miner} --deadline ${deadline}\`.`;
	return html`${partitionTable}${morePartitions}${sectorTable}${moreSectors}${empty(check)}`;
}
