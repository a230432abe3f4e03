/** Connects alerting to the node's state and to the configured receivers. */
import { view } from '../../core/poster.ts';
import { Alerts, type Observation } from '../monitoring/alerts/alerts.ts';
import { closingSoon, withDerivedAlarms } from '../monitoring/alerts/derived.ts';
import { httpReceivers } from '../monitoring/alerts/receivers.ts';
import type { ChainParts, Context } from './context.ts';

export function buildAlerts(context: Context, chain: ChainParts | undefined): Alerts {
	const { options, services, stack, state, values, keeper, loop } = context;
	const { clock, log, metrics } = services;
	const { self, network } = state.config;
	const config = options.config.alerts;
	const stopping = new AbortController();
	stack.defer(() => stopping.abort());
	const http = { network, wallMs: () => clock.wallMs(), signal: stopping.signal };
	const receivers = (['webhook', 'alertmanager', 'heartbeat'] as const).flatMap((kind) =>
		httpReceivers(kind, [config[kind] ?? []].flat(), http),
	);
	const observe = (): Observation => {
		const { items, peers, alarms, synced } = view(
			state,
			clock.now(),
			(item, epochsLeft) => closingSoon(item, epochsLeft) && state.submissions.get(item.id)?.watched === true,
		);
		const all = withDerivedAlarms({
			self,
			isChainLost: chain?.follower.status === 'lost',
			storeStalledMs: loop.stalledMs(),
			items,
			alarms: [...context.alarms.list(), ...alarms],
		});
		return { alarms: all, peers, synced, roster: keeper.current.roster };
	};
	return stack.use(new Alerts({ self, clock, log, metrics, values, config, receivers, observe }));
}
