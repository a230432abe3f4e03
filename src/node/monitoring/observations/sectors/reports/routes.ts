/** The control API's routes for miners and their sectors. */

import type { Context } from 'hono';
import { stream } from 'hono/streaming';
import { z } from 'zod';
import { minerAddress } from '../../../../../codec/chain/address.ts';
import { expected, PosterError } from '../../../../../domain/errors.ts';
import { type ActorId, actorId, deadlineIndex } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { minerIds, type Roster } from '../../../../../domain/roster.ts';
import { chooseMiner } from '../../../../base/config/served-miners.ts';
import type { ControlErrorBody } from '../../../../base/control/bodies.ts';
import { type Streamed, serve, withBody } from '../../../../base/control/routes.ts';
import { errorBody } from '../../../../base/control/server.ts';
import type { Needs } from '../../../../base/node-base.ts';
import type { HealthMonitor } from '../monitor.ts';
import { LOCATE, SELECT } from '../wire.ts';
import {
	type CheckProgress,
	type CheckReport,
	checkDeadline,
	readFaults,
	readMiners,
	readPartitions,
	type SectorFilter,
} from './reports.ts';

/** One line of the response to `POST /check`. The last line is the report or an error. */
type CheckLine = { readonly progress: CheckProgress } | { readonly report: CheckReport } | ControlErrorBody;

const index = z.int().min(0);
const MinerBody = z.strictObject({ miner: index.transform(actorId).optional() });
const DeadlineBody = MinerBody.extend({ deadline: index.transform(deadlineIndex) });
const CheckBody = DeadlineBody.extend({ faulty: z.boolean().default(false) });
const LocateBody = MinerBody.extend({ sectors: z.array(index).max(limits.sectorsLocated) });
const SelectBody = MinerBody.extend({
	filter: z.union([z.enum(['no-holder', 'one-holder']), z.strictObject({ lose: z.string() })]),
});

export function healthRoutes({ control, roster }: Needs<'control' | 'roster'>, health: HealthMonitor) {
	const minerOf = (wanted: ActorId | undefined): ActorId => chooseMiner(minerIds(roster()), wanted);
	return serve(control, {
		'GET /miners': () => ({ miners: health.summaries() }),
		'POST /miners': withBody(MinerBody, ({ miner }) => readMiners(health, miner)),
		'POST /partitions': withBody(DeadlineBody, async (body) => {
			const miner = minerOf(body.miner);
			return { miner: minerAddress(miner), partitions: await readPartitions(health, miner, body.deadline) };
		}),
		'POST /faults': withBody(MinerBody, async ({ miner }) => ({ faults: await readFaults(health, minerOf(miner)) })),
		'POST /sectors/locate': withBody(LocateBody, async ({ miner, sectors }) => ({
			sectors: await health.ask(LOCATE, { miner: minerOf(miner), sectors }),
		})),
		'POST /sectors/select': withBody(SelectBody, async ({ miner, filter }, context) => {
			const countsOnly = context.req.query('counts') !== undefined;
			return {
				deadlines: await health.ask(SELECT, { miner: minerOf(miner), filter: byName(roster(), filter), countsOnly }),
			};
		}),
		'POST /check': withBody(CheckBody, (body, context) =>
			streamCheck(context, health, { ...body, miner: minerOf(body.miner) }),
		),
	});
}

/** The check ends when the client disconnects. */
function streamCheck(
	context: Context,
	health: HealthMonitor,
	{ miner, deadline, faulty }: z.infer<typeof CheckBody> & { miner: ActorId },
): Streamed<CheckLine> {
	context.header('content-type', 'application/x-ndjson');
	return stream(context, async (output) => {
		const disconnected = new AbortController();
		output.onAbort(() =>
			disconnected.abort(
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
			signal: disconnected.signal,
		}).catch(expected);
		await send(report instanceof PosterError ? errorBody(report.code, report.message, report.advice) : { report });
	});
}

/** The operator may give a member's id or its name, but the `select` query takes only a name. */
function byName({ peers }: Roster, filter: SectorFilter): SectorFilter {
	if (typeof filter === 'string') return filter;
	const peer = peers.find(({ id, name }) => id === filter.lose || name === filter.lose);
	if (peer !== undefined) return { lose: peer.name };
	throw new PosterError('unknown-node', 'the roster has no member with that name or id', {
		advice: `Its members are: ${peers.map(({ name }) => name).join(', ')}`,
	});
}
