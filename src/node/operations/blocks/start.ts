/**
 * Records every WinningPoSt request in a table of the history, and reports what became of the blocks.
 *
 * The member that takes a request adds its row, and a chain node later fills in the outcome (chain-watch.ts). A few
 * members, the sources (`historySources`), collect the rows of all others. Every other member copies the rows from
 * them.
 */

import { z } from 'zod';
import { actorIdOfAddress, minerAddress } from '../../../codec/chain/address.ts';
import { expected } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { minerIds } from '../../../domain/roster.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import { queryAmount, queryMiner, serve, withQuery } from '../../base/control/routes.ts';
import { list, u53 } from '../../base/messaging/bounds.ts';
import { query } from '../../base/messaging/fields.ts';
import type { Query } from '../../base/messaging/queries.ts';
import type { Needs } from '../../base/node-base.ts';
import { historyPauseMs } from '../../base/runtime/pace.ts';
import type { Task } from '../../base/runtime/tasks.ts';
import { fetchChanges, historySources, Replicator } from '../../monitoring/observations/history/replication.ts';
import { jsonBody, unknownMiner } from '../../monitoring/observations/history/start.ts';
import { type Changes, Table } from '../../monitoring/observations/history/table.ts';
import type { MemberDirectory } from '../../monitoring/observations/members/members.ts';
import type { EndedRequest, WinningLog } from '../../proving/winning/request-log.ts';
import { type FollowedChain, watchChain } from './chain-watch.ts';
import { CHANCES } from './chances.ts';
import { GAPS, Gap, missingBlocks, openGaps } from './gaps.ts';
import { failedRequests, lostBlocks } from './lost-alarm.ts';
import { type BlocksFilter, type BlocksReport, blocksReport } from './report.ts';
import { BLOCKS, BlockRow } from './row.ts';

export type Blocks = (filter: BlocksFilter) => BlocksReport;

const changesQuery = <Row>(name: string, row: z.ZodType<Row>): Query<number, Changes<Row>> =>
	query(name, 'members', u53, z.object({ rows: list(row, limits.historyPage), cursor: u53 }));
const BLOCK_CHANGES = changesQuery('history-blocks', BlockRow);
const GAP_CHANGES = changesQuery('history-block-gaps', Gap);
const BlocksQuery = z
	.strictObject({ miner: queryMiner, sinceWallMs: queryAmount, untilWallMs: queryAmount, limit: queryAmount.int() })
	.partial();
const DAY_MS = 86_400_000;

