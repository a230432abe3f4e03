/**
 * The miner software ("the program") can skip healthy sectors for a reason that no probe shows, and may do so again in
 * the next deadline. So this file looks at each proof that the program lands. If the mesh can read a skipped sector, it
 * records a "skip" for that sector's storage path ("store"). While a skip is open, an alarm is raised, and a mesh in
 * standby mode sends its proofs without waiting for the program.
 *
 * `check` reads the new proofs. `#unexplainedSkips` opens skips, and `#provenAgain` ends them. If a fault that the mesh
 * has seen explains the skipped sectors, nothing is recorded, because the mesh also sees that fault end.
 *
 * Invariant: a skip ends only when the program lands a later deadline that has sectors of the store and skips none of
 * them, or by `sectors forget`. A declared recovery is no evidence, because it can read on another machine than the proof
 * does: lotus-miner checks a recovery itself (storage/sealer/faults.go), and leaves the proof to a worker.
 *
 * Example: lotus-miner skips sector 2 of the store A in deadline 1, and the operator repairs the cause. In shadow mode,
 * its next proof of A ends the skip. In standby mode the mesh sends that proof first, so the operator must end it.
 */
import { Bitfield, unionOf } from '../../../../../domain/bitfield.ts';
import { type ActorId, epoch } from '../../../../../domain/ids.ts';
import { sendsNothing, softwareProves } from '../../../../../domain/modes/mode.ts';
import type { Chain } from '../../../../../ports/chain.ts';
import type { Needs } from '../../../../base/node-base.ts';
import type { MemberDirectory } from '../../members/members.ts';
import type { DeadlineSectors, Health, MinerState, Stores } from '../../sectors/api.ts';
import { meshPosts } from '../deadlines/activity.ts';
import { type LandedProof, type LandedProofs, readLandedProofs, recentDeadlines } from './landed-proofs.ts';
import {
	ended,
	idOfStore,
	keyOfStore,
	type MinerSkip,
	recordSkips,
	skipsConcerning,
	UNKNOWN_STORE,
} from './skipped-stores.ts';

/** The skipped sectors of each store that the mesh tries to read. One that passes is enough. */
const SAMPLE_SECTORS = 8;

interface SkipSources extends Needs<'core' | 'log' | 'values'> {
	readonly chain: Chain;
	readonly health: Pick<Health, 'state' | 'check'> & Stores;
	readonly members: Pick<MemberDirectory, 'list'>;
	/** True if the mesh has seen a fault of the miner's software since this challenge. */
	readonly isExplained: (miner: ActorId, challenge: number) => boolean;
}

/** By close: the proofs of a miner's open deadline and of the previous one. */
type Seen = Map<number, LandedProofs>;

export class SkipWatch {
	readonly #sources: SkipSources;
	readonly #seen = new Map<ActorId, Seen>();

	constructor(sources: SkipSources) {
		this.#sources = sources;
	}

