/** A miner's verdict, mode, power and funds. */
import { html } from 'htm/preact';
import type { ComponentChildren, VNode } from 'preact';
import type { Snapshot } from '../api.ts';
import { count, duration, number, size } from './format.ts';
import { card, tag, withCode } from './parts.ts';

/** `isOld` is set while the page is disconnected. */
export type ShownVerdict = Snapshot['verdicts'][number] & { readonly isOld?: true };

const TONES = { 'at-risk': 'critical', unknown: 'unknown', safe: 'ok' };
const YEAR_DAYS = 365;

/** With several miners, the fleet table replaces this card. */
export function Miners(snapshot: Snapshot): VNode | null {
	const [only, ...others] = snapshot.verdicts;
	return only === undefined || others.length > 0 ? null : card('Miners', null, minerFacts(only, snapshot));
}

export function stateText({ state, requestsOnly, awaitsRequest }: ShownVerdict): string {
	return state === 'safe' && (requestsOnly || awaitsRequest) ? 'ready' : state.replace('-', ' ');
}

export function verdictTag(verdict: ShownVerdict): ComponentChildren {
	const state = verdict.isOld
		? tag('unknown', `was ${stateText(verdict)}`)
		: tag(TONES[verdict.state], stateText(verdict));
	return [state, verdict.despite && [' ', tag('critical', 'critical alarm')]];
}

export function minerFacts(verdict: ShownVerdict, { miners, funds, modes, verdict: banner }: Snapshot): VNode {
	const { miner, state, reason, advice, powerBytes, leftMs, evidenceAgeMs, requestsOnly } = verdict;
	const summary = miners.find((one) => one.miner === miner);
	const sender = funds.find((one) => one.miner === miner);
	const mode = modes.find((one) => one.miner === miner);
	const stakes: string[] = [];
	if (powerBytes !== null) stakes.push(`${size(powerBytes)} at stake`);
	if (leftMs !== null) stakes.push(leftMs === 0 ? 'repair overdue' : `${duration(leftMs)} left ${verdict.leftFor}`);
	const rawPower = summary && `${size(summary.active * summary.sectorSize)} raw`;
	const balance = sender && `${number(Number(sender.balanceFil))} FIL`;
	const adjusted = summary?.qualityAdjustedBytes;
	return html`<div class="miner">
		<h3>${miner} ${verdictTag(verdict)}</h3>
		<div>
			${stakes.length > 0 && html`<p><b>${stakes.join(', ')}</b></p>`}
			${reason !== banner.reason && html`<p>${withCode(reason)}</p>`}
			${verdict.despite && html`<p>${verdict.despite}. This does not threaten the next deadline.</p>`}
			${state === 'unknown' && advice !== null && html`<p class="muted">${withCode(advice)}</p>`}
			${mode && html`<p><b>Mode:</b> ${modeTitle(mode)}. ${withCode(mode.text)}</p>`}
			${evidenceAgeMs !== null && html`<p class="muted">Tested within the last ${duration(Math.max(evidenceAgeMs, 1000))}.</p>`}
		</div>
		<dl>
			${!requestsOnly && figure('Quality-adjusted', adjusted === undefined ? null : size(adjusted), rawPower)}
			${mode?.sender !== null && figure('Sender pays for', daysText(sender?.daysLeft ?? null), balance)}
		</dl>
	</div>`;
}

export function daysText(days: number | null): string | null {
	if (days === null) return null;
	return days > YEAR_DAYS ? 'over a year' : count(days < 10 ? days : Math.floor(days), 'day');
}

function figure(label: string, value: string | null, note: ComponentChildren): VNode {
	return html`<div><dt>${label}</dt><dd><b>${value ?? '–'}</b>${note}</dd></div>`;
}

export function modeTitle({ name, note, needsAction }: Snapshot['modes'][number]): VNode {
	return html`<span class=${needsAction ? 'warning needs-action' : ''}>${name}${note && `, ${note}`}</span>`;
}
