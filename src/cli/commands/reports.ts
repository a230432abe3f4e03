/** `nodes`, `history`, `blocks`, `plan` and `maintenance`. */

import { minerAddress } from '../../codec/address.ts';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { HistoryReport } from '../../node/monitoring/history/row.ts';
import type { NodesReport } from '../../node/monitoring/inventory/report.ts';
import type { BlocksReport } from '../../node/operations/blocks/report.ts';
import { connectControl } from '../control-client.ts';
import { usageError } from '../exit.ts';
import { type CommonOptions, printText } from '../output.ts';
import { blocksCsv, renderBlocks } from '../render/blocks.ts';
import { historyCsv, renderHistory } from '../render/history.ts';
import { renderNodes } from '../render/nodes.ts';
import { renderMaintenance, renderPlan } from '../render/plan.ts';

export interface HistoryOptions extends CommonOptions {
	readonly miner?: ActorId;
	readonly since?: number;
	readonly limit?: number;
	readonly csv?: boolean;
}

export interface PlanOptions extends CommonOptions {
	readonly lose?: string;
	readonly add?: number;
	readonly miner?: ActorId;
}

export async function nodes(options: CommonOptions): Promise<void> {
	await show<NodesReport>(options, '/nodes', {}, renderNodes);
}

export async function history(options: HistoryOptions): Promise<void> {
	const { miner, since, csv, json, limit = csv || json ? undefined : limits.historyShown } = options;
	const query = { miner: addressOf(miner), sinceWallMs: since, limit };
	await show<HistoryReport>(options, '/history', query, csv ? historyCsv : renderHistory);
}

export async function blocks(options: HistoryOptions & { readonly until?: number }): Promise<void> {
	const { miner, since, until, csv, json, limit = csv || json ? undefined : limits.historyShown } = options;
	if ((until ?? Infinity) < (since ?? 0)) throw usageError('--until is before --since', 'Swap the two times.');
	const query = { miner: addressOf(miner), sinceWallMs: since, untilWallMs: until, limit };
	await show<BlocksReport>(options, '/blocks', query, csv ? blocksCsv : renderBlocks);
}

export async function plan(options: PlanOptions): Promise<void> {
	const { lose, add, miner } = options;
	if (miner !== undefined && add === undefined) {
		throw usageError('--miner needs --add', 'The plan always covers all miners, because they share the provers.');
	}
	await show(options, '/plan', { lose, addBytes: add, miner: addressOf(miner) }, renderPlan);
}

export async function maintenance(options: CommonOptions & { readonly minutes: number }, node: string): Promise<void> {
	await show(options, '/maintenance', { node, minutes: options.minutes }, renderMaintenance);
}

function addressOf(miner: ActorId | undefined): string | undefined {
	return miner === undefined ? undefined : minerAddress(miner);
}

async function show<Report>(
	{ home, json }: CommonOptions,
	path: string,
	query: Readonly<Record<string, string | number | undefined>>,
	render: (report: Report) => string,
): Promise<void> {
	const search = new URLSearchParams();
	for (const [name, value] of Object.entries(query)) if (value !== undefined) search.set(name, String(value));
	const node = await connectControl(home);
	const url = `${path}?${search.toString()}`;
	printText(json ? await node.text(url) : render(await node.get<Report>(url)));
}
