/** Describes the core's decisions and alarms with node names, miners and partitions instead of ids. */
import type { Decision } from '../../../core/api.ts';
import { nameOf } from '../../../core/membership/index.ts';
import type { State } from '../../../core/poster.ts';
import type { Notice } from '../../../core/recording/index.ts';
import type { WorkId } from '../../../domain/ids.ts';

export interface DescribedDecision {
	/** For an alarm this is `alarm`, and `reason` is the alarm code. */
	readonly decision: string;
	readonly reason: string;
	readonly work: WorkId | null;
	/** Miner, deadline and partition, if the node still knows them. */
	readonly item: string | null;
	/** The name of the peer involved. */
	readonly peer: string | null;
	readonly facts: Readonly<Record<string, string | number>>;
}

export function describeNotice(state: State, notice: Notice): DescribedDecision {
	if (!isDecision(notice)) {
		const { code, subject, facts } = notice;
		return { decision: 'alarm', reason: code, work: null, item: null, peer: null, facts: { subject, ...facts } };
	}
	const { name, reason, work, peer, facts } = notice;
	return {
		decision: name,
		reason,
		work: work ?? null,
		item: work === undefined ? null : itemText(state, work),
		peer: peer === undefined ? null : nameOf(state, peer),
		facts: facts ?? {},
	};
}

function isDecision(notice: Notice): notice is Decision {
	return 'name' in notice;
}

function itemText(state: State, work: WorkId): string | null {
	const item = state.partitions.get(work)?.item;
	if (item === undefined) return null;
	return `f0${item.miner} ${item.deadline}/${item.partition}${item.kind === 'post' ? '' : ` ${item.kind}`}`;
}
