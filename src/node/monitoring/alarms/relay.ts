/**
 * Reports a stalled store to the other members. A node that cannot write its store cannot publish, so they would only
 * see it as down. It therefore sends them its `store-stalled` incident directly.
 *
 * Invariant: the stalled node leaves a receiver to the others only while a member that is not stalled answers that it
 * has that receiver too. If both sent, the page would arrive twice, because the stalled node can publish no receipt.
 *
 * Example: the disk of a is full. a has a webhook and Alertmanager, and b has only the webhook. So b pages the webhook,
 * and a pages Alertmanager.
 */
import { z } from 'zod';
import { expected } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { query } from '../../base/messaging/fields.ts';
import type { Needs } from '../../base/node-base.ts';
import { type Incident, incidentSchema } from './incident.ts';

/** Webhooks and Alertmanagers of one node. The config allows 8 of each. */
const ALERT_RECEIVERS = 16;

/** The response holds the ids of the member's receivers. */
const STALLED = query('store-stalled', 'members', incidentSchema, z.array(z.hex().length(16)).max(ALERT_RECEIVERS));

export class StallRelay {
	readonly #node: Needs<'clock' | 'core' | 'queries' | 'roster'>;
	/** The last report of each stalled member. It is dropped after three intervals without a new one. */
	readonly #received = new Map<NodeId, { readonly incident: Incident; readonly atMs: number }>();
	/**
	 * The ids of the receivers that other members have. Each broadcast renews it, and empties it once the stall is over.
	 */
	#othersReceivers: ReadonlySet<string> = new Set();
	/** True if this node was stalled at its last broadcast. It then offers to take over no receiver. */
	#isStalled = false;

	constructor(node: Needs<'clock' | 'core' | 'queries' | 'roster'>, receivers: () => readonly string[]) {
		this.#node = node;
		node.queries.handle(STALLED, (incident, peer) => {
			this.#received.set(peer, { incident, atMs: node.clock.now() });
			return this.#isStalled ? [] : [...receivers()];
		});
	}

	/** The incidents of the members that are stalled now. */
	list(): Incident[] {
		const oldest = this.#node.clock.now() - 3 * limits.storeRelayMs;
		for (const [peer, { atMs }] of this.#received) if (atMs < oldest) this.#received.delete(peer);
		return [...this.#received.values()].map(({ incident }) => incident);
	}

	/** True while this node is stalled, and another member notifies the receiver in its place. */
	hasOtherSender(receiver: string): boolean {
		return this.#othersReceivers.has(receiver);
	}

	/** Call this every `limits.storeRelayMs`, with this node's `store-stalled` incident if it has one. */
	async broadcast(incident: Incident | undefined): Promise<void> {
		const { core, queries, roster } = this.#node;
		this.#isStalled = incident !== undefined;
		// Without an incident nobody is asked, which empties the set of receivers.
		const ask = async (id: NodeId): Promise<readonly string[]> => {
			if (incident === undefined || id === core.self) return [];
			const answer = await queries.ask(id, STALLED, incident, { timeoutMs: limits.storeRelayMs }).catch(expected);
			if (answer instanceof Error) return [];
			// An answer counts at once, because the whole round may wait for the timeout of a dead member.
			this.#othersReceivers = this.#othersReceivers.union(new Set(answer));
			return answer;
		};
		const answers = await Promise.all(roster().peers.map(({ id }) => ask(id)));
		this.#othersReceivers = new Set(answers.flat());
	}
}
