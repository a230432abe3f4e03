/** Connects the dashboard to the reports of the control API. */
import { join } from 'node:path';
import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { PlannedDeadline } from '../monitoring/planning/plan.ts';
import type { ControlSource, Operations } from '../operations/control/api.ts';
import { startDashboard } from '../operations/dashboard/server.ts';
import { noteTakeovers } from '../operations/dashboard/takeovers.ts';
import type { Context } from './context.ts';

/** Returns the page's URL. */
export async function openDashboard(
	{ options, services, stack, state, health }: Context,
	{ operations, alerts, modes }: ControlSource,
): Promise<string> {
	const takeovers = new Map<WorkId, string>();
	const watch = (): void => {
		noteTakeovers(state, takeovers);
		cancel = services.clock.after(limits.dashboardSnapshotMs, watch);
	};
	let cancel = services.clock.after(0, watch);
	stack.defer(() => cancel());
	const tightest = cachedTightest(operations, services.clock);
	const dashboard = await startDashboard({
		address: options.config.dashboard.address,
		file: join(options.home.paths.root, 'dashboard.json'),
		clock: services.clock,
		log: services.log,
		reports: () => ({
			claims: operations.claims(),
			nodes: operations.nodes().nodes,
			alerts: alerts.report(),
			miners: health.summaries(),
			modes: modes(),
			takeovers,
			tightest,
		}),
		history: (sinceWallMs) => operations.history({ sinceWallMs }),
	});
	return stack.use(dashboard).url;
}

/** A plan reads the history, which costs too much for every snapshot. */
export function cachedTightest(operations: Operations, clock: Pick<Clock, 'now'>): () => PlannedDeadline | null {
	let tightest: PlannedDeadline | null = null;
	let untilMs = -Infinity;
	return () => {
		if (clock.now() < untilMs) return tightest;
		tightest = operations.plan({}).tightest;
		untilMs = clock.now() + limits.dashboardPlanMs;
		return tightest;
	};
}
