/** `deadlines` and `faults`. */

import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { safeText } from '../../domain/safe-text.ts';
import type { MinerSummary } from '../../node/monitoring/health/api.ts';
import type { MinersReport, PartitionRow } from '../../node/monitoring/health/reports.ts';
import { type ControlClient, connectControl } from '../control-client.ts';
import { EXIT } from '../exit.ts';
import { type CommonOptions, printRemark, printResult } from '../output.ts';
import { type FaultRow, renderDeadline, renderDeadlines, renderFaults } from '../render/deadlines.ts';

export interface MinerOptions extends CommonOptions {
	readonly miner?: ActorId | undefined;
}

/** Reads the miners at the head. A miner that cannot be read sets the exit code. */
export async function connectAndRead({ home, miner }: MinerOptions): Promise<[ControlClient, MinersReport]> {
	const node = await connectControl(home);
	const report = await node.post<MinersReport>('/miners', { miner }, limits.computeStartMs);
	for (const error of report.errors) printRemark(`Cannot read ${error.miner}: ${safeText(error.message)}`);
	if (report.chainStalled) printRemark('The full node is stalled, so this state may be outdated.');
	if (report.errors.length > 0) process.exitCode = EXIT.failed;
	else if (report.miners.length === 0) printRemark('The roster has no miners.');
	return [node, report];
}

export async function deadlines(options: MinerOptions, index: number | undefined): Promise<void> {
	const [node, report] = await connectAndRead(options);
	const { epochMs } = report;
	if (index === undefined) {
		printResult(options.json, report, () => report.miners.map((miner) => renderDeadlines(miner, epochMs)).join('\n\n'));
		return;
	}
	const found: { summary: MinerSummary; partitions: readonly PartitionRow[] }[] = [];
	for (const summary of report.miners)
		found.push({ summary, partitions: await partitionsOf(node, summary.minerId, index) });
	const miners = found.map(({ summary, partitions }) => ({
		miner: summary.miner,
		epoch: summary.epoch,
		deadline: summary.deadlines[index],
		partitions,
	}));
	printResult(options.json, { ...report, miners }, () =>
		found.map(({ summary, partitions }) => renderDeadline(summary, index, partitions, epochMs)).join('\n\n'),
	);
}

export async function faults(options: MinerOptions): Promise<void> {
	const [node, report] = await connectAndRead(options);
	const rows: FaultRow[] = [];
	for (const { miner, minerId, deadlines: all } of report.miners) {
		for (const { index: deadline } of all.filter(({ faulty }) => faulty > 0)) {
			for (const { partition, faulty, recovering } of await partitionsOf(node, minerId, deadline)) {
				if (faulty.length > 0) rows.push({ miner, deadline, partition, sectors: faulty, recovering });
			}
		}
	}
	const miners = report.miners.map(({ miner, epoch, live, faulty, recovering, sectorSize }) => ({
		miner,
		epoch,
		live,
		faulty,
		recovering,
		powerBytes: faulty * sectorSize,
	}));
	printResult(options.json, { ...report, miners, faults: rows }, () =>
		report.miners.map((miner) => renderFaults(miner, rows, report.epochMs)).join('\n\n'),
	);
}

async function partitionsOf(node: ControlClient, miner: number, deadline: number): Promise<readonly PartitionRow[]> {
	return (await node.post<{ partitions: PartitionRow[] }>('/partitions', { miner, deadline }, limits.computeStartMs))
		.partitions;
}
