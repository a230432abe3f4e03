/** Serves `plan` and `maintenance`. */
import { z } from 'zod';
import { percentile } from '../../../core/slots/index.ts';
import { limits } from '../../../domain/limits.ts';
import { minerIds } from '../../../domain/roster.ts';
import { queryAmount, queryMiner, readQuery } from '../../base/control/body.ts';
import type { Needs } from '../../base/node-base.ts';
import type { MinerModes } from '../../proving/modes/miner-modes.ts';
import type { Alerts } from '../alerts/alerts.ts';
import type { Health } from '../health/api.ts';
import type { History } from '../history/history.ts';
import { gatherMs } from '../history/row.ts';
import type { MemberDirectory } from '../inventory/members.ts';
import type { Situation } from './forecast.ts';
import { maintenance } from './maintenance.ts';
import { plan } from './plan.ts';

/** What the reports know about the mesh and its miners. All of it is in memory. */
export interface Monitors {
	readonly members: MemberDirectory;
	readonly health: Pick<Health, 'summaries'>;
	readonly history: History;
	readonly alerts: Pick<Alerts, 'report'>;
	readonly modes: MinerModes;
}

const addBytes = queryAmount.max(limits.planAddBytes);
const PlanQuery = z.strictObject({ lose: z.string(), addBytes, miner: queryMiner }).partial();
const MaintenanceQuery = z.strictObject({ node: z.string(), minutes: queryAmount.positive() });

export function startPlanning(base: Needs<'clock' | 'roster' | 'core' | 'control'>, monitors: Monitors): void {
	const { routes } = base.control;
	routes.get('/plan', (context) => context.json(plan(situationOf(base, monitors), readQuery(context, PlanQuery))));
	routes.get('/maintenance', (context) => {
		const { node, minutes } = readQuery(context, MaintenanceQuery);
		return context.json(maintenance(situationOf(base, monitors), node, minutes));
	});
}

export function situationOf(
	{ clock, roster, core }: Needs<'clock' | 'roster' | 'core'>,
	{ members, health, history, alerts, modes }: Monitors,
): Situation {
	const made = Map.groupBy(core.storedResults(), ({ item }) => `${item.kind}/${item.miner}/${item.close}`);
	const gathers = history.report({ limit: limits.historyPage }).rows.flatMap((row) => gatherMs(row) ?? []);
	return {
		epoch: core.epoch(),
		epochMs: core.longEpochMs(),
		wallMs: clock.wallMs(),
		members: members.list(),
		incidents: alerts.report().incidents,
		miners: minerIds(roster()),
		shadowed: roster().miners.flatMap((entry) => (modes.of(entry).mode === 'shadow' ? entry.miner : [])),
		summaries: health.summaries(),
		gatherMs: percentile(gathers, 50),
		proofsMade: (miner, close) => new Set(made.get(`post/${miner}/${close}`)?.map(({ item }) => item.partition)).size,
	};
}
