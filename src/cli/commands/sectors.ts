/** `sectors`: storage coverage, the places of given sectors, or the sectors that match a filter. */

import { chunksOf } from '../../domain/collections/chunks.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { type MinerSummary, rangesText, type SectorFilter, type SectorLocation } from '../../node/entry/reports.ts';
import { mapAtOnce } from '../../ports/semaphore.ts';
import type { ControlClient } from '../client/control-client.ts';
import { isBrief } from '../render/fleet.ts';
import {
	renderCoverage,
	renderFleetCoverage,
	renderFleetSelection,
	renderLocations,
	renderSelection,
	type Selection,
} from '../render/sectors.ts';
import { printRemark, printResult } from '../terminal/output.ts';
import { connectAndRead, type ReportOptions } from './deadlines.ts';

export interface SectorsOptions extends ReportOptions {
	/** False with `--no-holder`. */
	readonly holder: boolean;
	readonly oneHolder?: boolean;
	readonly lose?: string;
}

export async function sectors(options: SectorsOptions, numbers: readonly number[]): Promise<void> {
	const [node, { miners, errors, epochMs }] = await connectAndRead(options);
	const filter = filterOf(options);
	const brief = isBrief(options, miners.length);
	const print = <Row>(rows: readonly Row[], text: () => string): void =>
		printResult(options.json, { miners: rows, errors }, text);
	if (numbers.length > 0) {
		const found = await askEach(miners, (summary) => locate(node, summary, numbers));
		const rows = found.flatMap(({ miner, sectors }) => sectors.map((sector) => ({ miner, ...sector })));
		return print(found, () => (brief ? briefLocations(rows, numbers) : renderLocations(rows)));
	}
	if (filter === undefined) {
		return print(miners.map(coverageJson), () =>
			brief ? renderFleetCoverage(miners) : miners.map((miner) => renderCoverage(miner, epochMs)).join('\n\n'),
		);
	}
	const found = await askEach(miners, (summary) => select(node, summary, filter, brief && !options.json));
	print(found, () =>
		brief ? renderFleetSelection(found, filter) : found.map((one) => renderSelection(one, filter)).join('\n\n'),
	);
}

/**
 * The roster may restrict this node to some miners, and requests about the others are then refused. Those miners are
 * left out with a remark. The command fails only if all of them are refused.
 */
async function askEach<Answer>(
	miners: readonly MinerSummary[],
	ask: (summary: MinerSummary) => Promise<Answer>,
): Promise<readonly Answer[]> {
	const answers = await mapAtOnce(miners, limits.reportRequests, (summary) =>
		ask(summary).catch((error: unknown) => {
			if (isPosterError(error, 'locate-refused', 'select-refused')) return error;
			throw error;
		}),
	);
	const refusals = answers.filter((answer) => answer instanceof PosterError);
	if (refusals.length > 0 && refusals.length === miners.length) throw refusals[0];
	for (const { message } of refusals) printRemark(`Left out: ${message}`);
	return answers.filter((answer): answer is Awaited<Answer> => !(answer instanceof PosterError));
}

/** Each miner has a row for each number. This leaves out the rows of miners that have no such sector. */
function briefLocations(rows: readonly (SectorLocation & { miner: string })[], numbers: readonly number[]): string {
	const existing = rows.filter(({ state, holders }) => state !== 'unknown' || holders.length > 0);
	const unknown = numbers.filter((number) => !existing.some(({ sector }) => sector === number));
	const lines = existing.length === 0 ? [] : [renderLocations(existing)];
	if (unknown.length > 0) lines.push(`No miner has these sectors: ${rangesText(unknown)}`);
	return lines.join('\n');
}

function filterOf({ holder, oneHolder, lose }: SectorsOptions): SectorFilter | undefined {
	if (lose !== undefined) return { lose };
	if (oneHolder) return 'one-holder';
	return holder ? undefined : 'no-holder';
}

function coverageJson(summary: MinerSummary): object {
	const { miner, live, noHolder, oneHolder, atRisk, lostWith, alsoLostWithMachine, paths, precheck = null } = summary;
	return { miner, live, noHolder, oneHolder, atRisk, lostWith, alsoLostWithMachine, paths, precheck };
}

async function locate(
	node: ControlClient,
	{ miner, minerId }: MinerSummary,
	numbers: readonly number[],
): Promise<{ readonly miner: string; readonly sectors: readonly SectorLocation[] }> {
	const found: SectorLocation[] = [];
	for (const sectors of chunksOf(numbers, limits.sectorsLocated)) {
		found.push(...(await node.post('/sectors/locate', { miner: minerId, sectors }, limits.computeStartMs)).sectors);
	}
	return { miner, sectors: found };
}

async function select(
	node: ControlClient,
	summary: MinerSummary,
	filter: SectorFilter,
	countsOnly: boolean,
): Promise<Selection> {
	const body = { miner: summary.minerId, filter };
	const query = countsOnly ? { counts: '' } : {};
	const { deadlines } = await node.post('/sectors/select', body, limits.computeStartMs, query);
	const count = deadlines.reduce((sum, row) => sum + row.count, 0);
	return { miner: summary.miner, count, powerBytes: count * summary.sectorSize, deadlines };
}
