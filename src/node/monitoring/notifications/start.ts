/** Connects alerting to the node's state and to the configured receivers. */
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Needs } from '../../base/node-base.ts';
import { type AnyAlarm, nodeView } from '../../base/runtime/alarms.ts';
import { type Delays, delaysFor } from '../alarms/delays.ts';
import { closingSoon, type OwnStatus, withDerivedAlarms } from '../alarms/derived.ts';
import { endingOf } from '../alarms/faults.ts';
import type { Observation } from '../alarms/mesh-alarms.ts';
import { Past } from '../alarms/past.ts';
import { StallRelay } from '../alarms/relay.ts';
import type { MemberDirectory } from '../observations/members/members.ts';
import { Alerts } from './alerts.ts';
import { httpReceivers, type Receiver } from './receivers.ts';
import { silenceRoutes } from './silence-routes.ts';

export function startAlerts(
	node: Needs<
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
	>,
	members: MemberDirectory,
	status: () => Pick<OwnStatus, 'isChainLost' | 'chainError' | 'explainLate'> & { readonly storeStalledMs: number },
): Alerts {
	const { settings, clock, core, tasks, control } = node;
	const { self, network } = core.config;
	const config = settings.current.alerts;
	const options = { network, clock, http: node.http, signal: tasks.signal };
	const receiversOf = (section: typeof config): Receiver[] =>
		(['webhook', 'alertmanager', 'heartbeat'] as const).flatMap((kind) =>
			httpReceivers(kind, [section[kind] ?? []].flat(), options),
		);
	const relay = new StallRelay(node, () => alerts.notified());
	const delays = (): Delays => delaysFor(core.shortEpochMs(), settings.current.alerts.memberDownMs);
	const isStoreStalled = (): boolean => status().storeStalledMs >= delays().storeMs;
	const isShadowed = (miner: ActorId): boolean => core.chainView(miner)?.mode?.mode === 'shadow';
	const past = new Past(core);
	/** An event begins at the close of its deadline, however late this node learns of it. */
	const dated = (alarm: AnyAlarm): AnyAlarm => {
		const ageMs = (core.epoch() - Number(alarm.facts['close'])) * core.longEpochMs();
		return endingOf(alarm) === 'event' && ageMs > 0 ? { ...alarm, facts: { ...alarm.facts, ageMs } } : alarm;
	};
	const observe = (): Observation => {
		const view = nodeView(core, node.alarms, (item, left) => closingSoon(item, left) && core.isWatched(item.id));
		const all = withDerivedAlarms({ ...view, ...status(), isStoreStalled: isStoreStalled(), isShadowed });
		return {
			alarms: all.filter((alarm) => !past.hasAlarm(alarm)).map(dated),
			peers: core.members(),
			synced: view.synced,
			roster: node.roster(),
			delays: delays(),
			isStoreStalled: isStoreStalled(),
			relayed: relay.list(),
			isPast: (incident) => past.hasIncident(incident),
		};
	};
	const inTurn = members.inTurn.bind(members);
	const isRelieved = (receiver: string): boolean => relay.isRelieved(receiver);
	const alerts: Alerts = new Alerts({
		...node,
		self,
		config,
		receivers: receiversOf(config),
		observe,
		inTurn,
		isRelieved,
	});
	settings.follow(['alerts'], (next) => {
		const receivers = receiversOf(next.alerts);
		return () => alerts.configure(next.alerts, receivers);
	});
	// A bug in alerting may keep its own alarm from being sent. It also stops the heartbeat, which the operator notices.
	const notify = tasks.guard('alerts', () => alerts.notify());
	const isWaiting = (): boolean => alerts.isWaiting() || status().storeStalledMs > 0;
	tasks.onChange('alerts/timer', limits.alertTickMs, notify, isWaiting);
	const hasStoreAlarm = (): boolean =>
		isStoreStalled() || node.alarms.list().some(({ code }) => code === 'store-stalled');
	const pauseMs = (): number => (hasStoreAlarm() ? limits.storeRelayMs : limits.alertTickMs);
	const tell = (): Promise<void> => {
		const incidents = hasStoreAlarm() ? alerts.report().incidents : [];
		return relay.tell(incidents.find(({ code, subject }) => code === 'store-stalled' && subject === core.nameOf(self)));
	};
	tasks.onChange('alerts/relay', pauseMs, tell, () => hasStoreAlarm() || status().storeStalledMs > 0);
	control.routes.get('/alerts', (context) => context.json(alerts.report()));
	control.routes.post('/alerts/test', async (context) =>
		context.json({ receivers: await alerts.test(core.nameOf(self)) }),
	);
	silenceRoutes(node, alerts);
	return alerts;
}
