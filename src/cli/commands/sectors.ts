/** `sectors`: storage coverage, the places of given sectors, or the sectors that match a filter. */

import { isPosterError, type PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import type { MinerSummary } from '../../node/monitoring/health/api.ts';
import type { SectorFilter, SectorLocation, SelectedSectors } from '../../node/monitoring/health/reports.ts';
import type { ControlClient } from '../control-client.ts';
import { printRemark, printResult } from '../output.ts';
import { renderCoverage, renderLocations, renderSelection } from '../render/sectors.ts';
import { connectAndRead, type MinerOptions } from './deadlines.ts';

export interface SectorsOptions extends MinerOptions {
	/** False with `--no-holder`. */
	readonly holder: boolean;
	readonly oneHolder?: boolean;
	readonly lose?: string;
}

interface Output {
	readonly json: object;
	readonly text: string;
}

export async function sectors(options: SectorsOptions, numbers: readonly number[]): Promise<void> {
	const [node, { miners, errors, epochMs }] = await connectAndRead(options);
	const filter = filterOf(options);
	const outputs: Output[] = [];
	const refusals: PosterError[] = [];
	for (const summary of miners) {
		try {
			if (numbers.length > 0) outputs.push(await locate(node, summary, numbers));
			else outputs.push(filter === undefined ? coverage(summary, epochMs) : await select(node, summary, filter));
		} catch (error) {
			// A member that is restricted to some miners still shows those.
			if (!isPosterError(error, 'locate-refused', 'select-refused')) throw error;
			if (refusals.push(error) === miners.length) throw error;
		}
	}
	for (const { message } of refusals) printRemark(`Left out: ${message}`);
	printResult(options.json, { miners: outputs.map(({ json }) => json), errors }, () =>
		outputs.map(({ text }) => text).join('\n\n'),
	);
}

function filterOf({ holder, oneHolder, lose }: SectorsOptions): SectorFilter | undefined {
	if (lose !== undefined) return { lose };
	if (oneHolder) return 'one-holder';
	return holder ? undefined : 'no-holder';
}

function coverage(summary: MinerSummary, epochMs: number): Output {
	const { miner, live, noHolder, oneHolder, atRisk, lostWith, paths, precheck = null } = summary;
	return {
		json: { miner, live, noHolder, oneHolder, atRisk, lostWith, paths, precheck },
		text: renderCoverage(summary, epochMs),
	};
}

async function locate(
	node: ControlClient,
	{ miner, minerId }: MinerSummary,
	numbers: readonly number[],
): Promise<Output> {
	const found: SectorLocation[] = [];
	for (let from = 0; from < numbers.length; from += limits.sectorsLocated) {
		const body = { miner: minerId, sectors: numbers.slice(from, from + limits.sectorsLocated) };
		found.push(
			...(await node.post<{ sectors: SectorLocation[] }>('/sectors/locate', body, limits.computeStartMs)).sectors,
		);
	}
	return { json: { miner, sectors: found }, text: renderLocations(miner, found) };
}

async function select(node: ControlClient, summary: MinerSummary, filter: SectorFilter): Promise<Output> {
	const body = { miner: summary.minerId, filter };
	const { deadlines } = await node.post<{ deadlines: SelectedSectors[] }>(
		'/sectors/select',
		body,
		limits.computeStartMs,
	);
	const count = deadlines.reduce((sum, row) => sum + row.count, 0);
	return {
		json: { miner: summary.miner, count, powerBytes: count * summary.sectorSize, deadlines },
		text: renderSelection(summary, filter, count, deadlines),
	};
}
