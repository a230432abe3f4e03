/** Connects alerting to the node's state and to the configured receivers. */
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import { nodeView } from '../../base/runtime/alarms.ts';
import type { MemberDirectory } from '../inventory/members.ts';
import { Alerts, type Observation } from './alerts.ts';
import { closingSoon, type OwnStatus, withDerivedAlarms } from './derived.ts';
import { httpReceivers } from './receivers.ts';

export function startAlerts(
	node: Needs<'config' | 'clock' | 'log' | 'metrics' | 'roster' | 'core' | 'alarms' | 'tasks' | 'values' | 'control'>,
	members: MemberDirectory,
	status: () => Pick<OwnStatus, 'isChainLost' | 'storeStalledMs'>,
): Alerts {
	const { clock, core, tasks, control } = node;
	const { self, network } = core.config;
	const config = node.config.alerts;
	const http = { network, wallMs: () => clock.wallMs(), signal: tasks.signal };
	const receivers = (['webhook', 'alertmanager', 'heartbeat'] as const).flatMap((kind) =>
		httpReceivers(kind, [config[kind] ?? []].flat(), http),
	);
	const observe = (): Observation => {
		const view = nodeView(core, node.alarms, (item, left) => closingSoon(item, left) && core.isWatched(item.id));
		const alarms = withDerivedAlarms({ ...view, ...status() });
		return { alarms, peers: core.members(), synced: view.synced, roster: node.roster() };
	};
	const inTurn = members.inTurn.bind(members);
	const alerts = new Alerts({ ...node, self, config, receivers, observe, inTurn });
	// A bug in alerting may keep its own alarm from being sent. It also stops the heartbeat, which the operator notices.
	const notify = tasks.guard('alerts', () => alerts.notify());
	tasks.every('alerts/timer', limits.alertTickMs, () => notify());
	control.routes.get('/alerts', (context) => context.json(alerts.report()));
	control.routes.post('/alerts/test', async (context) =>
		context.json({ receivers: await alerts.test(core.nameOf(self)) }),
	);
	return alerts;
}
