/** Connects the configured receivers, and serves `alerts`. */
import type { Config } from '../../base/config/config.ts';
import { isServiceUser } from '../../base/home/location.ts';
import type { Needs } from '../../base/node-base.ts';
import { Alerts, type AlertsOptions } from './alerts.ts';
import { forService } from './notification.ts';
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
>;

export function receiversOf({ core, clock, http, tasks }: NotificationNeeds, config: Config['alerts']): Receiver[] {
	const options = { network: core.config.network, clock, http, signal: tasks.signal };
	const receivers = (['webhook', 'alertmanager', 'heartbeat'] as const).flatMap((kind) =>
		httpReceivers(kind, [config[kind] ?? []].flat(), options),
	);
	if (!isServiceUser()) return receivers;
	return receivers.map((receiver) => ({ ...receiver, send: (all) => receiver.send(all.map(forService)) }));
}

export function startNotifications(node: NotificationNeeds, parts: Pick<AlertsOptions, 'latest' | 'maySend'>): Alerts {
	const { settings, core } = node;
	const { self } = core.config;
	const config = settings.current.alerts;
	const alerts = new Alerts({ ...node, ...parts, self, config, receivers: receiversOf(node, config) });
	settings.follow(['alerts'], (next) => {
		const receivers = receiversOf(node, next.alerts);
		return () => alerts.configure(next.alerts, receivers);
	});
	alertRoutes(node, alerts);
	return alerts;
}
