/**
 * Gives every node the whole history, so that it outlives any one machine. For each miner, a node fetches the changes
 * of the few members that know most about its partitions. Those are its "sources".
 *
 * Invariant: a source's cursor advances only with the rows that were received, so a failed fetch skips nothing.
 *
 * Example: a new node asks a submitter that has 2,500 rows. It gets 1,000, and the second request fails. The next
 * round continues after those and gets 1,000 and 500. The node then waits until the submitter announces a change.
 */
import { z } from 'zod';
import { setBounded } from '../../../../domain/collections/bounded-map.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId, NodeId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { mapAtOnce } from '../../../../ports/semaphore.ts';
import { list, u53 } from '../../../base/messaging/bounds.ts';
import { query } from '../../../base/messaging/fields.ts';
import type { Topic } from '../../../base/messaging/notices.ts';
import type { Queries, Query } from '../../../base/messaging/queries.ts';
import type { Needs } from '../../../base/node-base.ts';
import { withTimeout } from '../../../base/runtime/with-timeout.ts';
import { type Member, serves } from '../members/members.ts';
import type { EventLog } from './events.ts';
import { PastEvent } from './past-event.ts';
import { HistoryRow } from './row.ts';
import type { Changes, Table } from './table.ts';

/** The most entries that a received row may have in `stepMs`. */
const MAX_STEPS = 16;
/** The number of members that are asked at a time. There can be many after a start, and each may need a handshake. */
const FETCHES_AT_ONCE = 8;
/**
 * A member announces changes only if it takes itself for a source, and members can briefly disagree about that. So a
 * source is also asked this often without a notice.
 */
const REFRESH_EPOCHS = 720;
/**
 * The mean pause between the fetches of a member of a large mesh that only stores sectors or relays. The history there
 * changes all the time, and each such fetch costs the source a handshake.
 */
const QUIET_PAUSE_MS = 15 * 60_000;

interface ReplicatorOptions {
	readonly topic: Topic;
	readonly sources: () => Iterable<NodeId>;
	readonly fetchFrom: (from: NodeId, signal: AbortSignal) => Promise<void>;
}

const ReceivedRow = HistoryRow.refine(({ stepMs }) => Object.keys(stepMs ?? {}).length <= MAX_STEPS);
const RowChanges = z.object({ rows: list(ReceivedRow, limits.historyPage), cursor: u53 });
export const HISTORY_CHANGES = query<number, Changes<HistoryRow>>('history', 'members', u53, RowChanges);

export const EVENT_CHANGES = query(
	'history-events',
	'members',
	u53,
	z.object({ events: list(PastEvent, limits.historyEventPage), cursor: u53 }),
);

/**
 * The roles from which sources are chosen, best first. Submitters know the most about what became of a partition. A
 * mesh that only serves the miner software may have neither them nor chain nodes, so provers follow. Storage nodes
 * come last: a node that alone has all the other roles gets its history back from them after a restore.
 */
const SOURCE_ROLES = ['submitter', 'chain', 'prover', 'storage'] as const;

/** The best `count` running members for each miner, as one set. */
export function historySources(
	members: readonly Member[],
	miners: readonly ActorId[],
	count: number = limits.historySources,
): ReadonlySet<NodeId> {
	const usable = members.filter(({ state, profile }) => state !== 'down' && profile !== null);
	const candidates = SOURCE_ROLES.flatMap((role) =>
		usable.filter(({ roles }) => roles.includes(role)).map((member) => ({ member, role })),
	);
	const sourcesOf = (miner: ActorId): NodeId[] => {
		const best = new Set<NodeId>();
		for (const { member, role } of candidates) {
			if (!serves(member, role, miner)) continue;
			best.add(member.id);
			if (best.size === count) break;
		}
		return [...best];
	};
	return new Set(miners.flatMap(sourcesOf));
}

/** Fetches from a member when it has announced a change. */
export class Replicator {
	readonly #node: Needs<'clock' | 'core' | 'notices' | 'random' | 'tasks'>;
	readonly #options: ReplicatorOptions;
	/** The version that each source had announced at its last successful fetch. It is skipped until that changes. */
	readonly #fetchedVersions = new Map<NodeId, string | undefined>();
	/** `run` does nothing before this time. It stays 0 unless `QUIET_PAUSE_MS` applies to this node. */
	#nextFetchMs = 0;

	constructor(node: Needs<'clock' | 'core' | 'notices' | 'random' | 'tasks'>, options: ReplicatorOptions) {
		this.#node = node;
		this.#options = options;
	}

	async run(signal: AbortSignal): Promise<void> {
		const { clock, core, random } = this.#node;
		if (clock.now() < this.#nextFetchMs) return;
		if (core.hasQuietRoles()) this.#nextFetchMs = clock.now() + random.below(2 * QUIET_PAUSE_MS);
		await this.#fetchAll(signal);
	}

	/**
	 * Call this before a report. A member that pauses between fetches may be up to half an hour behind, so it fetches
	 * now.
	 */
	async catchUp(): Promise<void> {
		const { clock, core, tasks } = this.#node;
		const limit = { signal: tasks.signal, timeoutMs: limits.reportAnswerMs };
		if (core.hasQuietRoles()) await withTimeout(clock, limit, (signal) => this.#fetchAll(signal));
	}

	/** After a failure, the next round continues from the same cursor. */
	async #fetchAll(signal: AbortSignal): Promise<void> {
		const { topic, sources, fetchFrom } = this.#options;
		await mapAtOnce([...sources()], FETCHES_AT_ONCE, async (id) => {
			const version = this.#node.notices.versionOf(id, topic, REFRESH_EPOCHS);
			if (version !== undefined && version === this.#fetchedVersions.get(id)) return;
			const error = await fetchFrom(id, signal).catch(expected);
			if (error === undefined) setBounded(this.#fetchedVersions, id, version, limits.rosterPeers);
		});
	}
}

export async function fetchChanges<Row extends { readonly wallMs: number }>(
	history: Table<Row>,
	query: Query<number, Changes<Row>>,
	queries: Queries,
	from: NodeId,
	signal: AbortSignal,
): Promise<void> {
	for (let fetched = 0; fetched < limits.historyRows; fetched += limits.historyPage) {
		const cursor = history.cursorOf(from);
		const changes = await queries.ask(from, query, cursor, { signal });
		history.addChanges(from, changes);
		if (changes.rows.length < limits.historyPage || changes.cursor <= cursor) return;
	}
}

export async function fetchEvents(
	events: EventLog,
	cursors: Map<NodeId, number>,
	queries: Queries,
	from: NodeId,
	signal: AbortSignal,
): Promise<void> {
	for (let fetched = 0; fetched < limits.historyEvents; fetched += limits.historyEventPage) {
		const changes = await queries.ask(from, EVENT_CHANGES, cursors.get(from) ?? 0, { signal });
		for (const event of changes.events) events.add(event);
		setBounded(cursors, from, changes.cursor, limits.rosterPeers);
		if (changes.events.length < limits.historyEventPage) return;
	}
}
