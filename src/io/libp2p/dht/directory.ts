/**
 * The directory port on kad-dht. A storage node provides one key per miner, so a single lookup finds every holder of a
 * partition. It also provides a key per block of 1,024 sector numbers, which release 0.1 provers look up.
 *
 * A provide costs a mesh of 8 nodes about 100 ms of CPU and cannot be batched, so keys are published one at a time.
 */

import { createHash } from 'node:crypto';
import type { PeerId } from '@libp2p/interface';
import type { KadDHT } from '@libp2p/kad-dht';
import { CID } from 'multiformats/cid';
import * as raw from 'multiformats/codecs/raw';
import { create as createDigest } from 'multiformats/hashes/digest';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { nodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Directory } from '../../../ports/directory.ts';
import type { Log } from '../../../ports/log.ts';
import type { Metrics } from '../../../ports/metrics.ts';
import type { Membership } from '../connections/membership.ts';
import type { ProviderRecords } from './provider-records.ts';

/** Renewal interval of a miner's key. Peers do not acknowledge provider records and lose them when they restart. */
export const DIRECTORY_MINER_RENEW_MS = 10 * 60_000;
/** Interval between checks for records to renew. */
export const DIRECTORY_LOOK_MS = 60_000;
/** With more block keys than this waiting, they are provided at a longer interval: 1.3 million sectors take 2 hours. */
export const PROVIDE_BACKLOG = 64;
export const PROVIDE_BACKLOG_INTERVAL_MS = 5_000;
/** Interval between provides, and their timeout. One costs a mesh of 8 nodes about 100 ms of CPU. */
export const PROVIDE_INTERVAL_MS = 250;
const PROVIDE_MS = 30_000;
/** Longest backoff while no peer accepts a provider record. */
export const PROVIDE_RETRY_MAX_MS = 30_000;
const PREFIX = new TextEncoder().encode('poster/holdings/1');
const SHA2_256 = 0x12;
/** The block number of a miner's own key. It is encoded as 2^64 - 1. */
export const ALL_BLOCKS = -1;

/** CIDv1 (raw, sha2-256) of SHA-256(prefix ‖ miner as u64 ‖ block as u64), both big-endian. */
export function holdingsKey(miner: ActorId, block: number): CID {
	const bytes = new Uint8Array(PREFIX.byteLength + 16);
	bytes.set(PREFIX);
	const view = new DataView(bytes.buffer, PREFIX.byteLength);
	view.setBigUint64(0, BigInt(miner));
	view.setBigUint64(8, BigInt(block));
	return CID.createV1(raw.code, createDigest(SHA2_256, createHash('sha256').update(bytes).digest()));
}

export interface DirectoryComponents {
	/** Undefined if the DHT is disabled. */
	readonly dht: KadDHT | undefined;
	readonly self: PeerId;
	readonly records: ProviderRecords;
	readonly membership: Pick<Membership, 'size'>;
	readonly clock: Clock;
	readonly log: Log;
	readonly metrics: Metrics;
}

interface Holding {
	readonly cid: CID;
	readonly miner: ActorId;
	readonly block: number;
	providedAt: number | undefined;
}

export class DhtDirectory implements Directory {
	readonly #components: DirectoryComponents;
	/** The keys to provide, by `miner/block`, in queue order. Bounded by `directoryKeys`. */
	readonly #holdings = new Map<string, Holding>();
	readonly #stop = new AbortController();
	#cancel: (() => void) | undefined;
	#busy = false;
	/** Consecutive provides that reached no peer. */
	#failures = 0;

	constructor(components: DirectoryComponents) {
		this.#components = components;
	}

