/**
 * Collects the input of a monitoring pass: this node's alarms, and which members are alive. It builds the list of alarms
 * in four steps:
 *
 * 1. Take the alarms of the core and of the features, and add those that follow from the node's status (derived.ts).
 * 2. Drop the alarms that are over (past.ts), and give each of the others its age and its cost.
 * 3. Lower the alarms about skipped sectors to warnings, if those sectors are back (repaired-skips.ts).
 * 4. Add an alarm for each member that keeps crashing or runs an outdated release.
 *
 * Invariant: if we know when a fault really began, its alarm has that time, and not the time when this node noticed it.
 * This matters because causes.ts uses the order of the faults to decide which one explains another.
 *
 * Example: a node returns 100 epochs after a deadline has closed, and finds it missed. The alarm is dated 100 epochs
 * back, so a disk that failed 10 epochs ago cannot be taken for its cause.
 */

import type { CoreReader } from '../../../core/reader.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { type Alarm, alarmOf } from '../../../domain/monitoring/alarms.ts';
import type { Needs } from '../../base/node-base.ts';
import { nodeView } from '../../base/runtime/alarms.ts';
import type { MemberDirectory } from '../observations/members/members.ts';
import { setups } from '../observations/members/setup.ts';
import type { Explanation } from '../observations/miner-software/deadlines/deadline-watch.ts';
import type { Health } from '../observations/sectors/api.ts';
import { crashLoop, outdatedMember } from './absence.ts';
import { delaysFor } from './delays.ts';
import { type OwnStatus, overdueFilter, withDerivedAlarms } from './derived.ts';
import { EndedEvents } from './ended-events.ts';
import { endingOf } from './faults.ts';
import type { Observation } from './mesh-alarms.ts';
import { MissCost } from './miss-cost.ts';
import { PastAlarms } from './past.ts';
import { lowerRepairedSkips } from './repaired-skips.ts';
import { SendTimes } from './send-times.ts';

export type OwnState = Pick<OwnStatus, 'isChainLost' | 'chainError' | 'explainLate' | 'hasJustLanded'> & {
	/** For how long writes to the store have failed or hung, or 0. */
	readonly storeStalledMs: number;
	/** The time since the full node's last sign of life. */
	readonly chainQuietMs: number;
	readonly isChainDegraded: boolean;
};

/** Returns the function that each pass calls. Its argument says whether this node has receivers. */
export function observations(
	{ settings, core, alarms, roster, values }: Needs<'settings' | 'core' | 'alarms' | 'roster' | 'values'>,
	{ health, members }: { readonly health: Pick<Health, 'summaries'>; readonly members: Pick<MemberDirectory, 'list'> },
	state: () => OwnState,
): (notifies: boolean) => Observation {
	const ended = new EndedEvents(values, core.self);
	const past = new PastAlarms(core, () => health.summaries(), ended);
	const sendTimes = new SendTimes(core);
	const costs = new MissCost(core, () => health.summaries());
	/** The partitions that were late, with the last explanation. The watch forgets that when the next deadline opens. */
	const late = new Map<string, Explanation | undefined>();

	const raisedAlarms = (own: OwnState, isStoreStalled: boolean) => {
		const explainLate = (work: WorkId): Explanation | undefined => {
			const isClosed = core.epoch() >= (core.partition(work)?.item.close ?? 0);
			return own.explainLate?.(work) ?? (isClosed ? late.get(work) : undefined);
		};
		const isOverdue = overdueFilter(own.explainLate);
		// A node reports a late proof only if its own full node has shown that the partition is due.
		const view = nodeView(core, alarms, (item, epochsLeft) => isOverdue(item, epochsLeft) && core.wasSeenDue(item.id));
		sendTimes.update();
		const raised = withDerivedAlarms({
			...view,
			...own,
			isStoreStalled,
			explainLate,
			wasLate: (work) => late.has(work),
			isOnSchedule: (item) => sendTimes.isOnSchedule(item, own.isChainDegraded),
			isUnreadable: (facts) => costs.isUnreadable(facts),
		});
		for (const { code, subject } of raised)
			if (code === 'deadline-at-risk') setBounded(late, subject, explainLate(subject as WorkId), limits.works);
		return { raised, synced: view.synced };
	};

	return (notifies) => {
		ended.notifies = notifies;
		const own = state();
		const delays = delaysFor(core.shortEpochMs(), settings.current.alerts.memberDownMs);
		const isStoreStalled = own.storeStalledMs >= delays.settleMs;
		const { raised, synced } = raisedAlarms(own, isStoreStalled);
		const open = raised.filter((alarm) => !past.isAlarmOver(alarm));
		const current = open.map((alarm) => costs.addTo(withAge(alarm, ageMsOf(alarm, core, own))));
		return {
			alarms: [
				...lowerRepairedSkips(current, core, health),
				...members.list().flatMap(crashLoop),
				...members.list().flatMap(outdatedMember),
			],
			peers: core.members(),
			roster: roster(),
			notifies,
			synced,
			delays,
			isStoreStalled,
			isPast: (incident) => past.isIncidentOver(incident),
			setupOf: setups({ core, values }),
		};
	};
}

/** The time since the fault really began, or 0 if that is unknown. */
function ageMsOf(alarm: Alarm, core: Pick<CoreReader, 'epoch' | 'longEpochMs'>, { chainQuietMs }: OwnState): number {
	const epochMs = core.longEpochMs();
	if (alarm.code === 'chain-lost') return chainQuietMs;
	// A full node that syncs can be days behind, although its outage has only just begun. So the age is capped.
	if (alarm.code === 'chain-stalled') return Math.min(alarm.facts.epochsBehind, limits.restartEpochs) * epochMs;
	// A one-time alarm, such as a missed deadline, dates from the close of that deadline.
	const close = endingOf(alarm) === 'event' ? alarm.facts.close : undefined;
	return typeof close === 'number' ? (core.epoch() - close) * epochMs : 0;
}

function withAge(alarm: Alarm, ageMs: number): Alarm {
	return ageMs > 0 ? alarmOf(alarm.code, alarm.subject, { ...alarm.facts, ageMs }) : alarm;
}
