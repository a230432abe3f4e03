/** Connects the dashboard to the reports of the control API. */
import { join } from 'node:path';
import { minerAddress } from '../../codec/address.ts';
import type { ControlSource } from '../control/api.ts';
import { startDashboard } from '../dashboard/server.ts';
import type { Context } from './context.ts';

/** Returns the page's URL. */
export async function openDashboard(
	{ options, services, stack, keeper, health }: Context,
	{ operations, alerts }: ControlSource,
): Promise<string> {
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
			rosterMiners: keeper.current.roster.miners.map(({ miner }) => minerAddress(miner)),
		}),
		history: (sinceWallMs) => operations.history({ sinceWallMs }),
	});
	return stack.use(dashboard).url;
}
