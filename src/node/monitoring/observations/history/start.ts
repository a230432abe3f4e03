/**
 * Wires and starts the history, and serves `GET /history`. Rows come from this node's core (observer.ts), from other
 * members (replication.ts) and from closed deadlines on chain (miss-audit.ts). loss-notes.ts adds why they lost sectors.
 */
import { ReadableStream as NodeStream } from 'node:stream/web';
import type { Context } from 'hono';
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { expected, PosterError } from '../../../../domain/errors.ts';
import type { NodeId, WorkId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { minerIds, type Roster } from '../../../../domain/roster.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { queryAmount, queryMiner, type Streamed, serve, withQuery } from '../../../base/control/routes.ts';
import type { Needs } from '../../../base/node-base.ts';
import { historyPauseMs } from '../../../base/runtime/pace.ts';
import { fetchStepTimes, type StepMs } from '../../../base/runtime/step-times.ts';
import type { Task } from '../../../base/runtime/tasks.ts';
import type { Member, MemberDirectory } from '../members/members.ts';
import type { Health } from '../sectors/api.ts';
import { EventSources } from './event-sources.ts';
import { History } from './history.ts';
import { LossNotes } from './loss-notes.ts';
import { type AuditedChain, MissAudit } from './miss-audit.ts';
import { OutcomeObserver } from './observer.ts';
import {
	EVENT_CHANGES,
	fetchChanges,
	fetchEvents,
	HISTORY_CHANGES,
	historySources,
	Replicator,
} from './replication.ts';

const HistoryQuery = z
	.strictObject({ miner: queryMiner, sinceWallMs: queryAmount, limit: queryAmount.int() })
	.partial();

/** The history is empty until its rows are loaded. Proving does not wait for that. */
export function startHistory(
	node: Needs<
		| 'clock'
		| 'log'
		| 'store'
		| 'streams'
		| 'roster'
		| 'core'
		| 'hub'
		| 'tasks'
		| 'times'
		| 'queries'
		| 'notices'
		| 'random'
		| 'control'
		| 'stack'
		| 'alarms'
	>,
	members: MemberDirectory,
	health: Pick<Health, 'state'>,
	chain?: AuditedChain,
): History {
	const { clock, log, roster, core, tasks, queries, stack } = node;
	const history = new History(node.store, clock);
	const { events } = history;
	const eventFeed = new EventSources(node, events);
	const eventCursors = new Map<NodeId, number>();
	const observer = new OutcomeObserver(core, clock, history, (id) => eventFeed.nameOf(id));
	const audit = chain && new MissAudit(node, chain, history);
	const losses = chain && new LossNotes(node, history, health);
	const warn = (error: unknown): void =>
		log.warn({ error, code: expected(error).code }, 'cannot read or write the history');
	let loading: Promise<void> | undefined;
	// All callers share one load. A store error is only logged. After an unexpected error, the next caller tries again.
	const load = async (): Promise<void> => {
		loading ??= Promise.all([history.load(), events.load(), eventFeed.load()]).then(() => undefined, warn);
		await loading.catch((error: unknown) => {
			loading = undefined;
			throw error;
		});
	};
	const afterLoad =
		(task: Task): Task =>
		(signal) =>
			load().then(() => task(signal));

	const timesOf = async (prover: NodeId, work: WorkId): Promise<StepMs> => {
		if (prover === core.self) return node.times.get(work);
		// A "source" is one of the few members from which the others fetch the history. Only those ask the prover, and the
		// others get the times with their rows.
		const isSource = historySources(members.list(), minerIds(roster())).has(core.self);
		return isSource && !tasks.signal.aborted ? fetchStepTimes(node.streams, prover, work) : {};
	};
	const save = (): Promise<void> => {
		observer.record();
		// Only a member from which others fetch announces its changes. A source does not fetch from itself but from the
		// next member in rank, so that is one member more than there are sources.
		const fetchedMembers = historySources(members.list(), minerIds(roster()), limits.historySources + 1);
		node.notices.announce('history', fetchedMembers.has(core.self) && [history.lastChange, events.lastChange]);
		return history
			.save()
			.then(() => eventFeed.save())
			.catch(warn);
	};
	stack.defer(node.hub.subscribe(tasks.guard('history/events', (event) => observer.onEvent(event))));
	stack.defer(node.hub.subscribe(tasks.guard('history/past', (event) => eventFeed.onEvent(event))));
	const addTimes: Task = () => observer.addTimes(timesOf);

	const others = (): readonly Member[] => members.list().filter(({ self }) => !self);
	const replicator = new Replicator(node, {
		topic: 'history',
		sources: () => historySources(others(), minerIds(roster())),
		async fetchFrom(id, signal) {
			await fetchChanges(history, HISTORY_CHANGES, queries, id, signal);
			await fetchEvents(events, eventCursors, queries, id, signal);
		},
	});
	const exchange: Task = async (signal) => {
		await replicator.run(signal);
		// The audit runs after the fetch, so that it does not report a miss that another member has already reported.
		if (!core.hasSynced(true)) return;
		await audit?.run(signal).catch(warn);
		losses?.run();
	};

	// Separate tasks, so that a slow peer delays neither saving nor shutdown.
	tasks.onChange('history/chain', limits.operationsPollMs, () => observer.watchChain());
	tasks.onChange('history/times', limits.operationsPollMs, afterLoad(addTimes));
	tasks.every('history/exchange', limits.historyPollMs, afterLoad(exchange));
	tasks.every('history/save', () => historyPauseMs(node), afterLoad(save));
	stack.defer(() =>
		load()
			.then(save)
			.catch((error: unknown) => log.error({ error }, 'cannot save the history')),
	);
	queries.handle(HISTORY_CHANGES, (cursor) => load().then(() => history.changesAfter(cursor)));
	queries.handle(EVENT_CHANGES, (cursor) => load().then(() => events.changesAfter(cursor)));
	history.catchUp = () => load().then(() => replicator.catchUp());
	historyRoutes(node, history);
	return history;
}

export function historyRoutes(node: Needs<'control' | 'clock' | 'roster'>, history: History) {
	return serve(node.control, {
		'GET /history': withQuery(HistoryQuery, async (filter, context) => {
			await history.catchUp();
			const { miner } = filter;
			const isListed = miner === undefined || minerIds(node.roster()).map(minerAddress).includes(miner);
			// A removed miner keeps its history.
			if (!isListed && history.report({ miner, limit: 1 }).rows.length === 0) throw unknownMiner(node.roster(), miner);
			return jsonBody(context, node.clock, { ...history.report(filter), events: history.events.list(filter) });
		}),
	});
}

/** A mistyped miner must not look like one that missed nothing. */
export function unknownMiner(roster: Roster, wanted: string): PosterError {
	return new PosterError('miner-unknown', `the roster has no miner ${wanted}`, {
		advice: `Its miners are: ${minerIds(roster).map(minerAddress).join(', ')}`,
	});
}

export function jsonBody<Report extends { readonly rows: readonly object[] }>(
	context: Context,
	clock: Clock,
	report: Report,
): Streamed<Report> {
	const body = NodeStream.from(jsonChunks(clock, report)) as ReadableStream;
	return context.body(body, 200, { 'content-type': 'application/json' });
}

/** Serializing the whole history at once would delay heartbeats. */
async function* jsonChunks(
	clock: Clock,
	{ rows, ...rest }: { readonly rows: readonly object[] },
): AsyncGenerator<Uint8Array> {
	// The slices cut off the object's closing brace and each page's brackets, so that the chunks form one JSON value.
	yield Buffer.from(`${JSON.stringify(rest).slice(0, -1)},"rows":[`);
	for (let i = 0; i < rows.length; i += limits.historyPage) {
		yield Buffer.from((i === 0 ? '' : ',') + JSON.stringify(rows.slice(i, i + limits.historyPage)).slice(1, -1));
		await clock.nextTurn();
	}
	yield Buffer.from(']}');
}
