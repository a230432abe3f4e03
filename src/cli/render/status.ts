/** The text of `poster-node status`. */

import type { MinerMode } from '../../domain/mode.ts';
import { safeText } from '../../domain/safe-text.ts';
import { duration, epochText } from '../../domain/text.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import type { AdapterRow, Connection } from '../../node/operations/control/connections.ts';
import { renderAlarms, renderIncidents } from './alarms.ts';
import { minerText } from './deadlines.ts';
import { notReadyReason } from './readiness.ts';
import { renderVerdicts } from './verdict.ts';

const CHAIN: Readonly<Record<StatusReport['chain'], string>> = {
	none: 'learned from other nodes',
	following: 'following the full node',
	lost: 'FULL NODE UNREACHABLE',
};

const MODES: Readonly<Record<MinerMode['mode'], string>> = {
	watch: ', so the mesh proves only on request',
	shadow: ', so another system must submit its proofs',
	standby: ', so another system must submit its proofs',
	active: '',
};

export function renderStatus(report: StatusReport, wallMs: number): string {
	const lines: readonly (readonly [string, string])[] = [
		...verdictLines(report),
		['Node', `${report.name} (${report.id})`],
		['Program', `${report.version}, process ${report.pid}, up ${duration(wallMs - report.startedWallMs)}`],
		[
			'Mesh',
			`${report.network}, roster version ${report.rosterVersion}, ${report.connected} of ${report.members} other members connected`,
		],
		['Roles', rolesText(report)],
		...(report.unnamedMiners.length === 0 ? [] : [['Miners', unnamedText(report.unnamedMiners)] as const]),
		[
			'Chain',
			report.chainNodes === 0
				? 'no chain node; the mesh proves only on request'
				: `${epochText(report.epoch)} (${duration(report.epochMs)} per epoch), ${report.chainStalled ? 'FULL NODE STALLED' : CHAIN[report.chain]}`,
		],
		...(report.fullNodes ?? []).map(
			(one) => ['Full node', safeText(`${one.url} on ${one.node}: ${stateText(one)}`)] as const,
		),
		['State', notReadyReason(report) ?? (report.chainStalled ? 'the chain head is stalled' : 'in sync')],
		...(report.miners ?? []).map((miner) => ['Miner', `${minerText(miner)}, at epoch ${miner.epoch}`] as const),
		...modeLines(report),
		...(report.adapters ?? []).map((adapter) => ['Adapter', adapterText(adapter, wallMs)] as const),
		['Slots', slotsText(report)],
		...(report.sectors === null ? [] : [['Sectors', sectorsText(report.sectors)] as const]),
		...report.proofTimes.map((times) => ['Proofs', timesText(times)] as const),
		['Loop', `p99 delay ${duration(report.loopDelayP99Ms)}`],
		...(report.storeStalledMs === 0 ? [] : [['Store', storeText(report.storeStalledMs)] as const]),
		['Addresses', report.addresses.join('\n           ')],
	];
	const alarms = report.meshAlarms ? renderIncidents(report.meshAlarms, wallMs) : renderAlarms(report.alarms);
	return [...lines.map(([name, value]) => `${name.padEnd(11)}${value}`), ...alarms].join('\n');
}

/** The fix for a miner at risk is printed with its alarm. */
function verdictLines({ verdicts = [] }: StatusReport): (readonly [string, string])[] {
	return verdicts.flatMap((verdict) => [
		...renderVerdicts([verdict]).map((line) => ['Verdict', line] as const),
		...(verdict.state === 'unknown' && verdict.advice !== null ? [['', safeText(verdict.advice)] as const] : []),
	]);
}

function modeLines({ modes = [], chainNodes }: StatusReport): (readonly [string, string])[] {
	if (modes.some(({ known }) => known === false)) return [['Mode', 'not known until this node has synced with a peer']];
	return [...Map.groupBy(modes, ({ mode }) => mode)].map(([mode, rows]) => {
		const meaning = chainNodes === 0 ? ', which has no effect without a chain node' : MODES[mode];
		return ['Mode', `${rows.map(({ miner }) => miner).join(', ')}: ${mode}${meaning}`];
	});
}

function adapterText(adapter: AdapterRow, wallMs: number): string {
	const { name, node, miners, lastRequestWallMs: last } = adapter;
	const request =
		last === null ? 'no request since the start' : `last request ${duration(Math.max(0, wallMs - last))} ago`;
	return safeText(
		`${name} on ${node}${miners === null ? '' : ` for ${miners.join(', ')}`}: ${stateText(adapter)}, ${request}`,
	);
}

function stateText({ state, alarm }: Connection): string {
	return { ready: 'ready', connecting: 'connecting', failing: `FAILING (${alarm})`, 'node-down': 'NODE DOWN' }[state];
}

/** A release 0.1 node does not report `inactiveRoles`. */
function rolesText({ roles, inactiveRoles = [] }: Pick<StatusReport, 'roles'> & Partial<StatusReport>): string {
	const effective = roles.join(', ') || 'none';
	if (inactiveRoles.length === 0) return effective;
	return `${effective} (configured but NOT GRANTED BY THE ROSTER: ${inactiveRoles.join(', ')})`;
}

function unnamedText(miners: readonly string[]): string {
	return `${miners.join(', ')} NOT IN THE ROSTER: listed in submitter.miners but ignored`;
}

function sectorsText(sectors: number): string {
	return sectors > 0
		? `${sectors} on this machine`
		: 'NONE FOUND: check that the [storage] paths are correct and mounted';
}

function slotsText({ slots: all, slotsOut }: StatusReport): string {
	const slots = all.filter(({ reserve }) => !reserve);
	const reserves = all
		.filter(({ reserve }) => reserve)
		.map(({ name, work }) => `${name} ${work === null ? 'idle' : 'WORKING'}`);
	const busy = [`${slots.filter(({ work }) => work !== null).length} of ${slots.length} busy`, ...reserves].join(', ');
	if (slotsOut.length === 0) return busy;
	const reasons = slotsOut.map(({ slot, reason, advice }) => [`${slot}: ${reason}`, advice ?? []].flat().join('. '));
	return [`${busy}, ${slotsOut.length} OUT OF SERVICE`, ...reasons].join('\n           ');
}

function timesText({ slot, proof, engine, whole }: StatusReport['proofTimes'][number]): string {
	const [half, most] = [duration(whole.p50Ms), duration(whole.p95Ms)];
	const by = engine === 'own' ? ' (built-in prover)' : '';
	return `${proof} in ${slot}${by}: ${half} (p95 ${most}, ${whole.proofs} samples)`;
}

function storeText(stalledMs: number): string {
	return `writes have failed for ${duration(stalledMs)}; claiming and submitting are paused`;
}
