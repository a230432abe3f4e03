/**
 * `sectors repair` rebuilds lost or damaged cache files from a sector's replica.
 *
 * The running node plans the work, for the named sectors or for those that it knows to be bad. The command then runs
 * the worker itself (repair-run.ts). Under sudo, the node's user may be unable to write to the storage paths, so root
 * runs the worker as their owner. `unsearched` are the paths that could not be searched for replicas.
 */

import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { RepairPlan, RepairRow } from '../../node/entry/files.ts';
import { isSeparated } from '../../node/entry/home.ts';
import { countOf } from '../../text/format.ts';
import { type ControlClient, connectControl } from '../client/control-client.ts';
import { askRoot } from '../privileges/index.ts';
import { EXIT } from '../process/exit.ts';
import { type RepairReport, renderRepair } from '../render/repair.ts';
import { type CommonOptions, printResult } from '../terminal/output.ts';
import type { ProgressLine } from '../terminal/progress-line.ts';
import { type RepairFlags, repairAll, repairLine } from '../work/repair-run.ts';

/** The node's time to list its replicas, or to check one batch of sectors. */
const REPAIR_PLAN_MS = 600_000;

export interface RepairOptions extends CommonOptions, RepairFlags {
	readonly miner?: ActorId | undefined;
}

export async function repair(numbers: readonly number[], options: RepairOptions): Promise<void> {
	const node = await connectControl(options.home);
	const line = repairLine(options);
	const plan = await readPlan(node, options.miner, numbers, line).finally(() => line.done());
	const repairedByOwners = isSeparated() ? await askRoot('repairSectors', options, plan) : undefined;
	const { rows, unsearched } = repairedByOwners ?? (await repairAll(plan, options));
	const count = (status: RepairRow['status']): number => rows.filter((row) => row.status === status).length;
	const report: RepairReport = {
		miner: plan.miner,
		node: plan.node,
		out: options.out ?? null,
		repaired: count('repaired'),
		intact: count('intact'),
		failed: count('failed'),
		sectors: rows,
		unsearched,
	};
	printResult(options.json, report, () => renderRepair(report));
	// Without numbers, a path that was not searched may hide bad sectors.
	if (report.failed > 0 || (numbers.length === 0 && report.unsearched.length > 0)) process.exitCode = EXIT.failed;
}

/** Plans all sectors first, so that a restart of the node does not end a long repair. */
async function readPlan(
	node: ControlClient,
	miner: ActorId | undefined,
	numbers: readonly number[],
	line: ProgressLine,
): Promise<RepairPlan> {
	const onlyBad = numbers.length === 0;
	if (onlyBad) line.show('search', 'Looking for bad sectors on this node', 0);
	const { sectors, unsearched } = onlyBad
		? await node.post('/sectors/repair/suspects', { miner }, REPAIR_PLAN_MS)
		: { sectors: [...new Set(numbers)], unsearched: [] };
	const planBatch = (from: number): Promise<RepairPlan> => {
		const body = { miner, onlyBad, sectors: sectors.slice(from, from + limits.repairPlanSectors) };
		return node.post('/sectors/repair/plan', body, REPAIR_PLAN_MS);
	};
	const plan = await planBatch(0);
	const planned = [...plan.sectors];
	for (let from = limits.repairPlanSectors; from < sectors.length; from += limits.repairPlanSectors) {
		line.show('check', `Checking: ${from} of ${countOf(sectors.length, 'sector')}`, from / sectors.length);
		planned.push(...(await planBatch(from)).sectors);
	}
	return { ...plan, sectors: planned, unsearched: [...plan.unsearched, ...unsearched] };
}
