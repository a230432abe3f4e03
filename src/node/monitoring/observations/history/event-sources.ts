/**
 * Feeds the events of `poster-node history` (events.ts). `onEvent` records recoveries and messages that failed on
 * chain. `save` records the members that have left the roster. Their names are remembered,
 * because a proof that they made may still get a row.
 *
 * Invariant: a removal is stored before the member's name leaves the stored list, so a crash cannot lose both.
 *
 * Example: the node stops while the roster has a and b, and b is removed meanwhile. After the start, `save` finds b in
 * the stored names but not in the roster, and records "b was removed from the roster". `nameOf` still knows its id.
 */
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { CoreReader } from '../../../../core/reader.ts';
import type { WorkId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { ControlEvent } from '../../../base/runtime/event-hub.ts';
import type { EventLog } from './events.ts';
import { PastEvent } from './past-event.ts';
import { read, writeOf } from './table.ts';

/** The names of the last roster, by peer id. They show who was removed while this node was stopped. */
const NAMES_KEY = 'history/names';
const Names = z.record(z.string(), z.string());

type Parts = Needs<'clock' | 'store' | 'roster'> & { readonly core: Pick<CoreReader, 'itemOf'> };

export class EventSources {
	readonly #parts: Parts;
	readonly #events: EventLog;
	/** The members' names by peer id, as of the last `save`. After a start, they are those of the previous run. */
	#names: Record<string, string> = {};
	/** The JSON of the names that this run last wrote, so that an unchanged list is not written again. */
	#savedNames = '';

	constructor(parts: Parts, events: EventLog) {
		this.#parts = parts;
		this.#events = events;
	}

	async load(): Promise<void> {
		this.#names = read(Names, await this.#parts.store.get(NAMES_KEY)) ?? {};
	}

	/** The name for a peer id, even if the member has left the roster. An unknown id is returned as it is. */
	nameOf(id: string): string {
		const member = this.#parts.roster().peers.find((peer) => peer.id === id);
		const removal = (): PastEvent | undefined => this.#events.list().find((event) => event.id === id);
		return member?.name ?? this.#names[id] ?? removal()?.nodes[0] ?? id;
	}

	onEvent({ type, wallMs, facts }: ControlEvent): void {
		const item = type === 'included' ? this.#parts.core.itemOf(facts['work'] as WorkId) : undefined;
		// The mesh sends a declaration without sectors only to fill a gap in the nonces. That is no recovery.
		if (item?.kind === 'recovery' && facts['declarations'] !== 0) {
			const miner = minerAddress(item.miner);
			const summary = `Sectors of ${miner} deadline ${item.deadline} were declared recovered at epoch ${facts['height']}`;
			this.#add({ kind: 'recovery', id: facts['cid'], wallMs, endWallMs: wallMs, summary, miners: [miner], nodes: [] });
		}
		// Only a message that the chain has executed has an exit code.
		if (type === 'submission-refused' && facts['exit'] !== undefined) this.#addFailedMessage(wallMs, facts);
	}

	/** Records the members that have left the roster, and then stores the events and the current names. */
	async save(): Promise<void> {
		const { clock, store, roster } = this.#parts;
		const names = Object.fromEntries(roster().peers.map(({ id, name }) => [id, name]));
		const wallMs = clock.wallMs();
		for (const [id, name] of Object.entries(this.#names).slice(0, limits.rosterPeers)) {
			if (id in names) continue;
			const summary = `${name} was removed from the roster`;
			this.#add({ kind: 'member-removed', id, wallMs, endWallMs: wallMs, summary, miners: [], nodes: [name] });
		}
		this.#names = names;
		await this.#events.save();
		if (JSON.stringify(names) !== this.#savedNames) await store.write([writeOf(NAMES_KEY, names)]);
		this.#savedNames = JSON.stringify(names);
	}

	/**
	 * A message that fails on chain still costs gas. It gets an event, because its partition's row shows only the
	 * message that succeeded.
	 */
	#addFailedMessage(wallMs: number, { work, cid, height, exit, kind }: ControlEvent['facts']): void {
		const item = this.#parts.core.itemOf(work as WorkId);
		if (item === undefined) return;
		const miner = minerAddress(item.miner);
		const content =
			kind === 'post' && 'partition' in item ? `proof of partition ${item.partition}` : 'recovery declaration';
		const summary = `The ${content} for ${miner} deadline ${item.deadline} failed on chain at epoch ${height} with exit code ${exit}`;
		this.#add({ kind: 'message-failed', id: cid, wallMs, endWallMs: wallMs, summary, miners: [miner], nodes: [] });
	}

	#add(fields: object): void {
		const event = PastEvent.safeParse(fields).data;
		if (event !== undefined) this.#events.add(event);
	}
}
