/** A node that cannot write its store cannot publish either. It tells the members directly, so that they name the cause. */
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
	readonly #heard = new Map<NodeId, { readonly incident: Incident; readonly atMs: number }>();
	/** The receivers that other members have, while this node is stalled. */
	#elsewhere: ReadonlySet<string> = new Set();
	#isStalled = false;

	constructor(node: Needs<'clock' | 'core' | 'queries' | 'roster'>, receivers: () => readonly string[]) {
		this.#node = node;
		node.queries.handle(STALLED, (incident, peer) => {
			this.#heard.set(peer, { incident, atMs: node.clock.now() });
			return this.#isStalled ? [] : [...receivers()];
		});
	}

	/** The incidents of the members that are stalled now. */
	list(): Incident[] {
		const oldest = this.#node.clock.now() - 3 * limits.storeRelayMs;
		for (const [peer, { atMs }] of this.#heard) if (atMs < oldest) this.#heard.delete(peer);
		return [...this.#heard.values()].map(({ incident }) => incident);
	}

	isRelieved(receiver: string): boolean {
		return this.#elsewhere.has(receiver);
	}

	/** Call this every `limits.storeRelayMs`, with this node's `store-stalled` incident if it has one. */
	async tell(incident: Incident | undefined): Promise<void> {
		const { core, queries, roster } = this.#node;
		this.#isStalled = incident !== undefined;
		const ask = async (id: NodeId): Promise<readonly string[]> => {
			if (incident === undefined || id === core.self) return [];
			const answer = await queries.ask(id, STALLED, incident, { timeoutMs: limits.storeRelayMs }).catch(expected);
			if (answer instanceof Error) return [];
			this.#elsewhere = this.#elsewhere.union(new Set(answer));
			return answer;
		};
		this.#elsewhere = new Set((await Promise.all(roster().peers.map(({ id }) => ask(id)))).flat());
	}
}