	provide(miner: ActorId, blocks: readonly number[]): void {
		const { dht, log, metrics } = this.#components;
		if (dht === undefined) return;
		const wanted = new Set(blocks.length === 0 ? [] : [ALL_BLOCKS, ...blocks]);
		for (const [text, held] of this.#holdings) {
			if (held.miner !== miner || wanted.has(held.block)) continue;
			this.#holdings.delete(text);
			dht
				.cancelReprovide(held.cid)
				.catch((error: unknown) => log.debug({ error }, 'cannot withdraw a record from the DHT'));
		}
		for (const block of wanted) {
			const text = `${miner}/${block}`;
			if (this.#holdings.has(text)) continue;
			// Block keys leave room for the key of every miner.
			if (block !== ALL_BLOCKS && this.#holdings.size >= limits.directoryKeys - limits.rosterMiners) {
				metrics.count('poster_directory_failures_total', { operation: 'provide', reason: 'full' });
				log.debug({ miner }, 'too many sector blocks to publish in the DHT for release 0.1 provers');
				break;
			}
			this.#holdings.set(text, { cid: holdingsKey(miner, block), miner, block, providedAt: undefined });
		}
		this.#schedule();
	}

	async find(miner: ActorId, timeoutMs: number): Promise<readonly NodeId[]> {
		const { dht, self, records, log, metrics } = this.#components;
		if (dht === undefined) return [];
		const signal = AbortSignal.any([AbortSignal.timeout(timeoutMs), this.#stop.signal]);
		const key = holdingsKey(miner, ALL_BLOCKS);
		// kad-dht returns at most 20 providers from the local store. It does not cut the answers of peers.
		const found = new Set(records.providersOf(key));
		try {
			for await (const event of dht.findProviders(key, { signal })) {
				if (event.name === 'PROVIDER') for (const { id } of event.providers) found.add(id.toString());
			}
		} catch (error) {
			// The DHT is only a hint, so a failed lookup is not an error.
			const reason = signal.aborted ? 'timeout' : 'failed';
			metrics.count('poster_directory_failures_total', { operation: 'find', reason });
			log.debug({ miner, error }, 'DHT lookup ended early');
		}
		found.delete(self.toString());
		return [...found].map(nodeId);
	}

	stop(): void {
		this.#cancel?.();
		this.#stop.abort();
	}

	#schedule(pauseMs: number = PROVIDE_INTERVAL_MS): void {
		if (this.#busy || this.#stop.signal.aborted) return;
		const { clock, membership } = this.#components;
		// A large mesh as a whole provides at the pace of one node with a backlog. Gossip carries the holdings anyway.
		const turnMs = membership.size < limits.fullMeshPeers ? 0 : membership.size * PROVIDE_BACKLOG_INTERVAL_MS;
		this.#cancel?.();
		this.#cancel = clock.after(pauseMs + Math.round(2 * Math.random() * turnMs), () => {
			this.#cancel = undefined;
			void this.#provideNext();
		});
	}

	async #provideNext(): Promise<void> {
		const now = this.#components.clock.now();
		const due = [...this.#holdings.values()].filter(
			({ block, providedAt }) =>
				providedAt === undefined ||
				now - providedAt >= (block === ALL_BLOCKS ? DIRECTORY_MINER_RENEW_MS : limits.directoryRenewMs),
		);
		// Miner keys go first, except after a failure: one failing key must not hold up the others.
		const next = due.find(({ block }) => block === ALL_BLOCKS && this.#failures === 0) ?? due[0];
		if (next === undefined) {
			this.#schedule(DIRECTORY_LOOK_MS);
			return;
		}
		this.#busy = true;
		this.#failures++;
		this.#requeue(next);
		try {
			if ((await this.#announce(next.cid)) > 0) {
				next.providedAt = now;
				this.#failures = 0;
				this.#components.metrics.count('poster_directory_provided_total');
			}
		} catch (error) {
			this.#components.metrics.count('poster_directory_failures_total', { operation: 'provide', reason: 'failed' });
			this.#components.log.debug({ error }, 'cannot publish a record in the DHT; trying again');
		} finally {
			this.#busy = false;
		}
		// A large miner has over a thousand block keys per storage node. At full speed they keep every node busy for minutes.
		const isBacklog = due.length > PROVIDE_BACKLOG && due.every(({ block }) => block !== ALL_BLOCKS);
		const intervalMs = isBacklog ? PROVIDE_BACKLOG_INTERVAL_MS : PROVIDE_INTERVAL_MS;
		// Back off while no peer accepts records.
		this.#schedule(Math.min(intervalMs * 2 ** this.#failures, PROVIDE_RETRY_MAX_MS));
	}

	/** Moves the key to the back of the queue. */
	#requeue(holding: Holding): void {
		const text = `${holding.miner}/${holding.block}`;
		this.#holdings.delete(text);
		this.#holdings.set(text, holding);
	}

	/** Returns how many peers accepted the record. libp2p reports success even with an empty routing table. */
	async #announce(cid: CID): Promise<number> {
		const { dht } = this.#components;
		const signal = AbortSignal.any([AbortSignal.timeout(PROVIDE_MS), this.#stop.signal]);
		let taken = 0;
		if (dht === undefined) return taken;
		for await (const event of dht.provide(cid, { signal })) {
			if (event.name === 'PEER_RESPONSE' && event.messageName === 'ADD_PROVIDER') taken += 1;
		}
		return taken;
	}
}
