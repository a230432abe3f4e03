/** The partitions and the bad sectors of the deadline that was clicked. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { DeadlineReport, MinerSummary } from '../api.ts';
import { count, number } from './format.ts';
import { empty, table, tag, useFirst } from './parts.ts';
import { usePoll } from './poll.ts';

const REFRESH_MS = 5_000;

export function DeadlineDetail({
	miner,
	index,
	close,
}: {
	miner: MinerSummary;
	index: number;
	close: () => void;
}): VNode {
	const { state, data } = usePoll(`api/deadline/${miner.minerId}/${index}`, REFRESH_MS);
	const title = `Deadline ${index} of ${miner.miner}`;
	const waiting = state === 'loading' ? 'Loading.' : 'The node does not answer.';
	return html`<section class="detail" aria-label=${title}>
		<div class="heading"><h3>${title}</h3><button onClick=${close}>Close</button></div>
		${data === undefined ? empty(waiting) : content(data)}
	</section>`;
}

function content(answer: DeadlineReport | { readonly error: string }): VNode {
	return 'error' in answer ? empty(`Not available: ${answer.error}.`) : html`<${Tables} ...${answer} />`;
}

function Tables({ miner, deadline, partitions, bad, badCount }: DeadlineReport): VNode {
	const [somePartitions, morePartitions] = useFirst(
		partitions.toSorted((a, b) => Math.sign(b.bad) - Math.sign(a.bad)),
		10,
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
							html`<div class="copy"><b>${node}</b> ${path}<br /><small>${problem ?? 'readable'}</small></div>`,
					),
	});
	const listed = bad.length < badCount ? `These are the first ${bad.length} of ${number(badCount)} bad sectors. ` : '';
	const check = `${listed}To test the files, run \`poster-node check --miner ${miner} --deadline ${deadline}\`.`;
	return html`${partitionTable}${morePartitions}${sectorTable}${moreSectors}${empty(check)}`;
}
