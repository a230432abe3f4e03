/**
 * Proving and monitoring read each miner's state at every head, but it rarely changes. So each answer is cached with a
 * version: the CID of the part of the state that it came from. One StateGetActor per miner and head shows whether
 * anything has changed. Equal CIDs mean equal content on any fork and any full node, so no answer is stale.
 *
 * Example: a proof for deadline 7 lands, and the actor's CID changes. We read two raw blocks, which give the CID of
 * each deadline. The partitions of deadline 7 are then read again, and those of the other 47 come from the cache.
 *
 * share-chain.ts passes each new head to `follow`, and gives proving and monitoring their own `reads`.
 */
import { decodeDeadlineRoots, decodeMinerRoots, type MinerRoots } from '../../codec/chain/miner-state.ts';
import { isSamePartitions, type TipSet, type TipSetKey } from '../../domain/chain/chain.ts';
import { setBounded } from '../../domain/collections/bounded-map.ts';
import { expected, isPosterError } from '../../domain/errors.ts';
import type { ActorId, AttoFil, Epoch } from '../../domain/ids.ts';
import type { Chain } from '../../ports/chain.ts';

/** Recent heads at which state is read through the cache, and answers in it: about 70 per miner. */
const CACHED_HEADS = 32;
const CACHED_ANSWERS = 65_536;

export interface StateSource extends Chain {
	/** The CID of the miner actor's state, and its balance. */
	minerHead(miner: ActorId, at: TipSetKey): Promise<{ readonly head: string; readonly balance: AttoFil }>;
	readBlock(cid: string): Promise<Uint8Array>;
}

export type CachedReads = Pick<
	Chain,
	| 'provingDeadline'
	| 'deadlines'
	| 'partitions'
	| 'minerInfo'
	| 'availableBalance'
	| 'qualityAdjustedPower'
	| 'actor'
	| 'postRandomness'
>;

/**
 * Entries for randomness per miner. A challenge epoch modulo this number selects one, so new challenges overwrite old
 * ones. It is a prime, so that the challenges of neighbouring deadlines get different entries.
 */
const RANDOMNESS_SLOTS = 17;

/** The version of the answers in `Head.entries`, which never change. */
const UNVERSIONED = '';

interface Entry {
	readonly version: string;
	readonly height: Epoch;
	readonly value: Promise<unknown>;
	/** True while monitoring loads the value. Its call may wait in a queue, so proving makes its own call meanwhile. */
	isQueued: boolean;
}

/** A recent head. Tipsets with the same parents and height show the same state, so they share one. */
interface Head {
	readonly height: Epoch;
	readonly parents: string;
	/** Rises whenever a head is not the child of the previous one. Randomness has no CID, so this is its version. */
	readonly branch: number;
	/** The answers that hold only for this head: actors by address, and the `Versions` of each miner by its id. */
	readonly entries: Map<string, Entry>;
}

/** The version of each part of one miner's state at one head. */
interface Versions extends MinerRoots {
	readonly funds: string;
	readonly byDeadline: readonly string[];
}

/** A part of a miner's state that one call reads. A number stands for the partitions of that deadline. */
type Part = 'schedule' | 'deadlines' | 'info' | 'funds' | 'power' | number;

/** One caller's access to the cache. */
interface Reader {
	readonly source: StateSource;
	/** Only monitoring has this. It resolves when proving leaves the full node free. */
	readonly yieldToProving?: () => Promise<void>;
}

export class StateCache {
	/** By tipset key. Reads at any other tipset go to the full node. */
	readonly #heads = new Map<string, Head>();
	/** The newest answer for each miner and part. */
	readonly #entries = new Map<string, Entry>();
	#last: { readonly key: string; readonly head: Head } | undefined;

