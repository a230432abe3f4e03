/** The routes of the mesh-wide reports and of `stop --drain`. */
import { ReadableStream as NodeStream } from 'node:stream/web';
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import type { Context, Hono } from 'hono';
import { z } from 'zod';
import { minerAddress } from '../../../codec/address.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { HistoryReport } from '../../monitoring/history/row.ts';
import type { ControlSource } from './api.ts';
import { badRequest } from './body.ts';

const flag = z
	.enum(['', '1', 'true', '0', 'false'])
	.default('0')
	.transform((text) => text !== '0' && text !== 'false');
const amount = z.coerce.number().min(0);
const miner = z.string().regex(/^f0\d+$/, 'expected a miner address such as f01000');
const ClaimsQuery = z.object({ all: flag, detail: flag });
const NodesQuery = z.object({ clocks: flag });
const HistoryQuery = z.strictObject({ miner, sinceWallMs: amount, limit: amount.int() }).partial();
const PlanQuery = z.strictObject({ lose: z.string(), addBytes: amount.max(limits.planAddBytes), miner }).partial();
const MaintenanceQuery = z.strictObject({ node: z.string(), minutes: amount.positive() });

export function operationRoutes(app: Hono, source: ControlSource): void {
	const { operations } = source;
	app.get('/claims', async (context) => {
		const { all, detail } = queryOf(context, ClaimsQuery);
		return context.json(detail ? await operations.claimsInDetail(all) : operations.claims(all));
	});
	app.get('/nodes', async (context) =>
		context.json(queryOf(context, NodesQuery).clocks ? await operations.nodesWithClocks() : operations.nodes()),
	);
	app.get('/history', async (context) => {
		const filter = queryOf(context, HistoryQuery);
		await operations.historyLoaded;
		if (filter.miner !== undefined) requireKnownMiner(source, filter.miner);
		const body = NodeStream.from(jsonChunks(operations.history(filter))) as ReadableStream;
		return context.body(body, 200, { 'content-type': 'application/json' });
	});
	app.get('/plan', (context) => context.json(operations.plan(queryOf(context, PlanQuery))));
	app.get('/maintenance', (context) => {
		const { node, minutes } = queryOf(context, MaintenanceQuery);
		return context.json(operations.maintenance(node, minutes));
	});
	app.post('/drain', (context) => context.json({ proofs: operations.drain() }, 202));
}

function queryOf<T>(context: Context, schema: z.ZodType<T>): T {
	const { success, data, error } = schema.safeParse(context.req.query());
	if (!success) throw badRequest(z.prettifyError(error));
	return data;
}

/** A mistyped miner must not look like one that missed nothing. A removed miner keeps its history. */
function requireKnownMiner(source: ControlSource, wanted: string): void {
	const miners = source.roster().roster.miners.map((entry) => minerAddress(entry.miner));
	if (miners.includes(wanted) || source.operations.history({ miner: wanted, limit: 1 }).rows.length > 0) return;
	throw new PosterError('miner-unknown', `the roster has no miner ${wanted}`, {
		advice: `Its miners are: ${miners.join(', ')}`,
	});
}

/** Serializing the whole history at once would delay heartbeats. */
async function* jsonChunks({ totals, rows }: HistoryReport): AsyncGenerator<Uint8Array> {
	yield Buffer.from(`{"totals":${JSON.stringify(totals)},"rows":[`);
	for (let i = 0; i < rows.length; i += limits.historyPage) {
		yield Buffer.from((i === 0 ? '' : ',') + JSON.stringify(rows.slice(i, i + limits.historyPage)).slice(1, -1));
		await yieldToLoop();
	}
	yield Buffer.from(']}');
}
