/** Every node keeps the whole history. It fetches changes from a few members that see the chain. */
import { z } from 'zod';
import { expected, isPosterError } from '../../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { list, u53 } from '../../../base/messaging/bounds.ts';
import type { Queries, Query } from '../../../base/messaging/queries.ts';
import { type Member, serves } from '../members/members.ts';
import type { EventChanges, EventLog } from './events.ts';
import { PastEvent } from './past-event.ts';
import { HistoryRow } from './row.ts';
import type { Changes, Table } from './table.ts';

const MAX_STEPS = 16;

export const HISTORY_CHANGES: Query<number, Changes<HistoryRow>> = {
	name: 'history',
	callers: 'members',
	request: u53,
	response: z.object({
		rows: list(
			HistoryRow.refine(({ stepMs }) => Object.keys(stepMs ?? {}).length <= MAX_STEPS),
			limits.historyPage,
		),
		cursor: u53,
	}),
};

export const EVENT_CHANGES: Query<number, EventChanges> = {
	name: 'history-events',
	callers: 'members',
	request: u53,
	response: z.object({ events: list(PastEvent, limits.historyEventPage), cursor: u53 }),
};

/**
 * Submitters know the most about a partition's fate. A mesh that only serves outside requests has only provers. If one
 * node has all of these roles, it gets its history back from the storage nodes after a restore.
 */
const SOURCE_ROLES = ['submitter', 'chain', 'prover', 'storage'] as const;

export function historySources(members: readonly Member[], miners: readonly ActorId[]): ReadonlySet<NodeId> {
	const usable = members.filter(({ state, profile }) => state !== 'down' && profile !== null);
	return new Set(
		miners.flatMap((miner) => {
			const ranked = new Set(SOURCE_ROLES.flatMap((role) => usable.filter((member) => serves(member, role, miner))));
			return [...ranked].slice(0, limits.historySources).map(({ id }) => id);
		}),
	);
}

/** Gives up on a member that does not answer. The next call continues from the same cursor. */
export async function fetchChanges<Row extends { readonly wallMs: number }>(
	history: Table<Row>,
	query: Query<number, Changes<Row>>,
	queries: Queries,
	from: NodeId,
	signal: AbortSignal,
): Promise<void> {
	try {
		for (let fetched = 0; fetched < limits.historyRows; fetched += limits.historyPage) {
			const cursor = history.cursorOf(from);
			const changes = await queries.ask(from, query, cursor, { signal });
			history.addChanges(from, changes);
			if (changes.rows.length < limits.historyPage || changes.cursor <= cursor) return;
		}
	} catch (error) {
		if (!isPosterError(error)) throw error;
	}
}

/** Fetches one page and returns the next cursor. Releases before 0.4 do not know the query. */
export async function fetchEvents(
	events: EventLog,
	queries: Queries,
	from: NodeId,
	cursor: number,
	signal: AbortSignal,
): Promise<number> {
	const changes = await queries.ask(from, EVENT_CHANGES, cursor, { signal }).catch(expected);
	if (changes instanceof Error) return cursor;
	for (const event of changes.events) events.add(event);
	return changes.cursor;
}
