/** The incidents, each with the consequences that it explains. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { Fault, Snapshot } from '../api.ts';
import { count, duration } from './format.ts';
import { card, empty, tag, useFirst, withCode } from './parts.ts';

export function Alarms({ incidents, omitted, wallMs, epochMs }: Snapshot): VNode | null {
	const [shown, more] = useFirst(incidents, 3, ({ severity }) => severity === 'critical');
	if (incidents.length === 0) return null;
	return card(
		'Alarms',
		null,
		html`<ul>${shown.map((fault) => row(fault, wallMs, epochMs))}</ul>${more}${omitted.map(empty)}`,
	);
}

function returnTime({ code, epochsLeft }: Pick<Fault, 'code' | 'epochsLeft'>, epochMs: number): VNode | null {
	if (code !== 'member-down' || epochsLeft === undefined || epochsLeft <= 0) return null;
	return html`<p><b>It must be back within ${duration(epochsLeft * epochMs)}.</b></p>`;
}

function separateFault(fault: Fault['separate'][number], epochMs: number): VNode {
	const { severity, title, detail, fix } = fault;
	return html`<h3 class="separate">${title} ${tag(severity, severity)}</h3>
		<p class="muted">${withCode(detail)}</p>
		${returnTime(fault, epochMs)}
		<p><b>Fix:</b> ${withCode(fix)}</p>`;
}

function row(incident: Fault, wallMs: number, epochMs: number): VNode {
	const { id, detail, fix, code, nodes, sinceWallMs, silenced, severity, consequences, consequenceLines } = incident;
	const silence =
		silenced && `${silenced.kind === 'ack' ? 'acknowledged' : 'muted'} for ${duration(silenced.untilWallMs - wallMs)}`;
	const list = html`<details>
		<summary>${count(consequences, 'consequence')}</summary>
		<ul>${consequenceLines.map((line) => html`<li>${withCode(line)}</li>`)}</ul>
	</details>`;
	return html`<li key=${id} class="alarm">
		${tag(severity, severity)}
		<div>
			<h3>${incident.title} ${silence && tag('unknown', silence)} ${incident.hasNoStake && tag('unknown', 'no power at stake')}</h3>
			<p class="muted">${withCode(detail)}</p>
			${returnTime(incident, epochMs)}
			<p><b>Fix:</b> ${withCode(fix)}</p>
			${consequences > 0 && list}
			${incident.separate.map((fault) => separateFault(fault, epochMs))}
		</div>
		<small>${code} · open for ${duration(wallMs - sinceWallMs)}<br />reported by ${nodes.length > 2 ? count(nodes.length, 'node') : nodes.join(', ')}</small>
	</li>`;
}
