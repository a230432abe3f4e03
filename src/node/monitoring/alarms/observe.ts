/** Collects what this node has observed: the alarms of the core and of the features, and who is alive. */

import type { ItemFilter } from '../../../core/api.ts';
import { type Alarm, alarmOf } from '../../../domain/alarms.ts';
import type { WorkId } from '../../../domain/ids.ts';
import type { Needs } from '../../base/node-base.ts';
import { nodeView } from '../../base/runtime/alarms.ts';
import { setups } from '../observations/members/setup.ts';
import type { Health } from '../observations/sectors/api.ts';
import { delaysFor } from './delays.ts';
import { closingSoon, type OwnStatus, withDerivedAlarms } from './derived.ts';
import { endingOf } from './faults.ts';
import type { Observation } from './mesh-alarms.ts';
import { Past } from './past.ts';

/** The time that a message needs to land. */
const SENDING_EPOCHS = 5;

export type OwnState = Pick<OwnStatus, 'isChainLost' | 'chainError' | 'explainLate'> & {
	readonly storeStalledMs: number;
};

export function observations(
	{ settings, core, alarms, roster, values }: Needs<'settings' | 'core' | 'alarms' | 'roster' | 'values'>,
	health: Pick<Health, 'summaries'>,
	state: () => OwnState,
): () => Omit<Observation, 'notifies' | 'relayed'> {
	const past = new Past(core, () => health.summaries());
	const standsBy = (work: WorkId): boolean => {
		const item = core.partition(work)?.item;
		const mode = item && core.chainView(item.miner)?.mode;
		return mode?.mode === 'standby' && core.epoch() < (item?.close ?? 0) - mode.beforeCloseEpochs + SENDING_EPOCHS;
	};
	/** An event begins at the close of its deadline, however late this node learns of it. */
	const dated = (alarm: Alarm): Alarm => {
		const { code, subject, facts } = alarm;
		const ageMs = (core.epoch() - (facts.close ?? Infinity)) * core.longEpochMs();
		return endingOf(alarm) === 'event' && ageMs > 0 ? alarmOf(code, subject, { ...facts, ageMs }) : alarm;
	};
	return () => {
		const delays = delaysFor(core.shortEpochMs(), settings.current.alerts.memberDownMs);
		const isStoreStalled = state().storeStalledMs >= delays.storeMs;
		const { explainLate } = state();
		const isLate: ItemFilter = (item, left) =>
			closingSoon(item, left) || (item.kind === 'post' && left > 0 && explainLate?.(item.id)?.isStopped === true);
		const view = nodeView(core, alarms, (item, left) => isLate(item, left) && core.isWatched(item.id));
		const all = withDerivedAlarms({ ...view, ...state(), isStoreStalled, standsBy });
		return {
			alarms: all.filter((alarm) => !past.hasAlarm(alarm)).map(dated),
			peers: core.members(),
			roster: roster(),
			synced: view.synced,
			delays,
			isStoreStalled,
			isPast: (incident) => past.hasIncident(incident),
			setupOf: setups({ core, values }),
		};
	};
}
