/** Connects the configured receivers, and serves `alerts`. */
import type { Needs } from '../../base/node-base.ts';
import { Alerts, type AlertsOptions } from './alerts.ts';
import { httpReceivers, type Receiver } from './receivers.ts';
import { alertRoutes } from './routes.ts';

export type NotificationNeeds = Needs<
	| 'settings'
	| 'clock'
	| 'http'
	| 'log'
	| 'metrics'
	| 'roster'
	| 'core'
	| 'alarms'
	| 'tasks'
	| 'values'
	| 'queries'
	| 'control'
	| 'hub'
>;

export function startNotifications(
	node: NotificationNeeds,
	parts: Pick<AlertsOptions, 'latest' | 'inTurn' | 'maySend'>,
): Alerts {
	const { settings, clock, core, tasks } = node;
	const { self, network } = core.config;
	const config = settings.current.alerts;
	const options = { network, clock, http: node.http, signal: tasks.signal };
	const receiversOf = (section: typeof config): Receiver[] =>
		(['webhook', 'alertmanager', 'heartbeat'] as const).flatMap((kind) =>
			httpReceivers(kind, [section[kind] ?? []].flat(), options),
		);
	const alerts = new Alerts({ ...node, ...parts, self, config, receivers: receiversOf(config) });
	settings.follow(['alerts'], (next) => {
		const receivers = receiversOf(next.alerts);
		return () => alerts.configure(next.alerts, receivers);
	});
	alertRoutes(node, alerts);
	return alerts;
}
