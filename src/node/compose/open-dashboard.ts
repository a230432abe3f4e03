/** Connects the dashboard to the reports of the control API. */
import { join } from 'node:path';
import type { WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { ControlSource } from '../control/api.ts';
import { startDashboard } from '../dashboard/server.ts';
import { noteTakeovers } from '../dashboard/takeovers.ts';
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
		}),
		history: (sinceWallMs) => operations.history({ sinceWallMs }),
	});
	return stack.use(dashboard).url;
}
