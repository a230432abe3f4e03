/** Connects the control API to the parts of a running node. */

import { randomInt } from 'node:crypto';
import { type LoopMonitor, monitorLoop } from '../../adapters/observe/loop-delay.ts';
import { minerAddress } from '../../codec/address.ts';
import { proveBatch } from '../../compat/damocles/partitions.ts';
import type { ItemFilter } from '../../core/api.ts';
import { storedResults, view } from '../../core/poster.ts';
import { PosterError } from '../../domain/errors.ts';
import type { ProofService } from '../../ports/proof-service.ts';
import { ownRoles } from '../base/config/roles.ts';
import { unnamedMiners } from '../base/config/served-miners.ts';
import type { SignedRoster } from '../base/membership/roster-file.ts';
import type { RosterKeeper } from '../base/membership/roster-keeper.ts';
import { diagnosticsOf } from '../monitoring/health/diagnostics.ts';
import type { ControlSource, NodeFacts, NodeView } from '../operations/control/api.ts';
import { ComputeRuns } from '../operations/control/compute.ts';
import { metricsApp, serve } from '../operations/control/listener.ts';
import { startControl } from '../operations/control/server.ts';
import { openPosts, ViewMetrics } from '../operations/control/view-metrics.ts';
import { pullParams } from '../proving/params/exchange.ts';
import { buildAlerts } from './build-alerts.ts';
import { buildOperations, type OperationParts } from './build-operations.ts';
import { buildRecovery } from './build-recovery.ts';
import type { Winning } from './build-winning.ts';
import type { ChainParts, Context } from './context.ts';
import { openDashboard } from './open-dashboard.ts';

export interface ControlParts extends OperationParts {
	readonly winning: Winning | undefined;
	readonly requests: ProofService & OperationParts['requests'];
}

/** Returns the API's URL. */
export async function openControl(
	context: Context,
	chain: ChainParts | undefined,
	{ winning, requests, stop }: ControlParts,
): Promise<string> {
	const { options, services, stack, state, hub, alarms, times, keeper, enqueue, fatal } = context;
	const { clock, log, metrics, net } = services;
	const monitor = monitorLoop(clock, metrics, log);
	stack.defer(() => monitor.stop());
	const now = (shows: ItemFilter) => view(state, clock.now(), shows);
	const withNodeAlarms = (shows: ItemFilter): NodeView => {
		const core = now(shows);
		return { ...core, alarms: [...alarms.list(), ...core.alarms] };
	};
	const runs = new ComputeRuns(
		{ streams: net.streams, clock, log },
		{
			view: now,
			results: () => storedResults(state),
			roster: () => keeper.current.roster,
			times,
			diagnostics: diagnosticsOf(context.health),
			announce: chain?.announce,
			nonce: () => randomInt(1, 2 ** 32),
			enqueue,
			fatal,
		},
	);
	stack.defer(() => runs.stop());
	const startedWallMs = clock.wallMs();
	const gauges = new ViewMetrics(metrics, (miner) => chain?.follower.follows(miner) ?? false);
	const source: ControlSource = {
		operations: await buildOperations(context, { requests, stop }, () => source.alerts.report().incidents),
		operator: context.operator,
		view: withNodeAlarms,
		facts: () => facts(context, chain, monitor, startedWallMs),
		roster: () => keeper.current,
		modes: () => keeper.current.roster.miners.map((entry) => context.modes.row(entry)),
		health: context.health,
		setRoster: (bytes) => setRoster(keeper, bytes),
		metrics: () => {
			gauges.update(
				withNodeAlarms(openPosts),
				facts(context, chain, monitor, startedWallMs),
				keeper.current.roster.version,
			);
			return metrics.text();
		},
		alerts: buildAlerts(context, chain),
		dashboardUrl: () => dashboardUrl,
		times: () => times.all(),
		debugMesh: () => ({ addresses: net.mesh.addresses(), peers: net.mesh.peers(), bans: net.mesh.bans() }),
		bans: () => net.mesh.bans(),
		pardon: (peer) => net.mesh.pardon(peer),
		compute: (request) => runs.start(request),
		recover: buildRecovery(context, chain),
		computeState: (id) => runs.state(id),
		cancelCompute: (id) => runs.cancel(id),
		windowPost: (batch, signal) => proveBatch(requests, batch, signal),
		winningPost: async (challenge, signal) => {
			if (winning === undefined) throw winningOff();
			return winning.requests.prove(challenge, signal);
		},
		subscribe: (listener) => hub.subscribe(listener),
		params: (peer, name, offset, signal) => pullParams(net.streams, peer, name, offset, signal),
		stop,
	};
	const dashboardUrl = await openDashboard(context, source);
	const { address } = options.config.metrics;
	if (address !== undefined) stack.use(await serve(metricsApp(source.metrics), address, 'metrics.address'));
	const server = await startControl(
		source,
		{ address: options.config.control.address, file: options.home.paths.control },
		log,
	);
	stack.defer(() => server.close());
	return server.url;
}

function facts(
	{ options, services, state, keeper, loop, health, alarms }: Context,
	chain: ChainParts | undefined,
	monitor: LoopMonitor,
	startedWallMs: number,
): NodeFacts {
	const { id } = options.home.identity;
	const { own } = state.holdings;
	return {
		version: options.version,
		pid: process.pid,
		name: keeper.current.roster.peers.find((peer) => peer.id === id)?.name ?? id,
		...ownRoles(options.config, keeper.current.roster, id),
		addresses: services.net.mesh.addresses(),
		startedWallMs,
		unnamedMiners: unnamedMiners(options.config.submitter?.miners ?? [], keeper.current.roster).map(minerAddress),
		chain: chain?.follower.status ?? 'none',
		loopDelayP99Ms: monitor.current().p99Ms,
		proofTimes: services.proofTimes.all(),
		sectors: own.size === 0 ? null : own.values().reduce((sum, { size }) => sum + size, 0),
		chainStalled: alarms.list().some(({ code }) => code === 'chain-stalled'),
		miners: health.summaries().map(({ deadlines: _deadlines, paths: _paths, ...totals }) => totals),
		storeStalledMs: loop.stalledMs(),
	};
}

async function setRoster(keeper: RosterKeeper, bytes: Uint8Array): Promise<SignedRoster> {
	const followed = await keeper.accept(bytes);
	if (Buffer.from(followed.bytes).equals(bytes)) return followed;
	throw new PosterError('roster-older', `this node already has roster version ${followed.roster.version}`, {
		advice: 'Check the current roster with `poster-node roster show`, then repeat the change.',
		meta: { version: followed.roster.version },
	});
}

function winningOff(): PosterError {
	return new PosterError('winning-off', 'WinningPoSt is not enabled on this node', {
		advice: 'Add a [winning] section to config.toml and restart the node (docs/proving.md#winningpost).',
	});
}
