/** Tells past events from current problems. The core keeps a partition's alarms until it drops the partition. */
import { minerAddress } from '../../../codec/address.ts';
import type { CoreReader, PartitionView } from '../../../core/reader.ts';
import type { WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Code } from './catalogue.ts';
import type { Incident, ReportedAlarm } from './incident.ts';

type Core = Pick<CoreReader, 'epoch' | 'partition' | 'partitions' | 'outcomeOf'>;

/** These report what has happened. They stay long enough to be notified. */
const EVENTS: readonly string[] = ['deadline-missed', 'double-submission'] satisfies Code[];
/** These concern a proof, and end when it lands or its deadline closes. */
const OF_PROOF: readonly string[] = [
	'crashing-partition',
	'many-skips',
	'nothing-left-to-prove',
	'unbacked-skip',
] satisfies Code[];
/** These do too, but a recovery's incident has the same subject as a proof's. */
const OF_MESSAGE: readonly string[] = ['submission-fails', 'submission-refused'] satisfies Code[];

export function isPastAlarm(core: Core, { code, subject }: ReportedAlarm): boolean {
	const isListed = [EVENTS, OF_PROOF, OF_MESSAGE].some((codes) => codes.includes(code));
	const partition = isListed ? core.partition(subject as WorkId) : undefined;
	return partition !== undefined && isOver(core, code, partition);
}

/** Releases 0.2 and 0.3 keep sharing past events, and so does the last report of a member that is down. */
export function isPastIncident(core: Core, { code, subject }: Incident): boolean {
	if (!EVENTS.includes(code) && !OF_PROOF.includes(code)) return false;
	const partitions = core
		.partitions()
		.filter(({ item }) => subject === `${minerAddress(item.miner)} deadline ${item.deadline}`);
	return partitions.length > 0 && partitions.every((partition) => isOver(core, code, partition));
}

function isOver(core: Core, code: string, partition: PartitionView): boolean {
	const closedEpochs = core.epoch() - partition.item.close;
	if (EVENTS.includes(code)) return closedEpochs > limits.pastEventEpochs;
	return closedEpochs >= 0 || partition.posted || core.outcomeOf(partition).message?.confirmed === true;
}
