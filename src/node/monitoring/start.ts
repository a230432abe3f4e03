/**
 * Runs the stages of monitoring in their order: observations, alarms, verdict, notifications. One such run is a pass.
 * docs/development/monitoring.md follows a fault through them.
 *
 * This file also hands a few facts back to an earlier stage: whether a fault was retested, the operator's acks and
 * mutes, and this node's receivers. docs/development/architecture.md says why, under "Where monitoring turns back".
 * The journal hands back the previous run's critical faults, and the starts of its incidents.
 *
 * While nobody reads a member's results, its passes end after the alarms (demand.ts).
 *
 * Invariant: every report reads the result of the last pass, and changes nothing. If that pass has failed or is too
 * old, every verdict is "unknown".
 *
 * Example: a pass finds f01000 safe, and the next one throws. `status` shows f01000 as unknown at once. If the passes
 * keep throwing, dead-man.ts pages after about three minutes.
 */
import { minerAddress } from '../../codec/chain/address.ts';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { rowOf } from '../../domain/monitoring/alarms.ts';
import type { Needs } from '../base/node-base.ts';
import { overloadPauseMs, routinePauseMs } from '../base/runtime/pace.ts';
import { attachedPrograms } from '../programs/index.ts';
import type { RequestSlots } from '../proving/requests/request-slots.ts';
import type { Start } from './alarms/describe.ts';
import { type Incident, isNotifiable } from './alarms/incident.ts';
import { MeshAlarms, type MeshStatus } from './alarms/mesh-alarms.ts';
import { type OwnState, observations } from './alarms/observe.ts';
import { StallRelay } from './alarms/relay.ts';
import { DeadMan } from './dead-man.ts';
import { type Demand, OPEN_INCIDENTS } from './demand.ts';
import { withEarlierFaults } from './earlier-faults.ts';
import type { Alerts, AlertsReport, Status } from './notifications/alerts.ts';
import { startJournal } from './notifications/journal.ts';
import { type NotificationNeeds, startNotifications } from './notifications/start.ts';
import type { Verdict } from './verdict/api.ts';
import { Judge } from './verdict/judge.ts';
import { PacedJudge } from './verdict/paced-judge.ts';
import type { Situation } from './verdict/path/situation.ts';
import { startPlanning } from './verdict/planning/start.ts';
import { isRetested } from './verdict/retested.ts';
import { shortfallsOf } from './verdict/shortfalls.ts';
import { type Observers, type Situations, situations } from './verdict/situations.ts';

interface MonitoringNeeds extends NotificationNeeds, Needs<'mesh' | 'config' | 'hub' | 'store' | 'stack'> {
	readonly demand: Demand;
	readonly shortfalls: RequestSlots['shortfalls'];
}

export interface Monitors extends Observers {
	readonly alerts: Pick<Alerts, 'report'>;
	/** What a receiver is told about. Undefined while this node must not notify. */
	readonly notifiable: () => Status | undefined;
}

interface Stages extends Pick<Monitors, 'alerts' | 'notifiable'> {
	/** Undefined if the last pass has failed or expired. */
	readonly current: () => Status | undefined;
}

export function startMonitoring(node: MonitoringNeeds, observers: Observers, state: () => OwnState): Monitors {
	const deadMan = new DeadMan(node);
	const situation = situations(node, observers);
	const stages = node.tasks.optional('verdict', () => startStages(node, observers, state, { deadMan, situation }));
	const unknownVerdicts = (): Verdict[] =>
		node.roster().miners.map(({ miner }) => noVerdict(minerAddress(miner), deadMan.incident()));
	const report = (): AlertsReport => {
		if (stages?.current()) return stages.alerts.report();
		return { verdicts: unknownVerdicts(), incidents: [deadMan.incident()], notifiers: [], silences: [], receivers: [] };
	};
	const latest = (): Status => stages?.current() ?? fail();
	const shownVerdicts = (): readonly Verdict[] => stages?.current()?.verdicts ?? unknownVerdicts();
	startPlanning(node, situation, latest, shownVerdicts);
	if (stages && attachedPrograms(node.config).some(({ choosesWorker }) => choosesWorker))
		watchShortfalls(node, stages, situation);
	return { ...observers, alerts: { report }, notifiable: () => stages?.notifiable() };
}

/** Tells the adapter what it should leave to lotus-miner. While monitoring fails, only the slots' health decides that. */
function watchShortfalls(node: MonitoringNeeds, stages: Stages, situation: Situations): void {
	const { tasks, shortfalls } = node;
	tasks.onChange(
		'shortfalls',
		() => routinePauseMs(node),
		() => {
			shortfalls.clear();
			const status = stages.current();
			if (status === undefined) return;
			const present = status.incidents.filter(({ isPaused }) => !isPaused);
			for (const [miner, shortfall] of shortfallsOf(situation(present))) shortfalls.set(miner, shortfall);
		},
	);
}

