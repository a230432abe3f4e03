/**
 * Runs the stages of monitoring in their order: observations, alarms, verdict, notifications. No stage calls an earlier
 * or a later one. Every report reads the result of the last pass, and changes nothing.
 */
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { overloadPauseMs } from '../base/runtime/pace.ts';
import { isNotifiable } from './alarms/incident.ts';
import { MeshAlarms } from './alarms/mesh-alarms.ts';
import { type OwnState, observations } from './alarms/observe.ts';
import { StallRelay } from './alarms/relay.ts';
import type { Alerts, Status } from './notifications/alerts.ts';
import { type NotificationNeeds, startNotifications } from './notifications/start.ts';
import { Judge } from './verdict/judge.ts';
import { PacedJudge } from './verdict/paced-judge.ts';
import type { Situation } from './verdict/path/situation.ts';
import { startPlanning } from './verdict/planning/start.ts';
import { isRetested } from './verdict/retested.ts';
import { type Observers, situations } from './verdict/situations.ts';

export interface Monitors extends Observers {
	readonly alerts: Pick<Alerts, 'report'>;
	/** What a receiver is told about. Undefined while this node must not notify. */
	readonly notifiable: () => Status | undefined;
}

export function startMonitoring(node: NotificationNeeds, observers: Observers, state: () => OwnState): Monitors {
	const { clock, core, tasks, values, roster } = node;
	const { self } = core;
	const isInRoster = (): boolean => roster().peers.some(({ id }) => id === self);
	const observe = observations(node, observers, state);
	const meshAlarms = new MeshAlarms({ self, clock, values });
	const relay = new StallRelay(node, () => alerts.notified());
	const situation = situations(node, observers);
	const verdicts = new PacedJudge(new Judge(node), node, (mesh) => ({
		...situation(mesh.incidents),
		inRoster: isInRoster(),
		synced: core.hasSynced(true),
	}));
	let status: Status | undefined;
	const latest = (): Status => status ?? fail();
	const alerts: Alerts = startNotifications(node, {
		latest,
		inTurn: (key, ids) => observers.members.inTurn(key, ids),
		// The other members ignore a node that was removed, so all that it sees is wrong.
		maySend: (receiver) => isInRoster() && !relay.isRelieved(receiver),
	});
	const notify = tasks.guard('alerts', () => alerts.notify());

	const notifies = (): boolean => alerts.notified().length > 0;

	const pass = (): void => {
		// A pass that throws must not leave an old "safe" behind. It also stops the heartbeat, which the operator notices.
		status = undefined;
		alerts.silences.sync();
		let snapshot: Situation | undefined;
		const mesh = meshAlarms.update({
			...observe(),
			relayed: relay.list(),
			notifies: notifies(),
			clockOffsetsMs: observers.members.clockOffsetsMs,
			isRetested: (incident, open) => {
				snapshot ??= situation(open);
				return isRetested(incident, snapshot);
			},
		});
		status = {
			...mesh,
			...verdicts.judge({ ...mesh, incidents: alerts.silences.apply(mesh) }),
		};
		notify();
	};
	// A quiet member is woken late. Only a notification must not wait for that.
	const isWaiting = (): boolean =>
		(core.hasQuietRoles() ? notifies() : verdicts.isWaiting) || alerts.isWaiting() || state().storeStalledMs > 0;
	const passPauseMs = (): number => limits.alertTickMs + (notifies() ? 0 : overloadPauseMs(node));
	tasks.onChange('verdict', passPauseMs, pass, isWaiting);

	const ownStall = () =>
		status?.incidents.find(({ code, subject }) => code === 'store-stalled' && subject === core.nameOf(self));
	const pauseMs = (): number => (ownStall() ? limits.storeRelayMs : limits.alertTickMs);
	const isStalling = (): boolean =>
		state().storeStalledMs > 0 || node.alarms.list().some(({ code }) => code === 'store-stalled');
	tasks.onChange(
		'alerts/relay',
		pauseMs,
		() => relay.tell(ownStall()),
		() => isStalling() || ownStall() !== undefined,
	);
	startPlanning(node, situation, latest);
	const notifiable = (): Status | undefined =>
		status?.synced && isInRoster()
			? { ...status, incidents: alerts.report().incidents.filter(isNotifiable) }
			: undefined;
	return { ...observers, alerts, notifiable };
}

function fail(): never {
	throw new PosterError('monitoring-failed', 'this node fails to work out its alarms and verdicts', {
		advice: "Ask another member. Read the error of the task `verdict` in this node's log, and report it.",
	});
}