export function startBlocks(
	node: Needs<
		| 'clock'
		| 'log'
		| 'metrics'
		| 'store'
		| 'roster'
		| 'core'
		| 'values'
		| 'alarms'
		| 'tasks'
		| 'queries'
		| 'notices'
		| 'random'
		| 'control'
		| 'stack'
	>,
	members: Pick<MemberDirectory, 'list'>,
	requests: WinningLog,
	chain: FollowedChain | undefined,
): Blocks {
	const { clock, log, metrics, roster, core, tasks, queries } = node;
	const table = new Table(BLOCKS, node.store, clock);
	const gaps = new Table(GAPS, node.store, clock);
	const warn = (error: unknown): void =>
		log.warn({ error, code: expected(error).code }, 'cannot read or write the history of blocks');
	const loaded = Promise.all([table.load().catch(warn), gaps.load().catch(warn)]);
	const save = (): Promise<void> =>
		table
			.save()
			.then(() => gaps.save())
			.catch(warn);
	const startedWallMs = Math.floor(clock.wallMs());
	const miners = (): readonly string[] => minerIds(roster()).map(minerAddress);
	const report: Blocks = (filter) => {
		const oldestFirst = node.values.list(CHANCES).toSorted((a, b) => a.epoch - b.epoch);
		const chances = new Map(oldestFirst.map(({ subject, value }) => [subject, value]));
		const wallMs = Math.ceil(clock.wallMs());
		const records = { rows: table.byTime(), gaps: gaps.byTime(), miners: miners(), chances, startedWallMs, wallMs };
		return blocksReport(records, filter);
	};

	let isSource = false;
	let ownRequests = 0;
	// A notice makes other members fetch from this node. A source or a chain node announces every change of its tables.
	// Any other node announces only its own requests, because the rest of its rows came from the sources.
	const announce = (): void => {
		const version = isSource || chain ? [table.lastChange, gaps.lastChange] : [startedWallMs, ownRequests];
		node.notices.announce('blocks', version);
	};
	requests.listener = tasks.guard('blocks/record', async (ended) => {
		const row = rowOf(ended, core);
		if (row === undefined || !miners().includes(row.miner)) return;
		if (row.readMs !== null) metrics.observe('poster_winning_step_seconds', row.readMs / 1000, { step: 'read' });
		if (row.proofMs !== null) metrics.observe('poster_winning_step_seconds', row.proofMs / 1000, { step: 'proof' });
		await loaded;
		table.add(row);
		ownRequests++;
		announce();
	});

	const pauseMs = (): number => historyPauseMs(node);
	const repeatAfterLoad = (name: string, task: Task): void =>
		tasks.every(`blocks/${name}`, pauseMs, (signal) => loaded.then(() => task(signal)));
	const check = chain && watchChain(node, chain, { table, gaps });
	if (check) tasks.onChange('blocks/chain', limits.operationsPollMs, (signal) => loaded.then(() => check(signal)));
	const replicator = new Replicator(node, {
		topic: 'blocks',
		sources() {
			// A request can enter at any member, so the sources collect from all of them.
			const all = members.list().filter(({ state, profile }) => state !== 'down' && profile !== null);
			const sources = historySources(all, minerIds(roster()));
			isSource = sources.has(core.self);
			return all.flatMap(({ id, self }) => (!self && (isSource || sources.has(id)) ? id : []));
		},
		async fetchFrom(id, signal) {
			await fetchChanges(table, BLOCK_CHANGES, queries, id, signal);
			const isChainNode = core.members('chain').some((member) => member.id === id);
			if (isChainNode) await fetchChanges(gaps, GAP_CHANGES, queries, id, signal);
		},
	});
	repeatAfterLoad('exchange', (signal) => replicator.run(signal));
	repeatAfterLoad('save', save);
	node.stack.defer(() => loaded.then(save));

	repeatAfterLoad('report', () => {
		announce();
		const lastDay = report({ sinceWallMs: clock.wallMs() - DAY_MS });
		// Without a chain node, nobody finds a row's outcome. The member that took the request then raises the alarm
		// itself.
		const isUnchecked = ({ miner, node: taker }: BlockRow): boolean =>
			taker === core.nameOf(core.self) && core.members('chain', actorIdOfAddress(miner)).length === 0;
		const failed = failedRequests(lastDay.rows.filter(isUnchecked), clock.wallMs(), core.longEpochMs());
		const lost = chain ? lostBlocks(lastDay.rows, clock.wallMs()) : [];
		node.alarms.replace('block-lost', new Map([...failed, ...lost]));
		if (chain) {
			const served = servedMinerIds(roster(), core.self).map(minerAddress);
			node.alarms.replace('blocks-missing', missingBlocks(openGaps(gaps.byTime(), served)));
		}
		for (const { miner, expected: blocks, eligible, ...totals } of lastDay.miners) {
			for (const outcome of ['included', 'lost', 'unknown'] as const)
				metrics.gauge('poster_miner_blocks', totals[outcome], { miner, outcome });
			if (blocks !== null) metrics.gauge('poster_miner_blocks_expected', blocks, { miner });
			if (eligible !== null) metrics.gauge('poster_miner_eligible', Number(eligible), { miner });
		}
	});

	queries.handle(BLOCK_CHANGES, (cursor) => loaded.then(() => table.changesAfter(cursor)));
	queries.handle(GAP_CHANGES, (cursor) => loaded.then(() => gaps.changesAfter(cursor)));
	blocksRoutes(node, report, () => loaded.then(() => replicator.catchUp()));
	return report;
}

export function blocksRoutes(
	node: Needs<'control' | 'clock' | 'roster'>,
	report: Blocks,
	catchUp: () => Promise<unknown>,
) {
	return serve(node.control, {
		'GET /blocks': withQuery(BlocksQuery, async (filter, context) => {
			await catchUp();
			const found = report(filter);
			if (filter.miner === undefined || found.miners.length > 0) return jsonBody(context, node.clock, found);
			throw unknownMiner(node.roster(), filter.miner);
		}),
	});
}

/** Undefined for a malformed request. */
function rowOf(ended: EndedRequest, core: Needs<'core'>['core']): BlockRow | undefined {
	const { request, holder, prover } = ended;
	const rounded = (ms: number | undefined): number | null => (ms === undefined ? null : Math.round(ms));
	// A row has the challenge as a field element, which means without the top two bits of its last byte.
	const lastByte = Number.parseInt(request.randomness.slice(62), 16) & 0x3f;
	// The epoch may have changed while the request ran.
	const seenEpoch = core.epoch() - Math.floor(ended.totalMs / core.longEpochMs());
	return BlockRow.safeParse({
		miner: minerAddress(request.miner),
		randomness: request.randomness.slice(0, 62) + lastByte.toString(16).padStart(2, '0'),
		wallMs: rounded(ended.wallMs),
		seenEpoch: seenEpoch < 0 ? null : seenEpoch,
		source: request.source,
		node: core.nameOf(core.self),
		sector: ended.sector ?? null,
		fetchMs: rounded(ended.fetchMs),
		readMs: rounded(ended.readMs),
		proofMs: rounded(ended.proofMs),
		totalMs: rounded(ended.totalMs),
		storage: holder === undefined ? null : core.nameOf(holder),
		path: ended.path ?? null,
		prover: prover === undefined ? null : core.nameOf(prover),
		error: ended.error ?? null,
		outcome: 'unknown',
		epoch: null,
		marginMs: null,
		cause: null,
		checkedWallMs: null,
	}).data;
}
