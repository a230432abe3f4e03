import { partitionReader } from '../deadlines/index.ts';
import { readNumbers, type StoreReader } from '../runtime/index.ts';
import { readCrashes } from './claiming/quarantine.ts';
import { claimOf, type Uses } from './state.ts';

/** Restores lease terms and crash counts. Jobs are not resumed: this node's first record releases its old leases. */
export function leaseReaders(state: Uses<'partitions' | 'claims'>): readonly StoreReader[] {
	return [
		partitionReader(state, 'c', (partition, value) => {
			claimOf(state, partition).term = readNumbers(value)[0] ?? 0;
		}),
		partitionReader(state, 'k', (partition, value) => {
			claimOf(state, partition).crashes = readCrashes(value);
		}),
	];
}