	/** Call this with each new head, in order. */
	follow(tipSet: TipSet): void {
		const key = tipSet.key.join();
		const parents = tipSet.parents.join();
		const { height } = tipSet;
		const last = this.#last;
		const isChild = last?.key === parents;
		const branch = (last?.head.branch ?? 0) + (isChild ? 0 : 1);
		const isSibling = last?.head.parents === parents && last.head.height === height;
		const head = isSibling ? last.head : { height, parents, branch, entries: new Map() };
		setBounded(this.#heads, key, head, CACHED_HEADS);
		this.#last = { key, head };
	}

	/** After an outage, the next read must show that the full node answers again. */
	forgetHeadAnswers(): void {
		for (const { entries } of this.#heads.values()) entries.clear();
	}

	reads(reader: Reader): CachedReads {
		const { source } = reader;
		return {
			provingDeadline: async (miner, at) => {
				const load = () => source.provingDeadline(miner, at);
				const info = await this.#readPart(reader, miner, at, 'schedule', load);
				const height = this.#heads.get(at.join())?.height ?? info.currentEpoch;
				if (info.currentEpoch <= height && height < info.close) return { ...info, currentEpoch: height };
				// The cached deadline does not cover this height, although the state is unchanged. Null rounds can delay the
				// cron that ends a deadline, and a miner without sectors has no cron.
				this.#entries.delete(`${miner}/schedule`);
				return load();
			},
			deadlines: (miner, at) => this.#readPart(reader, miner, at, 'deadlines', () => source.deadlines(miner, at)),
			partitions: (miner, deadline, at) =>
				this.#readPart(reader, miner, at, deadline, () => source.partitions(miner, deadline, at), isSamePartitions),
			minerInfo: (miner, at) => this.#readPart(reader, miner, at, 'info', () => source.minerInfo(miner, at)),
			// Funds also vest without a change of the state. They show here after the miner's next cron.
			availableBalance: (miner, at) =>
				this.#readPart(reader, miner, at, 'funds', () => source.availableBalance(miner, at)),
			qualityAdjustedPower: (miner, at) =>
				this.#readPart(reader, miner, at, 'power', () => source.qualityAdjustedPower(miner, at)),
			actor: (address, at) => {
				const head = this.#heads.get(at.join());
				const load = () => source.actor(address, at);
				return head === undefined ? load() : cached(reader, head.entries, address, UNVERSIONED, head, load);
			},
			postRandomness: (miner, challenge, at) => {
				const head = this.#heads.get(at.join());
				const load = () => source.postRandomness(miner, challenge, at);
				if (head === undefined || head.height < challenge) return load();
				const key = `${miner}/randomness/${challenge % RANDOMNESS_SLOTS}`;
				const version = `${head.branch}/${challenge}`;
				return cached(reader, this.#entries, key, version, head, load);
			},
		};
	}

	/** Reads one part of a miner's state. `load` asks the full node for it. */
	async #readPart<T>(
		reader: Reader,
		miner: ActorId,
		at: TipSetKey,
		part: Part,
		load: () => Promise<T>,
		isSame?: (a: T, b: T) => boolean,
	): Promise<T> {
		const head = this.#heads.get(at.join());
		if (head === undefined) return load();
		// Monitoring is the first to read this miner at this head. Proving is probably about to, and would repeat the call
		// (see `isQueued`). So monitoring waits, and then uses the answer that proving got.
		if (reader.yieldToProving && !head.entries.has(`${miner}`)) await reader.yieldToProving();
		const loadVersions = () => this.#readVersions(reader, miner, at, head);
		const versions = await cached(reader, head.entries, `${miner}`, UNVERSIONED, head, loadVersions);
		if (versions === undefined) return load();
		return cached(reader, this.#entries, `${miner}/${part}`, versionOf(part, versions), head, load, isSame);
	}

	/** Returns undefined if the full node does not show the actor. The caller's own call then gets the fitting error. */
	async #readVersions(reader: Reader, miner: ActorId, at: TipSetKey, head: Head): Promise<Versions | undefined> {
		const actor = await reader.source.minerHead(miner, at).catch(ignoreUnsupported);
		if (actor === undefined) return undefined;
		const block = <T>(name: string, cid: string, decode: (bytes: Uint8Array) => T): Promise<T | undefined> =>
			cached(reader, this.#entries, `${miner}/${name}`, cid, head, () =>
				reader.source
					.readBlock(cid)
					.then(decode)
					.catch((error: unknown) => void expected(error)),
			);
		const roots = await block('roots', actor.head, decodeMinerRoots);
		const byDeadline = roots && (await block('deadline-roots', roots.deadlines, decodeDeadlineRoots));
		const funds = `${actor.head}/${actor.balance}`;
		if (roots && byDeadline) return { ...roots, byDeadline, funds };
		// If ChainReadObj fails or hangs, or with an unknown layout, any change of the actor counts as a change of every part.
		return { info: actor.head, schedule: actor.head, deadlines: actor.head, byDeadline: [], funds };
	}
}

function versionOf(part: Part, versions: Versions): string {
	if (typeof part === 'number') return versions.byDeadline[part] ?? versions.deadlines;
	// The power actor holds the miner's power, but that changes only together with one of the miner's partitions.
	return part === 'power' ? versions.deadlines : versions[part];
}

/**
 * Returns the entry at `key` if it has this version, and otherwise loads and stores it. A failure is not kept. If
 * `isSame` finds the new answer equal to the old one, we keep the old object, which callers still hold.
 */
function cached<T>(
	{ yieldToProving }: Reader,
	entries: Map<string, Entry>,
	key: string,
	version: string,
	{ height }: Head,
	load: () => Promise<T>,
	isSame?: (a: T, b: T) => boolean,
): Promise<T> {
	const stored = entries.get(key);
	const isMonitoring = yieldToProving !== undefined;
	if (stored?.version === version && (isMonitoring || !stored.isQueued)) return stored.value as Promise<T>;
	// A read at an older head must not replace the entry of a newer one.
	if (stored !== undefined && stored.height > height) return load();
	// The old answer is compared only if it has arrived by the time of the new one. We never wait for it.
	let before: { readonly value: T } | undefined;
	if (isSame !== undefined) stored?.value.then((value) => (before = { value: value as T }), ignore);
	const value = load().then((loaded) => {
		const kept = before !== undefined && isSame?.(before.value, loaded) ? before.value : loaded;
		entry.isQueued = false;
		return kept;
	});
	const entry: Entry = { version, height, value, isQueued: isMonitoring };
	value.catch(() => entries.get(key) === entry && entries.delete(key));
	setBounded(entries, key, entry, CACHED_ANSWERS);
	return value;
}

function ignore(): void {}

function ignoreUnsupported(error: unknown): undefined {
	if (!isPosterError(error, 'chain-rpc', 'chain-bad-answer', 'chain-permission')) throw error;
}
