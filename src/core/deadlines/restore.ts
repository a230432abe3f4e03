import { workIdOf } from '../../domain/ids.ts';
import { challengeKeyOf } from '../../domain/work.ts';
import { type StoreReader, storedStatements } from '../runtime/index.ts';
import { applyAnnouncement, applyTombstone } from './announcements.ts';
import type { Partition, Tables, Usage, Uses } from './state.ts';

/** Restores announcements first, because tombstones refer to their partitions. */
export function deadlineReaders(state: Tables & Uses<'chain'>, usage: Usage): readonly StoreReader[] {
	return [
		{
			prefix: 'a',
			restore: storedStatements(state, 'ann', (statement) => applyAnnouncement(state, usage, statement)),
			isOrphan: ([key = '', identity = '']) =>
				state.announcements.statements.get(challengeKeyOf(key))?.has(identity) !== true,
		},
		{ prefix: 'a', restore: storedStatements(state, 'tomb', (statement) => applyTombstone(state, usage, statement)) },
	];
}

/** A reader for `prefix/work` keys. Entries of unknown partitions are orphans. */
export function partitionReader(
	state: Uses<'partitions'>,
	prefix: string,
	apply: (partition: Partition, value: Uint8Array) => void,
): StoreReader {
	return {
		prefix,
		restore: (value, [id = '']) => {
			const partition = state.partitions.get(workIdOf(id));
			if (partition !== undefined) apply(partition, value);
		},
		isOrphan: ([id = '']) => !state.partitions.has(workIdOf(id)),
	};
}
