/**
 * Records the stores in which the miner software has skipped sectors that the mesh could read. The records are shared
 * values that never expire, so they outlast restarts and the member that wrote them.
 *
 * A "store" is a storage path, and a "skip" is the record for one store. skip-watch.ts opens and ends skips with
 * `recordSkips`, and `sectors forget` ends them all. Standby and the alarm read the open ones with `skipsConcerning`.
 *
 * Invariant: for each store the latest skip wins, and a skip that has ended stays in the list. So a member that returns
 * with an old record cannot open it again.
 *
 * Example: chain-1 records a skip in the store A at the close 1060, and dies. The operator ends that skip on chain-2.
 * When chain-1 returns, its record changes nothing. A skip at the close 1120 would be open again.
 */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { type ActorId, actorId } from '../../../../../domain/ids.ts';
import { isLoopback } from '../../../../../miner-protocols/listen.ts';
import { fitStatement } from '../../../../base/messaging/bounds.ts';
import { expiringValue, type SharedValues } from '../../../../base/messaging/shared-values.ts';
import type { Needs } from '../../../../base/node-base.ts';
import { setupsIn } from '../../../../programs/common/setup.ts';
import type { MemberDirectory } from '../../members/members.ts';
import type { StoreIdOf } from '../../sectors/api.ts';
import { findSoftware } from '../find-software.ts';
import { probedMachines, type SoftwareMachine, storeKey } from '../probes/machines.ts';

const StoreSkip = z.object({
	/** See `keyOfStore`. */
	store: z.string(),
	deadline: z.int(),
	close: z.int(),
	/** One of the store's skipped sectors. The mesh has read it since. */
	sector: z.int(),
	/** The sectors that the deadline's proofs skipped in all such stores. */
	count: z.int(),
	isEnded: z.boolean(),
});
export type StoreSkip = Readonly<z.infer<typeof StoreSkip>>;
export type MinerSkip = StoreSkip & { readonly miner: ActorId };

/** The subject is the miner's actor id. */
const SKIPPED_STORES = expiringValue('skipped-stores', 2 ** 30, z.array(StoreSkip));

const TOO_MANY_STORES =
	'the miner software has skipped sectors in more stores than can be recorded; check its log for skips after the alarm ends';

type Values = Pick<SharedValues, 'list'>;
type Writer = Needs<'core' | 'log' | 'values'>;

/**
 * Stands for every store without a path, such as those behind a proxy. In a skip of a release before 0.14, it also
 * stands for those without sectorstore.json.
 */
export const UNKNOWN_STORE = '';

/** The stores of Damocles usually have no sectorstore.json, so their node and path identify them. */
export const idOfStore: StoreIdOf = ({ id, node, path }) => id ?? (path === null ? null : `${node}:${path}`);

/** `id` is from `idOfStore`. */
export function keyOfStore(id: string | null): string {
	return id === null ? UNKNOWN_STORE : storeKey(id);
}

/** Equal for all members' entries of one machine. A loopback address means another machine on each member. */
export function machineKey({ address, namedBy }: Pick<SoftwareMachine, 'address' | 'namedBy'>): string {
	return isLoopback(address.replace(/:\d+$/, '')) ? `${namedBy.id}/${address}` : address;
}

/** The miner's skips that have not ended, the latest first. */
function openSkips(values: Values, miner: ActorId): StoreSkip[] {
	return merge(recordsOf(values, miner).flatMap(({ value }) => value)).filter(({ isEnded }) => !isEnded);
}

/** Curio and Damocles read the sectors of all their miners in the same way, so a skip for one concerns the others too. */
export function skipsConcerning(values: Values, members: Pick<MemberDirectory, 'list'>, miner: ActorId): MinerSkip[] {
	const all = recordedMiners(values).flatMap((one) => openSkips(values, one).map((skip) => ({ ...skip, miner: one })));
	if (all.length === 0) return all;
	const allMembers = members.list();
	const { kind, program } = findSoftware(allMembers, setupsIn(values), miner);
	const machines = new Set(probedMachines(values, allMembers, miner).map(machineKey));
	const sharesProgram = (other: ActorId): boolean => {
		if (other === miner) return true;
		if (!program.servesMany || findSoftware(allMembers, setupsIn(values), other).kind !== kind) return false;
		// A mesh may serve several clusters. Their machines tell them apart, if members probe both.
		const otherMachines = new Set(probedMachines(values, allMembers, other).map(machineKey));
		return machines.size === 0 || otherMachines.size === 0 || !machines.isDisjointFrom(otherMachines);
	};
	const concerned = recordedMiners(values).filter(sharesProgram);
	return all.filter((skip) => concerned.includes(skip.miner)).sort((a, b) => b.close - a.close);
}

/**
 * Publishes what all members know, with these changes. Each chain node keeps such a copy, because a member's statements
 * are dropped when it leaves the roster.
 */
export function recordSkips(node: Writer, miner: ActorId, changes: readonly StoreSkip[]): void {
	const records = recordsOf(node.values, miner);
	const all = merge([...changes, ...records.flatMap(({ value }) => value)]);
	// The open skips come first, and any one of them makes standby send first. So a cut matters only after the program
	// has proven all the hundreds of recorded stores again.
	const merged = fitStatement(all);
	if (changes.length > 0 && all[merged.length]?.isEnded === false)
		node.log.warn({ miner, recorded: merged.length }, TOO_MANY_STORES);
	const published = records.find(({ author }) => author === node.core.self)?.value ?? [];
	if (!isDeepStrictEqual(merged, published)) node.values.publish(SKIPPED_STORES, String(miner), merged);
}

/** Ends every open skip, because the operator says so. Returns the miners that had one. */
export function forgetSkips(node: Writer): ActorId[] {
	const miners = recordedMiners(node.values).filter((miner) => openSkips(node.values, miner).length > 0);
	for (const miner of miners) recordSkips(node, miner, openSkips(node.values, miner).map(ended));
	return miners;
}

export function ended<Skip extends StoreSkip>(skip: Skip): Skip {
	return { ...skip, isEnded: true };
}

function recordsOf(values: Values, miner: ActorId) {
	return values.list(SKIPPED_STORES).filter(({ subject }) => subject === String(miner));
}

function recordedMiners(values: Values): ActorId[] {
	const subjects = new Set(values.list(SKIPPED_STORES).map(({ subject }) => Number(subject)));
	return [...subjects].filter(Number.isSafeInteger).map(actorId);
}

/** Keeps one skip for each store. Every member gets the same list, in which the open ones come first. */
function merge(skips: readonly StoreSkip[]): StoreSkip[] {
	const isEnded = (skip: StoreSkip): number => Number(skip.isEnded);
	// The later deadline wins, and for the same deadline an ended skip. The other keys only make the choice unique.
	const byPrecedence = skips.toSorted(
		(a, b) => b.close - a.close || isEnded(b) - isEnded(a) || b.count - a.count || a.sector - b.sector,
	);
	const winners = [...Map.groupBy(byPrecedence, ({ store }) => store).values()].map(([first]) => first as StoreSkip);
	return winners.sort((a, b) => isEnded(a) - isEnded(b) || b.close - a.close || (a.store < b.store ? -1 : 1));
}