function startStages(
	node: MonitoringNeeds,
	observers: Observers,
	state: () => OwnState,
	{ deadMan, situation }: { readonly deadMan: DeadMan; readonly situation: Situations },
): Stages {
	const { clock, core, tasks, values, roster, demand } = node;
	const { self } = core;
	// A removed member is disconnected before it gets the new roster, so its own copy still lists it.
	const isInRoster = (): boolean => roster().peers.some(({ id }) => id === self) && !node.mesh.isRefused();
	const observe = observations(node, observers, state);
	const journal = startJournal(node, observers.history);
	const earlierStarts = (): readonly Start[] => journal.earlierStarts();
	const meshAlarms = new MeshAlarms({ self, clock, values, earlierStarts });
	const relay = new StallRelay(node, () => alerts.notified());
	const judge = new Judge({ ...node, earlierStarts });
	const verdicts = new PacedJudge(judge, node, (mesh) => ({
		...situation(mesh.incidents),
		inRoster: isInRoster(),
		synced: core.hasSynced(true),
	}));
	/** The result of the last pass. Undefined before the first one, during each, after one that threw, and at rest. */
	let status: Status | undefined;
	/** The result of the last pass's alarms stage. */
	let mesh: MeshStatus | undefined;
	const current = (): Status | undefined => (deadMan.isExpired ? undefined : status);
	const latest = (): Status => current() ?? fail();
	const alerts: Alerts = startNotifications(node, {
		latest,
		// A node that was removed from the roster still sees its own faults, but they no longer concern the mesh.
		maySend: (receiver) => isInRoster() && !relay.hasOtherSender(receiver),
	});
	const notify = tasks.guard('alerts', () => alerts.notify().then(() => deadMan.notified()));

	const notifies = (): boolean => alerts.notified().length > 0;

	const updateAlarms = (): MeshStatus => {
		let snapshot: Situation | undefined;
		return meshAlarms.update({
			...observe(notifies()),
			// A node that the members refuse cannot tell which of them are down.
			...(!isInRoster() && { peers: [] }),
			relayed: relay.list(),
			clockOffsetsMs: observers.members.clockOffsetsMs,
			isRetested: (incident, open) => {
				snapshot ??= situation(open);
				return !judge.willRaiseAgain(incident) && isRetested(incident, snapshot);
			},
		});
	};
	const pass = (): void => {
		// If this pass throws, no old "safe" may be left behind. `notify` is then skipped too, which stops the heartbeat.
		status = undefined;
		void demand.update();
		alerts.silences.sync();
		mesh = updateAlarms();
		if (demand.isResting) {
			meshAlarms.excuseMuted(alerts.silences.apply(mesh));
			journal.update(mesh.incidents, true);
			deadMan.judged();
			deadMan.notified();
			return;
		}
		const judgment = verdicts.judge({ ...mesh, incidents: alerts.silences.apply(mesh) });
		status = withEarlierFaults({ ...mesh, ...judgment }, journal);
		const incidents = alerts.silences.apply(status);
		meshAlarms.excuseMuted(incidents);
		deadMan.judged();
		journal.update(incidents);
		notify();
	};
	// True if the next pass must run soon even without a change. In a large mesh, a member that only stores sectors or
	// relays is woken late after a change. Its verdicts can wait for that, but its notifications cannot, so it polls if
	// it has a receiver.
	const isWaiting = (): boolean => {
		const mustPoll = core.hasQuietRoles() ? notifies() : verdicts.isWaiting;
		return mustPoll || alerts.isWaiting() || state().storeStalledMs > 0;
	};
	const passPauseMs = (): number => limits.alertTickMs + (notifies() ? 0 : overloadPauseMs(node));
	tasks.onChange('verdict', passPauseMs, pass, isWaiting);
	node.queries.handle(OPEN_INCIDENTS, () => status?.incidents.filter((one) => rowOf(one)?.isUnshared) ?? []);
	demand.resume = tasks.guard('verdict', (open) => {
		updateAlarms();
		meshAlarms.backdate(open);
		judge.resume(open);
		pass();
	});

	// A node that cannot write its store cannot publish either, so it sends that incident to the members directly.
	const ownStall = () =>
		(status ?? mesh)?.incidents.find(({ code, subject }) => code === 'store-stalled' && subject === core.nameOf(self));
	const relayPauseMs = (): number => (ownStall() ? limits.storeRelayMs : limits.alertTickMs);
	const isStalling = (): boolean =>
		state().storeStalledMs > 0 || node.alarms.list().some(({ code }) => code === 'store-stalled');
	const mustRelay = (): boolean => isStalling() || ownStall() !== undefined;
	tasks.onChange('alerts/relay', relayPauseMs, () => relay.broadcast(ownStall()), mustRelay);

	const notifiable = (): Status | undefined => {
		if (!current()?.synced || !isInRoster()) return undefined;
		return { ...latest(), incidents: alerts.silences.apply(latest()).filter(isNotifiable) };
	};
	return { alerts, notifiable, current };
}

function noVerdict(miner: string, { id, detail, fix }: Incident): Verdict {
	return {
		miner,
		state: 'unknown',
		cause: 'monitoring-failed',
		reason: detail,
		advice: fix,
		powerBytes: null,
		epochsLeft: null,
		leftMs: null,
		evidenceAgeMs: null,
		causes: [],
		warnings: [id],
	};
}

function fail(): never {
	throw new PosterError('monitoring-failed', 'this node fails to work out its alarms and verdicts', {
		advice: "Ask another member. Read the error of the task `verdict` in this node's log, and report it.",
	});
}