	/** Calls for one miner must not overlap. After a rejection, the next call repeats the step that failed. */
	async check(miner: ActorId, signal: AbortSignal): Promise<void> {
		const state = this.#sources.health.state(miner);
		if (state === undefined) return;
		const seen = this.#seen.getOrInsert(miner, new Map());
		const changes: MinerSkip[] = [];
		try {
			for (const deadline of recentDeadlines(state))
				changes.push(...(await this.#examine(state, deadline, seen, signal)));
		} finally {
			// Keep what was found before an error. A proof for this miner can also end the skip of another.
			for (const affected of new Set([miner, ...changes.map((skip) => skip.miner)])) {
				const skips = changes.flatMap(({ miner: skipMiner, ...skip }) => (skipMiner === affected ? skip : []));
				recordSkips(this.#sources, affected, skips);
			}
		}
		for (const close of seen.keys()) if (close < state.current.open) seen.delete(close);
	}

	/** Returns the skips that the deadline's new proofs begin or end. */
	async #examine(state: MinerState, deadline: DeadlineSectors, seen: Seen, signal: AbortSignal): Promise<MinerSkip[]> {
		const { close, proven } = deadline;
		const lastReading = seen.get(close);
		const isClosed = state.head.height >= close;
		const mayHaveNewProofs = isClosed ? !lastReading?.isComplete : proven.size !== (lastReading?.proofs.length ?? 0);
		if (!mayHaveNewProofs) return [];
		const landed = await readLandedProofs(this.#sources.chain, state, deadline);
		const programProofs = landed.proofs.filter((proof) => this.#isFromProgram(state.miner, close, proof));
		const newSkips = await this.#unexplainedSkips(state, deadline, programProofs, signal);
		const endedSkips = landed.isComplete ? await this.#provenAgain(state.miner, close, programProofs, signal) : [];
		seen.set(close, landed);
		return [...newSkips, ...endedSkips];
	}

	/**
	 * The program and the mesh may both have sent a proof, and the miner's state does not say whose has landed. We take
	 * it for the mesh's if that skips as many sectors as the chain shows.
	 */
	#isFromProgram(miner: ActorId, close: number, { partition, skipped }: LandedProof): boolean {
		const { core } = this.#sources;
		const outcomes = meshPosts(core, miner).filter(({ item }) => item.close === close && item.partition === partition);
		// A node that has missed the deadline does not know the mesh's messages. To be safe, it blames the program for a skip.
		if (outcomes.length === 0) return skipped.size > 0 || sendsNothing(core.chainView(miner)?.mode?.mode);
		return !outcomes.some(({ message }) => message?.signer && message.skipped === skipped.size);
	}

	/** One new skip for each store in which the mesh can read a sector that these proofs have skipped. */
	async #unexplainedSkips(
		{ miner, head }: MinerState,
		deadline: DeadlineSectors,
		proofs: readonly LandedProof[],
		signal: AbortSignal,
	): Promise<MinerSkip[]> {
		const { chain, health, isExplained } = this.#sources;
		const allSkipped = unionOf(proofs.map(({ skipped }) => skipped));
		if (allSkipped.size === 0 || isExplained(miner, deadline.challenge)) return [];
		const stores = [...byStore(await health.stores(miner, signal, idOfStore), allSkipped)];
		const samples = stores.map(([, sectors]) => Bitfield.of(Iterator.from(sectors).take(SAMPLE_SECTORS)));
		// Partial damage fails only some challenges, so the mesh must pass the very one that the program has failed.
		const randomness = await chain.postRandomness(miner, epoch(deadline.challenge), head.key);
		const { good } = await health.check(miner, unionOf(samples), { signal, randomness });
		const readable = stores.filter(([, sectors]) => sectors.intersect(good).size > 0);
		const count = unionOf(readable.map(([, sectors]) => sectors)).size;
		return readable.map(([store, sectors]) => ({
			miner,
			store,
			deadline: deadline.index,
			close: deadline.close,
			sector: Math.min(...sectors.intersect(good)),
			count,
			isEnded: false,
		}));
	}

	/** Ends the earlier skips of each store from which these proofs have read sectors and skipped none. */
	async #provenAgain(
		miner: ActorId,
		close: number,
		proofs: readonly LandedProof[],
		signal: AbortSignal,
	): Promise<MinerSkip[]> {
		const { core, health, members, values } = this.#sources;
		// Normally only a proof for the same miner ends a skip. But the program lands none for a miner that has become
		// active, so its proofs for other miners count then.
		const canEnd = (skip: MinerSkip): boolean =>
			skip.miner === miner || !softwareProves(core.chainView(skip.miner)?.mode?.mode);
		const earlier = skipsConcerning(values, members, miner).filter((skip) => skip.close < close && canEnd(skip));
		if (earlier.length === 0) return [];
		// An older skip has one key for all paths without sectorstore.json, and ends only if they still count as one store.
		const mayBeOlder = earlier.some(({ store }) => store === UNKNOWN_STORE);
		const stores = await health.stores(miner, signal, mayBeOlder ? undefined : idOfStore);
		const proven = byStore(stores, unionOf(proofs.map((proof) => proof.proven)));
		const skipped = byStore(stores, unionOf(proofs.map((proof) => proof.skipped)));
		// A sector with a copy in a store without an open skip may have been read from there.
		const trusted = [...proven].filter(([store]) => !earlier.some((skip) => skip.store === store));
		const elsewhere = unionOf(trusted.map(([, sectors]) => sectors));
		const wasRead = (store: string): boolean => proven.get(store)?.isSubsetOf(elsewhere) === false;
		return earlier.filter(({ store }) => !skipped.has(store) && wasRead(store)).map(ended);
	}
}

/** Splits the sectors by the stores that have them, from store ids to keys. A store without any is left out. */
function byStore(stores: ReadonlyMap<string, Bitfield>, sectors: Bitfield): ReadonlyMap<string, Bitfield> {
	const listed = [...stores].map(([id, stored]) => [keyOfStore(id), stored.intersect(sectors)] as const);
	const unlisted = sectors.subtract(unionOf(listed.map(([, some]) => some)));
	return new Map([...listed, [UNKNOWN_STORE, unlisted] as const].filter(([, some]) => some.size > 0));
}
