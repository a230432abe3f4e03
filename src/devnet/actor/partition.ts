/** Faults and recoveries of one partition. Source: builtin-actors `actors/miner/src/partition_state.rs`. */
import { Bitfield } from '../../domain/bitfield.ts';
import { ensure, ensureArgument, exitCode, within } from './abort.ts';
import { activeSectors, type Deadline, liveSectors, type Partition } from './state.ts';

/** Marks skipped sectors faulty and retracts their recoveries. */
export function recordSkipped(partition: Partition, skipped: Bitfield): Partition {
	ensureArgument(skipped.isSubsetOf(partition.sectors), 'skipped faults contains sectors outside partition');
	return addFaults(partition, skipped);
}

/** Restores the recovering sectors after a valid proof. */
export function recoverFaults(partition: Partition): Partition {
	return {
		...partition,
		faults: partition.faults.subtract(partition.recoveries),
		recoveries: Bitfield.empty,
	};
}

/** A missed proof faults all sectors and cancels all recoveries. */
export function recordMissed(partition: Partition): Partition {
	return { ...partition, faults: liveSectors(partition), recoveries: Bitfield.empty };
}

/** True if a missed proof changes nothing, because all sectors are faulty and none is recovering. */
export function nothingToMiss(partition: Partition): boolean {
	return activeSectors(partition).size === 0 && partition.recoveries.size === 0;
}

export function declareFaults(deadline: Deadline, index: number, sectors: Bitfield): Deadline {
	const partition = partitionAt(deadline, index);
	return within(`failed to declare faults in partition ${index}`, () => {
		requireAssigned(partition, sectors);
		return withPartition(deadline, index, addFaults(partition, sectors));
	});
}

/** Only faulty sectors are marked; healthy ones are ignored. */
export function declareRecovered(deadline: Deadline, index: number, sectors: Bitfield): Deadline {
	const partition = partitionAt(deadline, index);
	return within('failed to add recoveries', () => {
		requireAssigned(partition, sectors);
		const recoveries = partition.recoveries.union(sectors.intersect(partition.faults));
		return withPartition(deadline, index, { ...partition, recoveries });
	});
}

export function partitionAt({ partitions }: Pick<Deadline, 'partitions'>, index: number): Partition {
	const partition = partitions[index];
	ensure(partition !== undefined, exitCode.notFound, `no such partition ${index}`);
	return partition;
}

export function withPartition(deadline: Deadline, index: number, partition: Partition): Deadline {
	return { ...deadline, partitions: deadline.partitions.with(index, partition) };
}

export function addFaults(partition: Partition, sectors: Bitfield): Partition {
	return {
		...partition,
		faults: partition.faults.union(sectors.intersect(liveSectors(partition))),
		recoveries: partition.recoveries.subtract(sectors),
	};
}

export function terminate(partition: Partition, sectors: Bitfield): Partition {
	return {
		...partition,
		terminated: partition.terminated.union(sectors.intersect(partition.sectors)),
		faults: partition.faults.subtract(sectors),
		recoveries: partition.recoveries.subtract(sectors),
	};
}

function requireAssigned(partition: Partition, sectors: Bitfield): void {
	ensureArgument(
		sectors.isSubsetOf(partition.sectors),
		'failed fault declaration: not all sectors are assigned to the partition',
	);
}
