/** What the history knows of one deadline: its partitions, the cause of a loss, and the alarms of that time. */
import { html } from 'htm/preact';
import type { ComponentChildren, VNode } from 'preact';
import type { PastDetail, Window } from '../api.ts';
import { compact, duration, number, utc } from './format.ts';
import { Panel } from './panel.ts';
import { empty, pollNote, table, tag, useFirst, withCode } from './parts.ts';
import { usePoll } from './poll.ts';

type Row = PastDetail['rows'][number];

const REFRESH_MS = 5_000;
const TONES = { proven: 'busy', missed: 'critical', posted: 'ok', landed: 'ok' };
const READ_STEPS = ['find', 'open', 'transfer', 'check'];

export function pastPanel({ miner, deadline, close }: Window, onClose: () => void): VNode {
	const title = `Deadline ${deadline} of ${miner}, close at epoch ${number(close)}`;
	return html`<${Panel} key=${title} title=${title} close=${onClose}><${Outcomes} ...${{ miner, close }} /><//>`;
}

const hasLoss = ({ outcome, skips, isDisputed }: Row): boolean => outcome === 'missed' || Boolean(skips || isDisputed);

export function Outcomes({ miner, close }: Omit<Window, 'deadline'>): ComponentChildren {
	const polled = usePoll(`api/past/${miner}/${close}`, REFRESH_MS);
	const { rows = [], events = [], causes = [] } = polled.data ?? {};
	const [someRows, moreRows] = useFirst(rows, 10, hasLoss);
	const [someEvents, moreEvents] = useFirst(events, 5, ({ severity }) => severity === 'critical');
	if (rows.length === 0) return pollNote(polled) ?? empty('The history has no proof and no miss for it.');
	const eventTable = table('Alarms and events', someEvents, {
		'Alarm or event of that time': ({ summary, severity }) =>
			html`<div class="wrap">${severity && tag(severity, severity)} ${summary}</div>`,
		Began: ({ wallMs }) => utc(wallMs),
		Lasted: ({ wallMs, endWallMs }) => (endWallMs === null ? 'still open' : duration(endWallMs - wallMs)),
		'Caused by': (event) => event.cause,
	});
	return [
		pollNote(polled),
		causes.map((cause) => html`<p><b>Cause:</b> ${withCode(cause)}</p>`),
		outcomeTable(someRows),
		moreRows,
		eventTable,
		moreEvents,
	];
}

function outcomeTable(rows: readonly Row[]): VNode | null {
	return table('Outcomes', rows, {
		Partition: ({ partition, wallMs }) => withNote(html`<b>${partition}</b>`, utc(wallMs).slice('2026-'.length)),
		Outcome: ({ outcome, isDisputed }) => (isDisputed ? tag('critical', 'disputed') : tag(TONES[outcome], outcome)),
		Skips: ({ skips, sectors }) =>
			withNote(skips ? tag('warning', number(skips)) : (skips ?? '–'), `of ${number(sectors)}`),
		Prover: ({ prover, leadMs }) =>
			withNote(
				prover,
				leadMs && `ready ${duration(Math.abs(leadMs))} ${leadMs < 0 ? 'after' : 'before'} the other proof landed`,
			),
		Sender: ({ outcome, signer, message }) => (outcome === 'posted' ? 'outside the mesh' : withNote(signer, message)),
		Read: ({ readMs, stepMs }) =>
			withNote(seconds(readMs), READ_STEPS.map((step) => `${step} ${seconds(stepMs?.[step] ?? 0)}`).join(', ')),
		Prove: ({ proveMs, stepMs }) => withNote(seconds(proveMs), stepMs && `verify ${seconds(stepMs['verify'] ?? 0)}`),
		'Landed before the close': ({ outcome, marginMs }) => {
			if (marginMs !== null) return duration(marginMs);
			return outcome === 'posted' || outcome === 'landed' ? 'unknown' : null;
		},
		Fee: ({ fee, gasUsed }) =>
			withNote(fee && `${compact(Number(fee) / 1e18)} FIL`, gasUsed && `${compact(gasUsed)} gas`),
	});
}

function withNote(value: ComponentChildren, note: ComponentChildren): VNode | null {
	return value === null ? null : html`${value}<small class="note">${note}</small>`;
}

function seconds(ms: number | null): string | null {
	if (ms === null) return null;
	return ms < 60_000 ? `${number(ms / 1000)}s` : duration(ms);
}
