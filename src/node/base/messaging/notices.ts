/**
 * Change notices replace polling. A member gossips a short version of the data behind its queries, and the others ask
 * again only when that version has changed. The data itself is too large for gossip, or is not for every member.
 *
 * Example: a storage node gains a sector, and calls `announce('inventory', …)`. On the other members, `versionOf` then
 * returns a new text for that node and topic, so they query its inventory again.
 */
import { z } from 'zod';
import { textHash } from '../../../codec/mesh/work-id.ts';
import type { CoreReader } from '../../../core/reader.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { isLargeMesh } from '../../../domain/neighbours.ts';
import type { Tasks } from '../runtime/tasks.ts';
import { renewedValue, type SharedValues } from './shared-values.ts';

export type Topic = 'inventory' | 'miners' | `miners/${number}` | 'history' | 'blocks';

const NOTICES = renewedValue('notices', limits.operationsEpochs, z.record(z.string(), z.string()));
const VERSION_CHARS = 12;
/** Every member relays each notice. So a large mesh sends one change at once, and collects those that follow it. */
const LARGE_MESH_PAUSE_MS = 5_000;

export class Notices {
	readonly #core: CoreReader;
	readonly #tasks: Tasks;
	readonly #values: SharedValues;
	readonly #versionByTopic: Record<string, string> = {};
	#hasChanges = false;
	#pauseMs = 0;

	constructor(core: CoreReader, tasks: Tasks, values: SharedValues) {
		this.#core = core;
		this.#tasks = tasks;
		this.#values = values;
		const pauseMs = (): number => this.#pauseMs;
		tasks.onChange('notices', pauseMs, () => this.#publishChanges());
	}

	#publishChanges(): void {
		const needsLongPause = this.#hasChanges && isLargeMesh(this.#core.members());
		this.#pauseMs = needsLongPause ? LARGE_MESH_PAUSE_MS * (1 + this.#core.overload()) : limits.operationsPollMs;
		if (this.#hasChanges) this.#values.publish(NOTICES, '', this.#versionByTopic);
		this.#hasChanges = false;
	}

	/** The topic has changed if the JSON of `state` has. */
	announce(topic: Topic, state: unknown): void {
		const version = textHash(JSON.stringify(state)).slice(0, VERSION_CHARS);
		if (version === this.#versionByTopic[topic]) return;
		this.#versionByTopic[topic] = version;
		this.#hasChanges = true;
		this.#tasks.changed();
	}

	retract(topic: Topic): void {
		delete this.#versionByTopic[topic];
	}

	/**
	 * Returns a text that changes whenever the caller should query the peer again: with each notice on the topic, and
	 * also every `refreshEpochs`, for the details that cause no notice. Undefined if the peer must be polled.
	 *
	 * The periodic refreshes must not all fall into one epoch, so they are shifted by a small hash of the id `staggerBy`.
	 */
	versionOf(peer: NodeId, topic: Topic, refreshEpochs: number, staggerBy: NodeId = peer): string | undefined {
		const version = peer === this.#core.self ? undefined : this.#values.ofRunning(NOTICES, peer)?.[topic];
		if (!version) return version;
		const offsetEpochs = staggerBy.charCodeAt(staggerBy.length - 1) * 31 + staggerBy.charCodeAt(staggerBy.length - 2);
		const refreshRound = Math.floor((this.#core.epoch() + offsetEpochs) / refreshEpochs);
		return `${version}/${refreshRound}`;
	}
}
