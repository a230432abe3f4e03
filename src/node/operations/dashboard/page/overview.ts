/** The overall verdict and the key figures. */
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import type { Banner, Snapshot } from '../api.ts';
import { count, duration, size, sum } from './format.ts';
import { withCode } from './parts.ts';

const SYMBOLS = { ok: '✓', warning: '!', critical: '✕', unknown: '?' };

export function Overview({ verdict, snapshot }: { verdict: Banner; snapshot: Snapshot | undefined }): VNode {
	return html`<section class="overview ${verdict.level}">
		<div class="verdict" role="status">
			<span class="symbol" aria-hidden="true">${SYMBOLS[verdict.level]}</span>
			<div><h1>${verdict.title}</h1><p>${withCode(verdict.reason)}</p></div>
		</div>
		${snapshot && figures(snapshot)}
	</section>`;
}

/**
 * Three figures. The first two are usually the power and when proving starts, or describe the adapters in a mesh that only
 * serves requests. During a problem, the power at stake and the time left replace them.
 */
function figures({ verdict, miners, nodes, adapters, verdicts, chainAgeMs, wallMs }: Snapshot): VNode {
	const [next] = miners
		.flatMap(({ miner, next }) => (next === null ? [] : { miner, ...next }))
		.sort((a, b) => a.startsInMs - b.startsInMs || a.closesInMs - b.closesInMs);
	const up = nodes.filter(({ state }) => state !== 'down');
	const power = size(sum(miners, ({ active, sectorSize }) => active * sectorSize));
	const activeSectors = sum(miners, ({ active }) => active);
	const slotCount = sum(up, (node) => node.slots);
	const slots = `${sum(up, (node) => node.slotsInUse)} of ${count(slotCount, 'slot')} busy`;
	const figure = (label: string, value = '–', note = ''): VNode =>
		html`<div><dt>${label}</dt><dd><b>${value}</b>${note}</dd></div>`;
	const lastRequestMs = Math.max(...adapters.map(({ lastRequestWallMs }) => lastRequestWallMs ?? 0), 0);
	const requestFigures = [
		figure('Adapters ready', `${adapters.filter(({ state }) => state === 'ready').length} of ${adapters.length}`),
		figure('Last request', lastRequestMs === 0 ? 'none' : `${duration(wallMs - lastRequestMs)} ago`),
	];
	const noNext = chainAgeMs === null ? '' : 'the chain data is old';
	const nextName = next === undefined ? noNext : `${next.miner} deadline ${next.deadline}`;
	const chainFigures = [
		miners.length === 0 ? figure('Raw power') : figure('Raw power', power, count(activeSectors, 'active sector')),
		next?.startsInMs === 0
			? figure('Proving', 'now', `${nextName} closes in ${duration(next.closesInMs)}`)
			: figure('Proving starts in', next && duration(next.startsInMs), nextName),
	];
	const servesOnlyRequests = miners.length === 0 && verdicts.some(({ requestsOnly }) => requestsOnly);
	const usual = servesOnlyRequests ? requestFigures : chainFigures;
	const { level, powerBytes, leftMs } = verdict;
	// The stakes can include sectors that have no power now: faulty, recovering or new ones.
	const livePower = size(sum(miners, ({ live, sectorSize }) => live * sectorSize));
	const left =
		leftMs === 0
			? figure('Time left', 'none', 'repair it now to limit the loss')
			: figure('Time left', duration(leftMs ?? 0), verdict.leftFor);
	const stake = level === 'critical' ? 'Power at risk' : 'Power in doubt';
	return html`<dl>
		${powerBytes === undefined ? usual[0] : figure(stake, size(powerBytes), miners.length === 0 ? '' : `of ${livePower} raw`)}
		${leftMs === undefined ? usual[1] : left}
		${figure('Nodes up', `${up.length} of ${nodes.length}`, slots)}
	</dl>`;
}
