/** Connects the dashboard to the node's reports. */
import { PosterError } from '../../../domain/errors.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { minerIds } from '../../../domain/roster.ts';
import { chooseMiner } from '../../base/config/served-miners.ts';
import { serve } from '../../base/control/routes.ts';
import type { ControlServer } from '../../base/control/server.ts';
import type { Needs } from '../../base/node-base.ts';
import { keepListening } from '../../base/runtime/keep-listening.ts';
import type { Demand } from '../../monitoring/demand.ts';
import { rowKey } from '../../monitoring/observations/history/row.ts';
import type { HealthMonitor } from '../../monitoring/observations/sectors/monitor.ts';
import { readDeadline } from '../../monitoring/observations/sectors/reports/reports.ts';
import type { Monitors } from '../../monitoring/start.ts';
import type { Blocks } from '../blocks/start.ts';
import type { ClaimsReport } from '../control/api.ts';
import { latestFunds } from '../control/miner-metrics.ts';
import { detailedModeRows } from '../control/modes.ts';
import { type Dashboard, type DashboardOptions, serveDashboard } from './server.ts';

/** Returns the page's URL, unless its address cannot be bound yet. */
export async function startDashboard(
	node: Needs<
		'home' | 'config' | 'clock' | 'log' | 'http' | 'roster' | 'core' | 'values' | 'tasks' | 'control' | 'stack'
	>,
	monitors: Monitors & { readonly health: HealthMonitor; readonly blocks: Blocks; readonly demand: Demand },
	claims: (all: boolean) => ClaimsReport,
): Promise<string | undefined> {
	const { clock, log, core } = node;
	const { members, health, history, alerts } = monitors;
	// After a takeover, only the new lease names the prover that it replaced. The page still shows that name when the
	// lease has ended, so it is kept here.
	const takeovers = new Map<WorkId, string>();
	node.tasks.onChange('dashboard', limits.dashboardSnapshotMs, () => {
		for (const { work, replaces, backup } of core.members().flatMap(({ record }) => record?.leases ?? [])) {
			if (replaces !== null && !backup) takeovers.set(work, core.nameOf(replaces));
		}
		for (const work of takeovers.keys()) if (core.partition(work) === undefined) takeovers.delete(work);
	});
	const options: DashboardOptions = {
		address: node.config.dashboard.address,
		folder: node.home.paths.root,
		clock,
		core,
		log,
		http: node.http,
		beforeRead: () => monitors.demand.read(),
		reports: () => ({
			claims: claims(false),
			nodes: members.report().nodes,
			members: members.list(),
			modes: detailedModeRows(node, monitors),
			alerts: alerts.report(),
			miners: health.summaries(),
			funds: latestFunds(node.values),
			takeovers,
			epochAgeMs: epochAgeMs(node),
			recorded: (row) => history.get(rowKey(row)),
		}),
		summaries: () => health.summaries(),
		deadline: (miner, index) => readDeadline(health, chooseMiner(minerIds(node.roster()), miner), index),
		history,
		blocks: monitors.blocks,
	};
	const dashboard = await keepListening(node, 'dashboard-listener', () => serveDashboard(options));
	dashboardRoutes(node.control, dashboard);
	return dashboard()?.url;
}

/** A member with quiet roles hears of few epochs. It counts them by its own clock, so its countdowns never stop. */
function epochAgeMs({ clock, core }: Needs<'clock' | 'core'>): number {
	const { own, others } = core.epochMarks();
	const newest = (others?.epoch ?? -1) > (own?.epoch ?? -1) ? others : own;
	return newest === null || core.hasQuietRoles() ? 0 : clock.now() - newest.at;
}

export function dashboardRoutes(control: ControlServer, dashboard: () => Dashboard | undefined) {
	return serve(control, {
		'GET /dashboard': () => {
			const url = dashboard()?.url;
			if (url !== undefined) return { url };
			throw new PosterError('dashboard-closed', 'the dashboard cannot listen on dashboard.address', {
				advice: '`poster-node status` shows the cause.',
			});
		},
	});
}
