/** Checks faulty sectors with random challenges, and passes the good ones to the core to be declared. */

import { Bitfield } from '../../../domain/bitfield.ts';
import type { PartitionState } from '../../../domain/chain/chain.ts';
import type { RecoveryItem } from '../../../domain/chain/recovery.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Chain } from '../../../ports/chain.ts';
import type { Needs } from '../../base/node-base.ts';
import type { CheckResult, Health } from '../../monitoring/observations/sectors/api.ts';
import { undeclared } from '../../proving/chain/recovery-batch.ts';

export interface RecoveryPorts extends Needs<'clock' | 'log' | 'core' | 'enqueue'> {
	readonly chain: Chain;
	readonly health: Pick<Health, 'state' | 'summaries' | 'check'>;
}

/**
 * The mesh declares recoveries only in active mode. A mode that is not known yet counts as active here, so that the
 * checks can begin. That is safe, because the core declares nothing until it knows the mode.
 */
export function modeOf({ core }: RecoveryPorts, miner: ActorId): string {
	const mode = core.chainView(miner)?.mode?.mode ?? 'unknown';
	return mode === 'unknown' ? 'active' : mode;
}

/** True if a declaration can no longer land before the cutoff. */
export function isPastCutoff({ core }: RecoveryPorts, { miner, close }: RecoveryItem): boolean {
	return (core.chainView(miner)?.epoch ?? -1) >= close - 1;
}

/** Works in chunks until the cutoff, so that the first sectors are declared while the rest are being read. */
export async function* checkFaults(
	ports: RecoveryPorts,
	work: RecoveryItem,
	partitions: readonly PartitionState[],
	wanted: Bitfield,
	signal: AbortSignal,
): AsyncGenerator<CheckResult> {
	for (const sectors of chunksOf(partitions, wanted)) {
		if (isPastCutoff(ports, work)) return;
		const result = await ports.health.check(work.miner, sectors, { signal });
		signal.throwIfAborted();
		ports.enqueue({ type: 'recoverable', work, good: result.good, bad: result.bad });
		yield result;
	}
}

function* chunksOf(partitions: readonly PartitionState[], wanted: Bitfield): Generator<Bitfield> {
	let chunk = Bitfield.empty;
	for (const partition of partitions) {
		chunk = chunk.union(undeclared([partition]).intersect(wanted));
		if (chunk.size < limits.manifestSectors) continue;
		yield chunk;
		chunk = Bitfield.empty;
	}
	if (chunk.size > 0) yield chunk;
}
