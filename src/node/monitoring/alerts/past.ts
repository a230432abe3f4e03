/** Tells past events from current problems. The core keeps a partition's alarms until it drops the partition. */
import { minerAddress } from '../../../codec/address.ts';
import type { CoreReader, PartitionView } from '../../../core/reader.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { AnyAlarm } from '../../base/runtime/alarms.ts';
import { componentOf, endingOf } from './faults.ts';
import type { Incident } from './incident.ts';

type Core = Pick<CoreReader, 'epoch' | 'partition' | 'partitions' | 'outcomeOf'>;

export function isPastAlarm(core: Core, alarm: AnyAlarm): boolean {
	const partition = core.partition(alarm.subject as WorkId);
	return partition !== undefined && isOver(core, alarm, partition);
}

/**
 * Releases 0.2 and 0.3 keep sharing past events, and so does the last report of a member that is down. A message's
 * incident may concern a recovery, which has the same subject as the deadline's last proof.
 */
export function isPastIncident(core: Core, incident: Incident): boolean {
	if (!['close', 'event'].includes(endingOf(incident)) || componentOf(incident) === 'message') return false;
	const partitions = core
		.partitions()
		.filter(({ item }) => incident.subject === `${minerAddress(item.miner)} deadline ${item.deadline}`);
	return partitions.length > 0 && partitions.every((partition) => isOver(core, incident, partition));
}

/** An event stays long enough to be notified. */
function isOver(core: Core, alarm: Pick<Incident, 'code'>, partition: PartitionView): boolean {
	const closedEpochs = core.epoch() - partition.item.close;
	if (endingOf(alarm) !== 'close') return endingOf(alarm) === 'event' && closedEpochs > limits.pastEventEpochs;
	return closedEpochs >= 0 || partition.posted || core.outcomeOf(partition).message?.confirmed === true;
}
