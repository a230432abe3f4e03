import { workIdOf } from '../../domain/ids.ts';
import { partitionReader } from '../deadlines/index.ts';
import { type StoreReader, storedStatements } from '../runtime/index.ts';
import { restoreObjections } from './objections.ts';
import { onResult } from './results.ts';
import type { Uses } from './state.ts';

/** Restores results and spent objections. Results are verified again before they are used. */
export function proofReaders(
	state: Uses<'roster' | 'peers' | 'partitions' | 'results' | 'unverified' | 'objections'>,
): readonly StoreReader[] {
	return [
		{
			prefix: 'r',
			restore: storedStatements(state, 'res', (statement) => onResult(state, statement, true)),
			isOrphan: ([id = '']) => !state.partitions.has(workIdOf(id)),
		},
		partitionReader(state, 'o', (partition, value) => restoreObjections(state, partition, value)),
	];
}
