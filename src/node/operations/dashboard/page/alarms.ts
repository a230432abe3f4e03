/** The incidents, each with the consequences that it explains. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { Snapshot } from '../snapshot.ts';
import { count, duration } from './format.ts';
import { card, tag, useFirst, withCode } from './parts.ts';

type Incident = Snapshot['incidents'][number];

export function Alarms({ incidents, wallMs }: Snapshot): VNode | null {
	const causes = incidents.filter(({ causedBy }) => !incidents.some(({ id }) => id === causedBy));
	const [shown, more] = useFirst(causes, 3);
	if (incidents.length === 0) return null;
	const rows = shown.map((cause) =>
		row(
			cause,
			incidents.filter(({ causedBy }) => causedBy === cause.id),
			wallMs,
		),
	);
	return card('Alarms', null, html`<ul>${rows}</ul>${more}`);
}

function row(incident: Incident, consequences: readonly Incident[], wallMs: number): VNode {
	const { id, detail, fix, code, nodes, sinceWallMs, silenced } = incident;
	const severity = consequences.some((one) => one.severity === 'critical') ? 'critical' : incident.severity;
	const silence =
		silenced && `${silenced.kind === 'ack' ? 'acknowledged' : 'muted'} for ${duration(silenced.untilWallMs - wallMs)}`;
	const list = html`<details>
		<summary>${count(consequences.length, 'consequence')}</summary>
		<ul>${consequences.map((one) => html`<li>${headline(one)} <small>${one.code}</small></li>`)}</ul>
	</details>`;
	return html`<li key=${id} class="alarm">
		${tag(severity, severity)}
		<div>
			<h3>${headline(incident)} ${silence && tag('unknown', silence)}</h3>
			<p class="muted">${withCode(detail)}</p>
			<p><b>Fix:</b> ${withCode(fix)}</p>
			${consequences.length > 0 && list}
		</div>
		<small>${code} · ${duration(wallMs - sinceWallMs)}<br />reported by ${nodes.length > 2 ? count(nodes.length, 'node') : nodes.join(', ')}</small>
	</li>`;
}

function headline({ summary, subject, scope, nodes }: Incident): string {
	return `${summary}: ${subject}${scope === 'node' && nodes[0] !== subject ? ` on ${nodes[0]}` : ''}`;
}
