/** Serves `status`, the metrics and the other reports about this node itself. */

import { minerAddress } from '../../../codec/chain/address.ts';
import { limits } from '../../../domain/limits.ts';
import { minerIds } from '../../../domain/roster.ts';
import type { monitorLoop } from '../../../io/observe/loop-delay.ts';
import type { NodeMetrics } from '../../../io/observe/metrics.ts';
import { ownRoles } from '../../base/config/resolve/roles.ts';
import { unnamedMiners } from '../../base/config/served-miners.ts';
import { serve } from '../../base/control/routes.ts';
import type { Needs } from '../../base/node-base.ts';
import { nodeView } from '../../base/runtime/alarms.ts';
import { keepListening } from '../../base/runtime/keep-listening.ts';
import type { Loop } from '../../base/runtime/loop.ts';
import type { Monitors } from '../../monitoring/start.ts';
import type { ChainFollower } from '../../proving/chain/follower.ts';
import type { ProofTimes } from '../../proving/prover/proof-times.ts';
import type { NodeFacts, StatusReport } from './api.ts';
import { connectionsOf } from './connections.ts';
import { exportFunds, exportMargins, latestFunds } from './miner-metrics.ts';
import { detailedModeRows } from './modes.ts';
import { ScrapedAlerts } from './scraped-alerts.ts';
import { openPosts, ViewMetrics } from './view-metrics.ts';
import { isWorking, noItems, statusReport } from './views.ts';

export interface StatusParts
	extends Pick<Monitors, 'members' | 'health' | 'history' | 'alerts' | 'notifiable' | 'modes'> {
	readonly metrics: NodeMetrics;
	readonly monitorLoop: typeof monitorLoop;
	readonly loop: Pick<Loop, 'stalledMs'>;
	readonly proofTimes: Pick<ProofTimes, 'all'>;
	/** Undefined without a full node. */
	readonly follower: Pick<ChainFollower, 'status' | 'follows'> | undefined;
	/** Reports that the node was started with the address of a node outside its mesh. */
	readonly foreign?: () => StatusReport['foreignBootstrap'];
}

type StatusNode = Needs<
	| 'config'
	| 'settings'
	| 'version'
	| 'clock'
	| 'log'
	| 'http'
	| 'mesh'
	| 'roster'
	| 'core'
	| 'alarms'
	| 'values'
	| 'times'
	| 'control'
	| 'tasks'
	| 'stack'
>;

export async function startStatus(node: StatusNode, parts: StatusParts) {
	const { members, health, history, alerts, notifiable } = parts;
	const { metrics, monitorLoop, loop, proofTimes, follower, foreign } = parts;
	const { config, clock, roster, core, alarms, stack } = node;
	const { publicRoutes } = node.control;
	const startedWallMs = clock.wallMs();
	const monitor = monitorLoop(clock, metrics, node.log);
	stack.defer(() => monitor.stop());
	const facts = (): NodeFacts => ({
		version: node.version,
		pid: process.pid,
		name: core.nameOf(core.self),
		...ownRoles(node.settings.current, roster(), core.self),
		addresses: node.mesh.addresses(),
		startedWallMs,
		unnamedMiners: unnamedMiners(node.settings.current.submitter?.miners ?? [], roster()).map(minerAddress),
		chain: follower?.status ?? 'none',
		loopDelayP99Ms: monitor.current().p99Ms,
		proofTimes: proofTimes.all(),
		sectors: core.ownSectorCount(),
		chainStalled: alarms.list().some(({ code }) => code === 'chain-stalled'),
		miners: health.summaries().map(({ deadlines: _deadlines, paths: _paths, ...totals }) => totals),
		storeStalledMs: loop.stalledMs(),
	});

	const gauges = new ViewMetrics(metrics, (miner) => follower?.follows(miner) ?? false);
	const startAlerts = (): ScrapedAlerts => {
		const started = new ScrapedAlerts(node);
		node.tasks.every('metrics/alerts', limits.alertTickMs, () => started.update(notifiable()));
		return started;
	};
	// It starts with the first scrape, so that other nodes do no work for it.
	let scraped: ScrapedAlerts | undefined;
	// Metrics need no token: they contain no secrets, and a scraper cannot follow a token that changes on every start.
	publicRoutes.get('/metrics', async (context) => {
		gauges.update(nodeView(core, alarms, openPosts), facts(), roster().version);
		exportFunds(metrics, latestFunds(node.values));
		exportMargins(metrics, minerIds(roster()).map(minerAddress), history.byTime());
		scraped ??= startAlerts();
		scraped.export(metrics);
		return context.text(await metrics.text());
	});
	publicRoutes.get('/healthz', (context) =>
		isWorking(core.view(noItems), { chain: follower?.status ?? 'none', storeStalledMs: loop.stalledMs() })
			? context.text('ok\n')
			: context.text('unhealthy\n', 503),
	);
	const { address } = config.metrics;
	if (address !== undefined)
		await keepListening(node, 'metrics-listener', () => node.http.listen(publicRoutes, 'metrics.address', address));

	return serve(node.control, {
		'GET /status': (): StatusReport => {
			const { incidents, verdicts } = alerts.report();
			return {
				...statusReport(nodeView(core, alarms, noItems), facts(), roster().version),
				foreignBootstrap: foreign?.(),
				modes: detailedModeRows(node, parts),
				verdicts,
				meshAlarms: incidents,
				...connectionsOf(members.list(), incidents),
			};
		},
		'GET /modes': () => ({ miners: detailedModeRows(node, parts) }),
		'GET /peers': () => ({ peers: core.view(noItems).peers }),
		'GET /times': () => ({ times: node.times.all() }),
	});
}
