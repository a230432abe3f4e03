/**
 * Looks up each miner's storage nodes in the DHT, and gives them to the core. This runs in the background from the
 * node's start, so that no proof or block waits for a lookup.
 *
 * A storage node publishes its records one by one after it has started. So while the answer lacks a running storage
 * member that may have sectors, the lookup is repeated at growing intervals.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Directory } from '../../../ports/directory.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';

/** The first and the longest interval after an incomplete answer. */
const LOOKUP_RETRY_MS = 500;
const LOOKUP_RETRY_MAX_MS = 10 * 60_000;
/** The interval after a complete answer. It is long because a lookup in a large mesh may cost three handshakes. */
export const LOOKUP_REFRESH_MS = 3_600_000;
/** Allows for a dial on a busy mesh. */
const LOOKUP_TIMEOUT_MS = 10_000;
/** The pause between two miners keeps this node within the peers' quota of DHT messages. */
const LOOKUP_GAP_MS = 50;

type Parts = Needs<'config' | 'clock' | 'core' | 'enqueue' | 'hub' | 'roster' | 'tasks'>;

interface Lookup {
	peers: readonly NodeId[];
	atMs: number;
	/** The interval after `atMs` if the answer is incomplete. */
	retryMs: number;
	/** The members that the answer lacked at the last check, as `id/incarnation`. */
	awaited: ReadonlySet<string>;
}

/** `hasAdapter` is true if the miner software sends its requests to this node. */
export function startHolderLookups(node: Parts, directory: Pick<Directory, 'find'>, hasAdapter: boolean): void {
	const { config, core, clock, roster, tasks } = node;
	const fetchesBlocks = config.winning !== undefined && (config.chain !== undefined || hasAdapter);
	if (!config.network.dht || (config.prover === undefined && !fetchesBlocks)) return;
	const lookups = new Map<ActorId, Lookup>();
	let nextAtMs = Infinity;
	const lookUpDue = async (signal: AbortSignal): Promise<void> => {
		if (!core.hasSynced(true)) return;
		nextAtMs = Infinity;
		const miners = servedMinerIds(roster(), core.self);
		for (const miner of lookups.keys()) if (!miners.includes(miner)) lookups.delete(miner);
		for (const miner of miners) {
			const lookup = lookups.getOrInsert(miner, { peers: [], atMs: -Infinity, retryMs: 0, awaited: new Set() });
			const atMs = dueAtMs(node, miner, lookup);
			nextAtMs = Math.min(nextAtMs, atMs);
			if (atMs > clock.now()) continue;
			await lookUp(node, directory, miner, lookup);
			await clock.sleep(LOOKUP_GAP_MS, signal);
		}
	};
	// The task also wakes after `limits.refreshMs` without a change.
	tasks.onChange('dht/lookups', limits.operationsPollMs, lookUpDue, () => nextAtMs < clock.now() + limits.refreshMs);
}

/** A newly awaited member starts the retries again. */
function dueAtMs({ core }: Parts, miner: ActorId, lookup: Lookup): number {
	const found = new Set(lookup.peers);
	const others = core.members('storage', miner).filter(({ self }) => !self);
	if (others.length === 0) return Infinity;
	const awaited = others
		.filter(({ id, isUp }) => isUp && !found.has(id) && !core.listsNoSector(id, miner))
		.map(({ id, incarnation }) => `${id}/${incarnation}`);
	if (awaited.some((member) => !lookup.awaited.has(member))) lookup.retryMs = LOOKUP_RETRY_MS;
	lookup.awaited = new Set(awaited);
	return lookup.atMs + (awaited.length > 0 ? lookup.retryMs : LOOKUP_REFRESH_MS);
}

async function lookUp(
	{ clock, enqueue, hub }: Parts,
	directory: Pick<Directory, 'find'>,
	miner: ActorId,
	lookup: Lookup,
): Promise<void> {
	const startMs = clock.now();
	const peers = await directory.find(miner, LOOKUP_TIMEOUT_MS);
	lookup.atMs = clock.now();
	lookup.retryMs = Math.min(2 * lookup.retryMs, LOOKUP_RETRY_MAX_MS);
	// The DHT may have failed, and an outdated answer is better than none.
	if (peers.length > 0) {
		lookup.peers = peers;
		enqueue({ type: 'holders-found', miner, peers });
	}
	hub.emit('lookup', { miner: minerAddress(miner), holders: peers.length, ms: lookup.atMs - startMs });
}
