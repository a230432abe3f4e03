/**
 * DeclareFaults (method 10) and DeclareFaultsRecovered (method 11), both only until the fault cutoff of the deadline.
 * Source: builtin-actors `actors/miner/src/lib.rs`.
 */
import { Bitfield } from '../../domain/bitfield.ts';
import type { SectorDeclaration } from '../../domain/chain/message.ts';
import { declarationDeadline } from '../deadlines.ts';
import { ensureArgument, within } from './abort.ts';
import { type CallContext, requireControl } from './context.ts';
import { repayDebtsOrAbort } from './monies.ts';
import { declareFaults as addFaults, declareRecovered as addRecoveries } from './partition.ts';
import { type Deadline, type Miner, withDeadline } from './state.ts';

export function declareFaults(context: CallContext, miner: Miner, declared: readonly SectorDeclaration[]): Miner {
	const byDeadline = groupByDeadline(context, declared);
	requireControl(context, miner);
	return declare(context, miner, byDeadline, { kind: 'fault', verb: 'declare faults', act: addFaults });
}

/** Repays fee debt from the miner's balance first, or fails with exit code 19. */
export function declareFaultsRecovered(
	context: CallContext,
	miner: Miner,
	declared: readonly SectorDeclaration[],
): { readonly miner: Miner; readonly burnt: bigint } {
	const byDeadline = groupByDeadline(context, declared);
	const repaid = repayDebtsOrAbort(miner);
	requireControl(context, miner);
	const how = { kind: 'recovery', verb: 'declare recoveries', act: addRecoveries };
	return { miner: declare(context, repaid.miner, byDeadline, how), burnt: repaid.burnt };
}

type ByDeadline = ReadonlyMap<number, ReadonlyMap<number, Bitfield>>;

function groupByDeadline({ policy }: CallContext, declared: readonly SectorDeclaration[]): ByDeadline {
	const byDeadline = new Map<number, Map<number, Bitfield>>();
	for (const { deadline, partition, sectors } of declared) {
		within(`failed to process deadline ${deadline}, partition ${partition}`, () =>
			ensureArgument(deadline < policy.periodDeadlines, `invalid deadline ${deadline}`),
		);
		const partitions = byDeadline.getOrInsert(deadline, new Map());
		partitions.set(partition, (partitions.get(partition) ?? Bitfield.empty).union(sectors));
	}
	const addressed = [...byDeadline.values()].flatMap((partitions) => [...partitions.values()]);
	requireAtMost('partitions', addressed.length, policy.declarationsMax);
	const sectors = addressed.reduce((sum, { size }) => sum + size, 0);
	requireAtMost('sectors', sectors, policy.addressedSectorsMax);
	return byDeadline;
}

function requireAtMost(what: string, count: number, max: number): void {
	ensureArgument(count <= max, `cannot process requested parameters: too many ${what} ${count}, max ${max}`);
}

interface Declaration {
	readonly kind: string;
	readonly verb: string;
	readonly act: (deadline: Deadline, partition: number, sectors: Bitfield) => Deadline;
}

function declare(context: CallContext, miner: Miner, declared: ByDeadline, { kind, verb, act }: Declaration): Miner {
	let next = miner;
	for (const [index, partitions] of [...declared].sort(([a], [b]) => a - b)) {
		const target = declarationDeadline(context.policy, miner.periodStart, index, context.epoch);
		ensureArgument(
			context.epoch < target.faultCutoff,
			`failed ${kind} declaration at deadline ${index}: late fault or recovery declaration`,
		);
		let deadline = next.deadlines[index] as Deadline;
		for (const [partition, sectors] of [...partitions].sort(([a], [b]) => a - b)) {
			deadline = within(`failed to ${verb} for deadline ${index}`, () => act(deadline, partition, sectors));
		}
		next = withDeadline(next, index, deadline);
	}
	return next;
}
