/** The control API's routes for miners and their sectors. */

import type { Context, Hono } from 'hono';
import { stream } from 'hono/streaming';
import { z } from 'zod';
import { minerAddress } from '../../../codec/address.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import { type ActorId, actorId, deadlineIndex } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import {
	type CheckProgress,
	type CheckReport,
	checkDeadline,
	chooseMiner,
	readMiners,
	readPartitions,
	type SectorFilter,
} from '../../monitoring/health/reports.ts';
import { LOCATE, SELECT } from '../../monitoring/health/wire.ts';
import type { ControlErrorBody, ControlSource } from './api.ts';
import { badRequest, readJson } from './body.ts';

/** One line of the response to `POST /check`. The last line is the report or an error. */
export type CheckLine = { readonly progress: CheckProgress } | { readonly report: CheckReport } | ControlErrorBody;

const index = z.int().min(0);
const MinerBody = z.strictObject({ miner: index.transform(actorId).optional() });
const DeadlineBody = MinerBody.extend({ deadline: index.transform(deadlineIndex) });
const CheckBody = DeadlineBody.extend({ faulty: z.boolean().default(false) });
const LocateBody = MinerBody.extend({ sectors: z.array(index).max(limits.sectorsLocated) });
const SelectBody = MinerBody.extend({
	filter: z.union([z.enum(['no-holder', 'one-holder']), z.strictObject({ lose: z.string() })]),
});

export function healthRoutes(app: Hono, source: ControlSource): void {
	const minerOf = (wanted: ActorId | undefined): ActorId =>
		chooseMiner(
			source.roster().roster.miners.map(({ miner }) => miner),
			wanted,
		);
	app.get('/miners', (context) => context.json({ miners: source.health.summaries() }));
	app.post('/miners', async (context) =>
		context.json(await readMiners(source.health, (await read(context, MinerBody)).miner)),
	);
	app.post('/partitions', async (context) => {
		const body = await read(context, DeadlineBody);
		const miner = minerOf(body.miner);
		return context.json({
			miner: minerAddress(miner),
			partitions: await readPartitions(source.health, miner, body.deadline),
		});
	});
	app.post('/sectors/locate', async (context) => {
		const { miner, sectors } = await read(context, LocateBody);
		return context.json({ sectors: await source.health.ask(LOCATE, { miner: minerOf(miner), sectors }) });
	});
	app.post('/sectors/select', async (context) => {
		const { miner, filter } = await read(context, SelectBody);
		return context.json({
			deadlines: await source.health.ask(SELECT, { miner: minerOf(miner), filter: byName(source, filter) }),
		});
	});
	app.post('/check', async (context) => {
		const body = await read(context, CheckBody);
		return streamCheck(context, source, { ...body, miner: minerOf(body.miner) });
	});
}

/** The check ends when the client disconnects. */
function streamCheck(
	context: Context,
	{ health }: ControlSource,
	{ miner, deadline, faulty }: z.infer<typeof CheckBody> & { miner: ActorId },
): Response {
	context.header('content-type', 'application/x-ndjson');
	return stream(context, async (output) => {
		const left = new AbortController();
		output.onAbort(() =>
			left.abort(
				new PosterError('check-cancelled', 'the client disconnected', {
					advice: 'Keep the connection open until the report.',
				}),
			),
		);
		const send = (line: CheckLine): Promise<unknown> => output.writeln(JSON.stringify(line));
		const report = await checkDeadline(health, {
			miner,
			deadline,
			select: (sets) => (faulty ? sets.faulty : sets.live),
			progress: (progress) => void send({ progress }),
			signal: left.signal,
		}).catch(expected);
		await send(
			report instanceof PosterError
				? { error: { code: report.code, message: report.message, advice: report.advice ?? null } }
				: { report },
		);
	});
}

function byName(source: ControlSource, filter: SectorFilter): SectorFilter {
	if (typeof filter === 'string') return filter;
	const { peers } = source.roster().roster;
	const peer = peers.find(({ id, name }) => id === filter.lose || name === filter.lose);
	if (peer !== undefined) return { lose: peer.name };
	throw new PosterError('unknown-node', 'the roster has no member with that name or id', {
		advice: `Its members are: ${peers.map(({ name }) => name).join(', ')}`,
	});
}

async function read<T>(context: Context, schema: z.ZodType<T>): Promise<T> {
	const body = schema.safeParse(await readJson(context));
	if (!body.success) throw badRequest(z.prettifyError(body.error));
	return body.data;
}
